import type { ProcessEntry } from '@latchkey/replica';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { tokenHashesOf } from '../auth/configured-tokens.js';
import { VERSION } from '../runtime/version.js';
import type { NodeOptions } from '../options/node-options.js';
import { keyChecksOf } from '../cluster/encryption/key-agreement.js';

/** What a process tells the others about its build and settings. */
export function processBuildOf(
  options: Pick<NodeOptions, 'maxClusterVersion' | 'encryptionKeys' | 'bootstrapToken' | 'recoveryToken'>,
): ProcessEntry['build'] {
  return {
    version: VERSION,
    maxClusterVersion: options.maxClusterVersion ?? CURRENT_BEHAVIOUR,
    supportedClusterVersion: CURRENT_BEHAVIOUR,
    keys: keyChecksOf(options.encryptionKeys ?? new Map()),
    tokenHashes: tokenHashesOf(options),
  };
}

import type { RequestOf, ResultOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { settingKey } from '../settings/config-command.js';
import { WireError } from '../../wire/wire-error.js';
import type { SecretSealer } from '../../cluster/encryption/secret-sealer.js';

/**
 * Decrypts secrets for a client. Reads and watches carry only ciphertext, so their shared encodings and cached outcomes
 * need no special care.
 */
export function* revealSecrets(
  sealer: SecretSealer,
  { namespace, secrets }: RequestOf<'configReveal'>,
): Steps<ResultOf<'configReveal'>> {
  const results: ResultOf<'configReveal'>['secrets'][number][] = [];
  for (const { key, value } of secrets) {
    const opened = sealer.open(settingKey(namespace, key), value);
    results.push(opened instanceof WireError ? { error: opened.body } : { value: opened });
    yield;
  }
  return { secrets: results };
}

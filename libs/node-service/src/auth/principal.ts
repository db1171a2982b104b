import { createHash } from 'node:crypto';
import { CERTIFICATE_PREFIX, TOKEN_PREFIX, type CommandOrigin, type Need } from '@latchkey/state-machine';
import type { RandomSource } from '../ports/random.js';
import { bytesOfText } from '../wire/key-text.js';
import type { ErrorBody } from '@latchkey/contracts';

/** What a front extracted from a request. It must have verified the certificate. A token takes precedence. */
export type Credentials = { readonly token?: string | undefined; readonly certificateSubject?: string | undefined };

/** Names a caller's credential. It holds no secret and no rights: those are looked up at every use. */
export type Principal = { readonly credential: string };

/** The caller's present rights, for a request that takes a while. */
export type Guard = {
  /** Null while the request is still allowed. `found` are needs that only its work has shown. */
  readonly denial: (found?: readonly Need[]) => ErrorBody | null;
  readonly may: (need: Need) => boolean;
};

const TOKEN_BYTES = 32;

export const newToken = (random: RandomSource): string => `lk_${random.bytes(TOKEN_BYTES).toString('base64url')}`;

export const ANONYMOUS: Principal = { credential: '' };

/**
 * The size at which a certificate's subject is cut: longer than any that can be mapped, and short enough for a log
 * entry.
 */
const MAX_SUBJECT_BYTES = 512;

/**
 * Turns credentials into a principal. Tokens are random, so a plain hash protects them, and the timing of a lookup by
 * hash reveals nothing usable.
 */
export function principalOf({ token, certificateSubject }: Credentials): Principal {
  if (token !== undefined) return { credential: TOKEN_PREFIX + createHash('sha256').update(token).digest('hex') };
  if (certificateSubject === undefined) return ANONYMOUS;
  return { credential: CERTIFICATE_PREFIX + bytesOfText(certificateSubject).slice(0, MAX_SUBJECT_BYTES) };
}

/**
 * The origin for a further command on behalf of the same caller, which must not use up the request's exactly-once
 * identity.
 */
export const withoutRetry = ({ credential }: CommandOrigin): CommandOrigin =>
  credential === undefined ? { type: 'none' } : { type: 'none', credential };

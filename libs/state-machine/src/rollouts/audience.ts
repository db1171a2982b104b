// Text from an instance may quote anything that the instance can read. It is stored with a copy of those grants,
// because the instance and its role may be gone by the time the text is read.
import { GRANTS } from '../auth/auth-codec.js';
import type { StoredGrant } from '../auth/command-types.js';
import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import { decodeFlag, encodePresence } from '../codec/fields.js';

/** The grants that a caller must cover to see the text. Null stands for all settings and keys. */
export type Audience = readonly StoredGrant[] | null;

const GRANT_OVERHEAD_BYTES = 16;

export const audienceBytes = (audience: Audience): number =>
  audience?.reduce((sum, { name }) => sum + GRANT_OVERHEAD_BYTES + name.length, 0) ?? 0;

export function encodeAudience(sink: ByteSink, audience: Audience): void {
  if (encodePresence(sink, audience)) GRANTS.encode(sink, audience);
}

export const decodeAudience = (source: ByteSource): Audience => (decodeFlag(source) ? GRANTS.decode(source) : null);

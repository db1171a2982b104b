import { createHash } from 'node:crypto';
import { isLeaseId, leaseId, type LeaseId } from '@latchkey/state-machine';
import type { RandomSource } from '../ports/random.js';

const ID_BYTES = 8;
/** A prefix for the hash, so that no other use of a key's hash gives the same id. */
const KEY_DOMAIN = 'latchkey lease id of an idempotency key\n';

/** 63 random bits and never zero, so that two nodes need not agree on the next one. */
export function randomLeaseId(random: RandomSource): LeaseId {
  for (;;) {
    const text = idText(random.bytes(ID_BYTES));
    if (isLeaseId(text)) return leaseId(text);
  }
}

/**
 * Derives a lease id from an idempotency key. It is the same on every node, because a repeated grant has to be the same
 * command.
 */
export function leaseIdOfKey(idempotencyKey: string, identity: string | null = null): LeaseId {
  const scopedKey = identity === null ? idempotencyKey : `${identity}\n${idempotencyKey}`;
  const hash = createHash('sha256').update(KEY_DOMAIN).update(scopedKey).digest();
  return leaseId(idText(hash.subarray(0, ID_BYTES)));
}

/** The first bit stays 0: in etcd, lease ids are signed numbers. */
function idText(bytes: Buffer): string {
  bytes[0] = (bytes[0] ?? 0) & 0x7f;
  return bytes.toString('hex');
}

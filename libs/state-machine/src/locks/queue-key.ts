import type { QueueSpace } from '../commands.js';
import { isLeaseId, type LeaseId } from '../ids.js';

const SPACES: readonly QueueSpace[] = ['locks', 'elections'];

/** Identifies a queue entry. */
export type QueueEntryId = {
  readonly space: QueueSpace;
  readonly name: string;
  readonly leaseId: LeaseId;
  /** Set for an entry of a `LockRequest`: one lease can have many of those in a queue. */
  readonly caller?: string | undefined;
};

/** The key of a queue entry. Joined, because V8 keeps a concatenation as a tree that is slower to hash and compare. */
export const queueKey = (id: QueueEntryId): string =>
  [id.space, id.name, id.caller === undefined ? id.leaseId : `${id.leaseId}.${id.caller}`].join('/');

/** The inverse of `queueKey`, for a key that is known to be, or to have been, in a lock's queue. */
export function parseLockKey(key: string): QueueEntryId | null {
  const [, name, digits = '', caller] = /^locks\/(.+)\/([0-9a-f]+)(?:\.([\w-]+))?$/s.exec(key) ?? [];
  const leaseId = digits.padStart(16, '0');
  return name !== undefined && isLeaseId(leaseId) ? { space: 'locks', name, leaseId, caller } : null;
}

/** The same entry's key as other etcd clients write it (`%x`): no leading zeros in the lease id. */
export const unpaddedQueueKey = (id: QueueEntryId): string => `${id.space}/${id.name}/${unpadded(id.leaseId)}`;

/**
 * Parses a key that is attached to `leaseId` as a queue entry. Returns null unless its last segment is that lease id,
 * with or without leading zeros. The queue's name may contain slashes, but must not be empty.
 */
export function entryIdOfKey(key: string, leaseId: LeaseId): QueueEntryId | null {
  const space = SPACES.find((candidate) => key.startsWith(candidate) && key[candidate.length] === '/');
  if (space === undefined) return null;
  const lastSlash = key.lastIndexOf('/');
  const name = key.slice(space.length + 1, lastSlash);
  if (name === '') return null;
  const spelled = key.slice(lastSlash + 1);
  return spelled === leaseId || spelled === unpadded(leaseId) ? { space, name, leaseId } : null;
}

const unpadded = (leaseId: LeaseId): string => leaseId.replace(/^0+/, '');

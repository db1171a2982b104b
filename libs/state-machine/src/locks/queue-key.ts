import type { QueueSpace } from '../commands.js';
import { isLeaseId, type LeaseId } from '../ids.js';

const SPACES: readonly QueueSpace[] = ['locks', 'elections'];

export type QueuePlace = {
  readonly space: QueueSpace;
  readonly name: string;
  readonly leaseId: LeaseId;
  /** Set for a ticket: one lease can have many in a queue. */
  readonly caller?: string | undefined;
};

/** The key by which a lease stands in a queue. */
export const queueKey = (place: QueuePlace): string =>
  place.caller === undefined
    ? `${place.space}/${place.name}/${place.leaseId}`
    : `${place.space}/${place.name}/${place.leaseId}.${place.caller}`;

/** The inverse of `queueKey`, for a key that is known to stand or have stood in a lock's queue. */
export function parseLockKey(key: string): QueuePlace | null {
  const [, name, digits = '', caller] = /^locks\/(.+)\/([0-9a-f]+)(?:\.([\w-]+))?$/s.exec(key) ?? [];
  const leaseId = digits.padStart(16, '0');
  return name !== undefined && isLeaseId(leaseId) ? { space: 'locks', name, leaseId, caller } : null;
}

/** The same place as other etcd clients write it (`%x`): no leading zeros in the lease id. */
export const unpaddedQueueKey = (place: QueuePlace): string =>
  `${place.space}/${place.name}/${unpadded(place.leaseId)}`;

/**
 * The place that `key` stands in when it is attached to `leaseId`; null unless it names that very lease, in one of the two spellings. The queue's
 * name may contain slashes, but is not empty.
 */
export function placeOfKey(key: string, leaseId: LeaseId): QueuePlace | null {
  const space = SPACES.find((candidate) => key.startsWith(candidate) && key[candidate.length] === '/');
  if (space === undefined) return null;
  const lastSlash = key.lastIndexOf('/');
  const name = key.slice(space.length + 1, lastSlash);
  if (name === '' || lastSlash === space.length) return null;
  const spelled = key.slice(lastSlash + 1);
  return spelled === leaseId || spelled === unpadded(leaseId) ? { space, name, leaseId } : null;
}

const unpadded = (leaseId: LeaseId): string => leaseId.replace(/^0+/, '');

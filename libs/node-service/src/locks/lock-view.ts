import {
  MAX_OWNER_CHARACTERS,
  isNestedTooDeep,
  type WireHolder,
  type WireLock,
  type WireQueueEntry,
  type WireQueueSpace,
  type WireWaiter,
} from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { KeyRecord, LeaseId, QueueEntry, StateReader } from '@latchkey/state-machine';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';
import type { QueueTimes } from './queue-times.js';

/** Locks in one answer to a listing. */
const MAX_LISTED_LOCKS = 10_000;
/** Of what holders and waiters say of themselves, in one answer. Further waiters, and further locks, are left out. */
const MAX_LISTED_BYTES = 3 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 128;
const EXCLUSIVE_LIMIT = 1;
/** Three bytes of UTF-8 for each character of the longest owner, and what stands around it. */
const MAX_LOCK_VALUE_BYTES = 3 * MAX_OWNER_CHARACTERS + 64;

/** What is left of an answer. */
type Room = { bytes: number };

/** Locks and elections as people look at them, from this node's applied state. */
export class LockView {
  constructor(
    private readonly reader: StateReader,
    private readonly times: QueueTimes,
    private readonly clock: Clock,
  ) {}

  inspect(space: WireQueueSpace, name: string): WireLock {
    return this.lockOf(space, bytesOfText(name), { bytes: MAX_LISTED_BYTES });
  }

  list(space: WireQueueSpace, prefix: string): readonly WireLock[] {
    const room: Room = { bytes: MAX_LISTED_BYTES };
    const locks: WireLock[] = [];
    for (const name of this.reader.queueNames(space, bytesOfText(prefix))) {
      if (locks.length === MAX_LISTED_LOCKS || room.bytes <= 0) break;
      locks.push(this.lockOf(space, name, room));
    }
    return locks;
  }

  holder(
    space: WireQueueSpace,
    name: string,
    held: { readonly leaseId: LeaseId; readonly record: KeyRecord },
  ): WireHolder {
    return { ...entryOf(space, held), sinceMs: this.elapsedMs(space, name, held) };
  }

  private lockOf(space: WireQueueSpace, name: string, room: Room): WireLock {
    const holders: WireHolder[] = [];
    const queue: WireWaiter[] = [];
    for (const entry of this.reader.queue(space, name)) {
      room.bytes -= ENTRY_OVERHEAD_BYTES + entry.record.value.byteLength;
      if (entry.holding) holders.push(this.holder(space, name, entry));
      else if (room.bytes < 0) break;
      else queue.push(this.waiter(space, name, entry));
    }
    return { name: textOfBytes(name), limit: EXCLUSIVE_LIMIT, holders, queue };
  }

  private waiter(space: WireQueueSpace, name: string, entry: QueueEntry): WireWaiter {
    return { ...entryOf(space, entry), position: entry.position, waitedMs: this.elapsedMs(space, name, entry) };
  }

  /** Since it holds, or else since it waits. */
  private elapsedMs(
    space: WireQueueSpace,
    name: string,
    { leaseId, record }: Pick<QueueEntry, 'leaseId' | 'record'>,
  ): number {
    const sinceMs = this.times.sinceMs({ space, name, leaseId }, record);
    return Math.max(0, Math.round(this.clock.wallTimeMs() - sinceMs));
  }
}

function entryOf(space: WireQueueSpace, { leaseId, record }: Pick<QueueEntry, 'leaseId' | 'record'>): WireQueueEntry {
  const owner = space === 'locks' ? ownerOf(record.value) : record.value;
  return { lease: leaseId, owner, mode: 'exclusive', fencingToken: record.createRevision };
}

/**
 * An empty value is how other etcd clients hold a lock; what is not JSON is theirs as well. So is an owner that no acquire may
 * have: answers have no room for it.
 */
function ownerOf(value: Uint8Array): unknown {
  if (value.byteLength === 0 || value.byteLength > MAX_LOCK_VALUE_BYTES) return null;
  try {
    const parsed: unknown = JSON.parse(Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('utf8'));
    if (typeof parsed !== 'object' || parsed === null || !('owner' in parsed)) return null;
    return isNestedTooDeep(parsed.owner) ? null : parsed.owner;
  } catch {
    return null;
  }
}

import {
  MAX_OWNER_CHARACTERS,
  findInexactNumber,
  isNestedTooDeep,
  type LockHold,
  type ResultOf,
  type WireHolder,
  type WireLock,
  type WireQueueEntry,
  type WireQueueSpace,
  type WireWaiter,
} from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { valueOfHold, type KeyRecord, type LeaseId, type QueueEntry, type StateReader } from '@latchkey/state-machine';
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

type Entry = Pick<QueueEntry, 'leaseId' | 'record'>;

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

  list(space: WireQueueSpace, prefix: string, isVisible: (name: string) => boolean = () => true): ResultOf<'lockList'> {
    const room: Room = { bytes: MAX_LISTED_BYTES };
    const locks: WireLock[] = [];
    for (const name of this.reader.queueNames(space, bytesOfText(prefix))) {
      if (!isVisible(name)) continue;
      if (locks.length === MAX_LISTED_LOCKS || room.bytes <= 0) return { locks, more: true };
      locks.push(this.lockOf(space, name, room));
    }
    return { locks };
  }

  holder(
    space: WireQueueSpace,
    name: string,
    held: { readonly leaseId: LeaseId; readonly record: KeyRecord },
  ): WireHolder {
    const holder = { ...this.entryOf(space, held), sinceMs: this.elapsedMs(space, name, held) };
    return held.record.leaseId === held.leaseId ? holder : { ...holder, delayed: true };
  }

  /** The present holders, as many as fit in a response, and the finished holds. */
  history(name: string): ResultOf<'lockHistory'> {
    const bytes = bytesOfText(name);
    const holds = this.reader.lockHistory.holds(bytes).map((hold): LockHold => ({
      lease: hold.place.leaseId,
      owner: ownerOf(valueOfHold(hold)),
      ...kindOf(hold, hold.place.caller),
      fencingToken: hold.fencingToken,
      acquiredAtMs: hold.fromMs,
      endedAtMs: hold.untilMs,
      endReason: hold.reason,
    }));
    let room = MAX_LISTED_BYTES / 2;
    for (const entry of this.reader.queue('locks', bytes)) {
      if (!entry.holding || room < 0) break;
      if (entry.record.leaseId !== entry.leaseId) continue;
      room -= ENTRY_OVERHEAD_BYTES + entry.record.value.byteLength;
      holds.push({
        ...this.entryOf('locks', entry),
        acquiredAtMs: this.startMs('locks', bytes, entry),
        endedAtMs: null,
        endReason: null,
      });
    }
    return { name, holds: holds.sort((left, right) => right.fencingToken - left.fencingToken) };
  }

  private lockOf(space: WireQueueSpace, name: string, room: Room): WireLock {
    const holders: WireHolder[] = [];
    const queue: WireWaiter[] = [];
    let limit = EXCLUSIVE_LIMIT;
    for (const entry of this.reader.queue(space, name)) {
      room.bytes -= ENTRY_OVERHEAD_BYTES + entry.record.value.byteLength;
      if (room.bytes < 0 && entry.position > 0) return { name: textOfBytes(name), limit, holders, queue, more: true };
      limit = Math.max(limit, this.reader.queueKeyDetails(entry.record.key)?.terms.permits ?? limit);
      if (entry.holding) holders.push(this.holder(space, name, entry));
      else queue.push(this.waiter(space, name, entry));
    }
    return { name: textOfBytes(name), limit, holders, queue };
  }

  private waiter(space: WireQueueSpace, name: string, entry: QueueEntry): WireWaiter {
    return { ...this.entryOf(space, entry), position: entry.position, waitedMs: this.elapsedMs(space, name, entry) };
  }

  private elapsedMs(space: WireQueueSpace, name: string, entry: Entry): number {
    return Math.max(0, Math.round(this.clock.wallTimeMs() - this.startMs(space, name, entry)));
  }

  /** When the entry began to wait, to hold, or to serve its lock delay. */
  private startMs(space: WireQueueSpace, name: string, { leaseId, record }: Entry): number {
    if (record.leaseId !== leaseId) return record.updatedAtMs;
    return this.reader.queueKeyDetails(record.key)?.grantedAtMs ?? this.times.sinceMs({ space, name, leaseId }, record);
  }

  private entryOf(space: WireQueueSpace, { leaseId, record }: Entry): WireQueueEntry {
    const owner = space === 'locks' ? ownerOf(record.value) : record.value;
    const entry: WireQueueEntry = { lease: leaseId, owner, mode: 'exclusive', fencingToken: record.createRevision };
    const details = this.reader.queueKeyDetails(record.key);
    if (details?.caller === undefined) return entry;
    const { terms, caller } = details;
    return { ...entry, ...kindOf(terms, caller), ...(terms.delayMs > 0 ? { lockDelayMs: terms.delayMs } : {}) };
  }
}

function kindOf(
  { mode, weight }: Required<Pick<WireQueueEntry, 'mode' | 'weight'>>,
  caller: string | undefined,
): Pick<WireQueueEntry, 'mode' | 'weight' | 'caller'> {
  return { mode, ...(caller === undefined ? {} : { caller }), ...(mode === 'semaphore' ? { weight } : {}) };
}

/**
 * An empty value is how other etcd clients hold a lock; what is not JSON is theirs as well. So is an owner that no acquire may
 * have: answers have no room for it.
 */
function ownerOf(value: Uint8Array): unknown {
  if (value.byteLength === 0 || value.byteLength > MAX_LOCK_VALUE_BYTES) return null;
  try {
    const text = Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('utf8');
    const parsed: unknown = JSON.parse(text);
    if (typeof parsed !== 'object' || parsed === null || !('owner' in parsed)) return null;
    // Written through the key-value API: its text is shown rather than a rounded number.
    if (findInexactNumber(text) !== null) return text;
    return isNestedTooDeep(parsed.owner) ? null : parsed.owner;
  } catch {
    return null;
  }
}

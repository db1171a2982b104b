import {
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
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import {
  valueOfHold,
  type KeyRecord,
  type LeaseId,
  type QueueEntryInfo,
  type StateReader,
} from '@latchkey/state-machine';
import { instanceFields, type InstanceField } from '../wire/wire-instance.js';
import { queueNames } from '../kv/pages.js';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';
import { MAX_LOCK_VALUE_BYTES } from './lock-command.js';
import type { QueueTimes } from './queue-times.js';
import { blockersBehind } from './trace-context.js';

/** The most locks in one listing. */
export const MAX_LISTED_LOCKS = 10_000;
/** The size limit of the holders' and waiters' owners in one response. Further waiters and locks are left out. */
export const MAX_LISTED_BYTES = 3 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 128;
/** One more entry than can fit in a response. */
const MAX_LISTED_ENTRIES = MAX_LISTED_BYTES / ENTRY_OVERHEAD_BYTES + 1;
const EXCLUSIVE_LIMIT = 1;

type Entry = Pick<QueueEntryInfo, 'leaseId' | 'record'>;

/** The space that is left in a response. */
type Room = { bytes: number; readonly instanceField: InstanceField };

/** Describes locks and elections for inspection, from this node's applied state. */
export class LockView {
  constructor(
    private readonly reader: StateReader,
    private readonly times: QueueTimes,
    private readonly clock: Clock,
  ) {}

  *inspect(space: WireQueueSpace, name: string, waiter: LeaseId | null = null): Steps<ResultOf<'lockInspect'>> {
    const bytes = bytesOfText(name);
    const lock = this.lockOf(space, bytes, this.newRoom());
    if (waiter === null || space !== 'locks') return yield* withOwners(space, lock);
    const waitedFor = blockersBehind({ reader: this.reader, clock: this.clock }, bytes, waiter);
    return { ...(yield* withOwners(space, lock)), waitedFor };
  }

  /** The locks are read at one moment. Only the search for their names is interrupted, and only where many are hidden. */
  *list(
    space: WireQueueSpace,
    prefix: string,
    isVisible: (name: string) => boolean = () => true,
  ): Steps<ResultOf<'lockList'>> {
    const names: string[] = [];
    let hiddenCount = 0;
    for (const name of queueNames(this.reader, space, bytesOfText(prefix))) {
      if (isVisible(name)) names.push(name);
      else if (++hiddenCount % MAX_LISTED_LOCKS === 0) yield;
      if (names.length > MAX_LISTED_LOCKS) break;
    }
    const room = this.newRoom();
    const found: WireLock[] = [];
    let more = names.length > MAX_LISTED_LOCKS;
    for (const name of names.slice(0, MAX_LISTED_LOCKS)) {
      if (room.bytes <= 0) {
        more = true;
        break;
      }
      if (this.reader.queueLength(space, name) > 0) found.push(this.lockOf(space, name, room));
    }
    const locks: WireLock[] = [];
    for (const lock of found) locks.push(yield* withOwners(space, lock));
    return more ? { locks, more } : { locks };
  }

  holder(
    space: WireQueueSpace,
    name: string,
    held: { readonly leaseId: LeaseId; readonly record: KeyRecord },
  ): WireHolder {
    const holder = Object.assign(this.holderOf(space, name, held), instanceFields(this.reader)(held.leaseId));
    return space === 'locks' ? withOwner(holder) : holder;
  }

  /** When a holder got its lock, also while it serves its lock delay. */
  grantedAtMs(name: string, { leaseId, record }: Entry, space: WireQueueSpace = 'locks'): number {
    return this.reader.queueKeyDetails(record.key)?.grantedAtMs ?? this.times.sinceMs({ space, name, leaseId }, record);
  }

  /** The present holders, as many as fit in a response, and the finished holds. */
  history(name: string): ResultOf<'lockHistory'> | Promise<ResultOf<'lockHistory'>> {
    return schedulerOf(this.clock).run(this.historySteps(name));
  }

  private *historySteps(name: string): Steps<ResultOf<'lockHistory'>> {
    const bytes = bytesOfText(name);
    const instanceField = instanceFields(this.reader);
    const holds = this.reader.lockHistory.holds(bytes).map((hold): LockHold => ({
      lease: hold.entryId.leaseId,
      ...instanceField(hold.entryId.leaseId),
      owner: valueOfHold(hold),
      ...kindOf(hold, hold.entryId.caller),
      ...(hold.ttlMs === undefined ? {} : { ttlMs: hold.ttlMs }),
      fencingToken: hold.fencingToken,
      acquiredAtMs: hold.fromMs,
      endedAtMs: hold.untilMs,
      endReason: hold.reason,
    }));
    let room = MAX_LISTED_BYTES / 2;
    for (const entry of this.reader.queue('locks', bytes, MAX_LISTED_ENTRIES)) {
      if (!entry.holding || room < 0) break;
      if (this.isDelayed(entry)) continue;
      room -= ENTRY_OVERHEAD_BYTES + entry.record.value.byteLength;
      holds.push({
        ...this.entryOf(entry),
        ...instanceField(entry.leaseId),
        acquiredAtMs: this.startMs('locks', bytes, entry),
        endedAtMs: null,
        endReason: null,
      });
    }
    return { name, holds: yield* parsedOwners(holds.sort((left, right) => right.fencingToken - left.fencingToken)) };
  }

  private newRoom(): Room {
    return { bytes: MAX_LISTED_BYTES, instanceField: instanceFields(this.reader) };
  }

  private holderOf(space: WireQueueSpace, name: string, held: Entry): WireHolder {
    const holder = Object.assign(this.entryOf(held), { sinceMs: this.elapsedMs(space, name, held) });
    return this.isDelayed(held) ? { ...holder, delayed: true } : holder;
  }

  private isDelayed({ leaseId, record }: Entry): boolean {
    return record.leaseId !== leaseId && (this.reader.queueKeyDetails(record.key)?.terms.delayMs ?? 0) > 0;
  }

  private lockOf(space: WireQueueSpace, name: string, room: Room): WireLock {
    const holders: WireHolder[] = [];
    const queue: WireWaiter[] = [];
    let limit = EXCLUSIVE_LIMIT;
    for (const entry of this.reader.queue(space, name, MAX_LISTED_ENTRIES)) {
      room.bytes -= ENTRY_OVERHEAD_BYTES + entry.record.value.byteLength;
      if (room.bytes < 0 && entry.position > 0) return { name: textOfBytes(name), limit, holders, queue, more: true };
      limit = Math.max(limit, this.reader.queueKeyDetails(entry.record.key)?.terms.permits ?? limit);
      const instance = room.instanceField(entry.leaseId);
      if (entry.holding) holders.push(Object.assign(this.holderOf(space, name, entry), instance));
      else queue.push(Object.assign(this.waiter(space, name, entry), instance));
    }
    return { name: textOfBytes(name), limit, holders, queue };
  }

  private waiter(space: WireQueueSpace, name: string, entry: QueueEntryInfo): WireWaiter {
    return Object.assign(this.entryOf(entry), {
      position: entry.position,
      waitedMs: this.elapsedMs(space, name, entry),
    });
  }

  private elapsedMs(space: WireQueueSpace, name: string, entry: Entry): number {
    return Math.max(0, Math.round(this.clock.wallTimeMs() - this.startMs(space, name, entry)));
  }

  /** When the entry began to wait, to hold, or to serve its lock delay. */
  private startMs(space: WireQueueSpace, name: string, entry: Entry): number {
    return this.isDelayed(entry) ? entry.record.updatedAtMs : this.grantedAtMs(name, entry, space);
  }

  /** The owner is still the bytes of the key's value. */
  private entryOf({ leaseId, record }: Entry): WireQueueEntry {
    const entry: WireQueueEntry = {
      lease: leaseId,
      owner: record.value,
      mode: 'exclusive',
      fencingToken: record.createRevision,
    };
    const details = this.reader.queueKeyDetails(record.key);
    if (details?.caller === undefined) return entry;
    const { terms, caller, holdId } = details;
    if (terms.ttlMs !== undefined) {
      if (holdId === null) return { ...entry, caller, ttlMs: terms.ttlMs };
      return { ...entry, caller, ttlMs: this.reader.lease(holdId)?.ttlMs ?? terms.ttlMs, holdId };
    }
    return { ...entry, ...kindOf(terms, caller), ...(terms.delayMs > 0 ? { lockDelayMs: terms.delayMs } : {}) };
  }
}

function* withOwners(space: WireQueueSpace, lock: WireLock): Steps<WireLock> {
  if (space !== 'locks') return lock;
  return { ...lock, holders: yield* parsedOwners(lock.holders), queue: yield* parsedOwners(lock.queue) };
}

/** Parses the owners in separate steps, because 3 MiB of dense JSON takes longer than one turn of the event loop. */
function* parsedOwners<Owned extends { readonly owner: unknown }>(entries: readonly Owned[]): Steps<Owned[]> {
  const parsed: Owned[] = [];
  for (const entry of entries) {
    parsed.push(withOwner(entry));
    yield;
  }
  return parsed;
}

const withOwner = <Owned extends { readonly owner: unknown }>(entry: Owned): Owned => ({
  ...entry,
  owner: entry.owner instanceof Uint8Array ? ownerOf(entry.owner) : null,
});

function kindOf(
  { mode, weight }: Required<Pick<WireQueueEntry, 'mode' | 'weight'>>,
  caller: string | undefined,
): Pick<WireQueueEntry, 'mode' | 'weight' | 'caller'> {
  return { mode, ...(caller === undefined ? {} : { caller }), ...(mode === 'semaphore' ? { weight } : {}) };
}

/**
 * The owner in a lock's value, or null. Other etcd clients hold locks with values that are empty or not JSON. An owner
 * that no acquire may have is ignored too, because responses have no room for it.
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

import type { WireRecord } from '@latchkey/contracts';
import { LockNotHeldError } from '../errors/latchkey-error.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';
import type { WatchHub } from '../watch/watch-hub.js';
import type { HeldEntry } from './held-entry.js';

/** The interval between rounds. An entry is watched from its second round on, so after one to two intervals. */
export const WATCH_ROUND_MS = 1_000;
/**
 * A node serves 1,000 watches per connection, and the application's own watches take precedence over these. An entry
 * without a watch gets one when another ends.
 */
export const MAX_WATCHED_ENTRIES = 200;

export type EntryWatchesParts = {
  readonly requests: RequestPort;
  readonly watches: WatchHub;
  readonly clock: Clock;
  readonly held: () => Iterable<HeldEntry>;
};

/**
 * The fallback for a node that has refused to push evictions. Notices that an entry was removed while its lease is alive: by
 * a forced release, or because its key was deleted or overwritten. Thousands of locks come and go each second, so an
 * entry is checked and watched only once it has been held for a while.
 */
export class EntryWatches {
  readonly #watched = new Set<HeldEntry>();
  /** The entries that were held but not watched in the last round. */
  #waiting: ReadonlySet<HeldEntry> = new Set();
  #timer: Timer | null = null;

  constructor(private readonly parts: EntryWatchesParts) {}

  /** Schedules the next round. Call it when an entry may need a watch. */
  start(): void {
    this.#timer ??= this.parts.clock.setTimer(WATCH_ROUND_MS, () => this.#round());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #round(): void {
    this.#timer = null;
    const waiting = new Set<HeldEntry>();
    const maxWatched = Math.min(MAX_WATCHED_ENTRIES, this.#watched.size + this.parts.watches.room);
    for (const entry of this.parts.held()) {
      if (this.#watched.has(entry)) continue;
      if (this.#waiting.has(entry) && this.#watched.size < maxWatched) void this.#watch(entry);
      else waiting.add(entry);
    }
    this.#waiting = waiting;
    if (waiting.size > 0) this.start();
  }

  async #watch(entry: HeldEntry): Promise<void> {
    this.#watched.add(entry);
    try {
      if (await this.#isTakenAway(entry)) {
        entry.lose(new LockNotHeldError(`${entry.parts.name} was revoked: its queue entry was deleted`));
      }
    } catch {
      // No node responded, history was compacted during a long outage, or the watch was displaced. Start again.
      if (!entry.signal.aborted) this.start();
    } finally {
      this.#watched.delete(entry);
    }
  }

  /** Resolves with true when the entry is removed, or with false when it has ended in another way. */
  async #isTakenAway({ parts, fencingToken, signal }: HeldEntry): Promise<boolean> {
    const { requests, watches } = this.parts;
    const suffix = parts.kind?.caller === undefined ? '' : `.${parts.kind.caller}`;
    const key = `${parts.space}/${parts.name}/${parts.lease.id}${suffix}`;
    const isSameEntry = (record: WireRecord): boolean =>
      record.createRevision === fencingToken && record.lease === parts.lease.id;
    // Read first: a watch that started at the grant would make the node search everything written since.
    const { revision, record } = await requests.call({ op: 'get', key });
    if (record === null || !isSameEntry(record)) return true;
    const subscription = watches.subscribe({ range: { key }, fromRevision: revision + 1, signal, givesWay: true });
    for (;;) {
      const events = await subscription.next();
      if (events === null) return false;
      if (events.some((event) => event.type === 'delete' || !isSameEntry(event.record))) return true;
    }
  }
}

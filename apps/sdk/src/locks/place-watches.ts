import type { WireRecord } from '@latchkey/contracts';
import { LockNotHeldError } from '../errors/latchkey-error.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';
import type { WatchHub } from '../watch/watch-hub.js';
import type { Claim } from './claim.js';

/** A place is watched from its second round on, so after one to two of these. */
export const WATCH_ROUND_MS = 1_000;
/**
 * A node serves 1,000 watches on a connection, and they are for the client's own callers first: those of places give way. Places without one have their
 * turn when others end.
 */
export const MAX_WATCHED_PLACES = 200;

export type PlaceWatchesParts = {
  readonly requests: RequestPort;
  readonly watches: WatchHub;
  readonly clock: Clock;
  readonly held: () => Iterable<Claim>;
};

/**
 * The fallback for a node that does not push evictions.
 * Notices that a place was taken away while its lease lives on: by a forced release, or by whoever deleted or overwrote its key. Locks come and
 * go by the thousand in a second, so one costs nothing here until it has been held for a while; what happened to it until then is found out then.
 */
export class PlaceWatches {
  readonly #watched = new Set<Claim>();
  /** Held and not watched in the last round. */
  #waiting: ReadonlySet<Claim> = new Set();
  #timer: Timer | null = null;

  constructor(private readonly parts: PlaceWatchesParts) {}

  /** There is something to look after. */
  start(): void {
    this.#timer ??= this.parts.clock.setTimer(WATCH_ROUND_MS, () => this.#round());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #round(): void {
    this.#timer = null;
    const waiting = new Set<Claim>();
    const maxWatched = Math.min(MAX_WATCHED_PLACES, this.#watched.size + this.parts.watches.room);
    for (const claim of this.parts.held()) {
      if (this.#watched.has(claim)) continue;
      if (this.#waiting.has(claim) && this.#watched.size < maxWatched) void this.#watch(claim);
      else waiting.add(claim);
    }
    this.#waiting = waiting;
    if (waiting.size > 0) this.start();
  }

  async #watch(claim: Claim): Promise<void> {
    this.#watched.add(claim);
    try {
      if (await this.#isTakenAway(claim)) {
        claim.lose(new LockNotHeldError(`${claim.parts.name} was revoked: its queue entry was deleted`));
      }
    } catch {
      // Nobody could be asked, history was compacted behind a long outage, or it gave way: it begins anew.
      if (!claim.signal.aborted) this.start();
    } finally {
      this.#watched.delete(claim);
    }
  }

  /** Resolves when it is, or when the claim has ended in another way. */
  async #isTakenAway({ parts, fencingToken, signal }: Claim): Promise<boolean> {
    const { requests, watches } = this.parts;
    const suffix = parts.kind?.caller === undefined ? '' : `.${parts.kind.caller}`;
    const key = `${parts.space}/${parts.name}/${parts.lease.id}${suffix}`;
    const isPlace = (record: WireRecord): boolean =>
      record.createRevision === fencingToken && record.lease === parts.lease.id;
    // Read first: a watch from the grant on would have the node search all that was written since.
    const { revision, record } = await requests.call({ op: 'get', key });
    if (record === null || !isPlace(record)) return true;
    const subscription = watches.subscribe({ range: { key }, fromRevision: revision + 1, signal, givesWay: true });
    for (;;) {
      const events = await subscription.next();
      if (events === null) return false;
      if (events.some((event) => event.type === 'delete' || !isPlace(event.record))) return true;
    }
  }
}

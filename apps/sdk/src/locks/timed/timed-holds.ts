import type { WatchFrame } from '@latchkey/contracts';
import { inBackground } from '../../waiting/background.js';
import { ClientClosedError, hasCode, UnavailableError } from '../../errors/latchkey-error.js';
import type { Clock } from '../../ports/clock.js';
import type { RequestPort } from '../../requests/request-port.js';
import type { LeaseGranter } from '../../session/lease-granter.js';
import type { EntryRequest } from '../entry-request.js';
import { registerHolds } from '../../fencing/token-holds.js';
import { HoldAttempts } from './hold-attempts.js';
import { HoldRequests, type HoldTime } from './hold-requests.js';
import { HoldState, type HoldFacts, type HoldParts } from './hold-state.js';

/** If the response to an acquire has used up more of the TTL than this, the hold's time starts again. */
const MAX_SPENT_FRACTION = 0.1;
/** How many holds one acquire may lose before their grants arrive. */
const MAX_LATE_GRANTS = 3;

type Parts = {
  readonly clock: Clock;
  readonly requests: RequestPort;
  readonly granter: Pick<LeaseGranter, 'suspends' | 'onSuspend'>;
  readonly newLeaseId: () => string;
};
type Grant = { readonly fencingToken: number };

/** The timed holds that one client has acquired or resumed. Its node reports their extensions and ends; nothing is renewed or polled. */
export class TimedHolds {
  readonly #requests: HoldRequests;
  readonly #holdParts: HoldParts;
  readonly #acquiring = new Set<HoldAttempts>();
  readonly #byId = new Map<string, HoldState>();
  readonly #byWatchId = new Map<number, HoldState>();
  /** They get a timer and a watch at the end of the turn, which a short hold does not reach. */
  #new: HoldState[] = [];
  #isConnected = false;
  #isClosed = false;

  constructor(private readonly parts: Parts) {
    const { clock, granter } = parts;
    this.#requests = new HoldRequests(parts.requests, clock);
    const ended = ({ id, watchId }: HoldState): void => {
      this.#byId.delete(id);
      this.#byWatchId.delete(watchId);
    };
    this.#holdParts = { clock, requests: this.#requests, suspends: granter.suspends, ended };
    registerHolds(this.#byId);
    granter.onSuspend = () => this.#byId.forEach((state) => state.arm());
  }

  /** @param enter waits in the lock's queue until a hold has started */
  async acquire(
    { name, signal }: EntryRequest,
    ttlMs: number,
    enter: (attempts: HoldAttempts) => Promise<Grant>,
  ): Promise<HoldState> {
    const { clock, newLeaseId } = this.parts;
    const attempts = new HoldAttempts({ clock, newLeaseId, discard: this.#requests.discard });
    this.#acquiring.add(attempts);
    try {
      for (let count = 0; count < MAX_LATE_GRANTS; count += 1) {
        const { fencingToken } = await enter(attempts);
        const { id, revision, sentAtMs } = attempts;
        const isLate = clock.nowMs() - sentAtMs > ttlMs * MAX_SPENT_FRACTION;
        const time = isLate
          ? await this.#requests.extend(id, { revision })
          : { revision, sentAtMs, remainingMs: ttlMs };
        signal?.throwIfAborted();
        const state = time === null ? null : this.#add({ id, name, fencingToken }, time);
        if (state !== null) return state;
        await this.#requests.release(id);
      }
      throw new UnavailableError(
        `${name}: the cluster responds too slowly for a ttlMs of ${ttlMs}; choose a longer one`,
      );
    } catch (error) {
      attempts.discard();
      throw error;
    } finally {
      this.#acquiring.delete(attempts);
    }
  }

  /** Null unless the hold still runs, and includes all of `names`. */
  async resume(id: string, names: readonly [string, ...string[]]): Promise<HoldState | null> {
    const info = await this.#requests.read(id);
    if (info === null) this.#byId.get(id)?.gone();
    if (info === null || !names.every((name) => info.names.includes(name))) return null;
    const known = this.#byId.get(id);
    if (known?.isHeld() !== true) return this.#add({ id, name: names[0], fencingToken: info.fencingToken }, info);
    await known.extendedAt(info.revision);
    return known.isHeld() ? known : null;
  }

  connected(): void {
    this.#isConnected = true;
    for (const state of this.#byId.values()) this.#watch(state);
  }

  disconnected(): void {
    this.#isConnected = false;
    this.#byWatchId.clear();
  }

  frame(frame: WatchFrame): void {
    if (this.#byWatchId.size === 0) return;
    for (const [watchId, message] of frame) {
      const state = this.#byWatchId.get(watchId);
      if (message.type === 'progress') void state?.extendedAt(message.revision);
      else if (message.type === 'ended' && message.error.code === 'LEASE_NOT_FOUND') state?.gone();
    }
  }

  /** The holds stay on the cluster, except those that no caller has received. */
  close(): void {
    this.#isClosed = true;
    for (const attempts of this.#acquiring) attempts.discard();
    for (const state of this.#byId.values()) state.end(new ClientClosedError());
  }

  /** Null if its time is up. */
  #add(facts: HoldFacts, time: HoldTime): HoldState | null {
    if (this.#isClosed) throw new ClientClosedError();
    // A caller may have resumed it from a listing before its grant arrived.
    const state = this.#byId.get(facts.id) ?? new HoldState(this.#holdParts, facts, time);
    if (!state.isHeld()) return null;
    this.#byId.set(facts.id, state);
    if (this.#new.push(state) === 1) this.parts.clock.defer(this.#followNew);
    return state;
  }

  readonly #followNew = (): void => {
    const states = this.#new.filter(({ isEnded }) => !isEnded);
    this.#new = [];
    if (states.length === 0) return;
    inBackground(() => {
      for (const state of states) {
        state.arm();
        this.#watch(state);
      }
    });
  };

  #watch(state: HoldState): void {
    if (!this.#isConnected || state.isEnded || this.#byWatchId.has(state.watchId)) return;
    const { id, result } = this.parts.requests.submit(
      { op: 'watchHold', id: state.id },
      { deadlineMs: Number.POSITIVE_INFINITY },
    );
    // A request that was refused at once has no id.
    if (id !== 0) this.#byWatchId.set(id, state);
    state.watchId = id;
    result.then(
      ({ revision }) => state.extendedAt(revision),
      // After any other failure, the known deadline stands until the next connection.
      (error: unknown) => hasCode(error, 'LEASE_NOT_FOUND') && state.gone(),
    );
  }
}

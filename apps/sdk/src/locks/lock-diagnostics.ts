import { isTraceparent, type Blocker, type InstanceInfo, type WireBlocker } from '@latchkey/contracts';
import { LOCK_HOLD, LOCK_WAIT } from '../diagnostics/channels.js';
import type { LockHoldEvent, LockWaitEvent } from '../diagnostics/events.js';
import { ClientClosedError, hasCode } from '../errors/latchkey-error.js';
import { warnOnce } from '../options/option-warnings.js';
import type { Clock } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';
import type { SessionKeeper } from '../session/session-keeper.js';
import { appendBlockers, lastBlockers, type SeenBlocker } from './blocker-list.js';
import { namesOf, type EntryRequest, type EntryTrace } from './entry-request.js';
import { HeldEntry } from './held-entry.js';
import type { HoldState } from './timed/hold-state.js';

/** How long the end of a failed wait is held back for a node to name the holders. The caller does not wait for it. */
const LATE_BLOCKERS_MS = 1_000;
const NONE: readonly Blocker[] = [];

type Hold = HeldEntry | HoldState;

type Parts = {
  readonly clock: Clock;
  readonly instance: InstanceInfo | null;
  readonly requests: RequestPort;
  readonly sessions: Pick<SessionKeeper, 'live'>;
};

/**
 * A plain lock that callers of this client wait for or hold. They queue inside the client, and a node sees only the
 * first of them, so the holders that it reports to that caller are kept for the others.
 */
type LocalLock = {
  userCount: number;
  holder: Blocker | null;
  readonly released: SeenBlocker[];
  readonly reported: SeenBlocker[];
  /** The lookup of holders that is in flight. The callers that give up meanwhile share it. */
  lookUp: Promise<readonly SeenBlocker[]> | null;
};

type Call = {
  readonly wait: LockWaitEvent;
  readonly local: LocalLock | null;
  readonly startMs: number;
  readonly startSerial: number;
  readonly seen: SeenBlocker[];
  /** The phase of the call's last request to a node. */
  phase: 'unsent' | 'sent' | 'responded';
  onResponse: (() => void) | null;
};

/** Publishes the waits and holds of one client. */
export class LockDiagnostics {
  readonly #locals = new Map<string, LocalLock>();
  /** The waits whose end has not been published. */
  readonly #open = new Set<Call>();
  #serial = 0;

  constructor(private readonly parts: Parts) {}

  get hasSubscribers(): boolean {
    return LOCK_WAIT.hasSubscribers || LOCK_HOLD.hasSubscribers;
  }

  async observe<Held extends Hold>(
    request: EntryRequest,
    acquire: (traced: EntryRequest) => Promise<Held>,
  ): Promise<Held> {
    const wait: LockWaitEvent = { names: namesOf(request), mode: request.kind?.mode ?? 'exclusive', waitedFor: NONE };
    const { name, signal, kind } = request;
    if (kind?.ttlMs !== undefined) wait.ttlMs = kind.ttlMs;
    LOCK_WAIT.start(wait);
    const local = kind === undefined ? this.#join(name) : null;
    const isBehind = local !== null && local.userCount > 1 && signal?.aborted !== true;
    const startMs = this.parts.clock.nowMs();
    const call: Call = { wait, local, startMs, startSerial: this.#serial, seen: [], phase: 'unsent', onResponse: null };
    this.#open.add(call);
    const trace = this.#traceOf(call);
    try {
      const entry = await acquire({ ...request, trace });
      wait.fencingToken = entry.fencingToken;
      this.#addFromLocal(call);
      // After a close, nothing would end the hold.
      if (this.#end(call)) this.#hold(entry, wait, local);
      return entry;
    } catch (error) {
      wait.error = error;
      wait.isAborted = signal?.aborted === true && error === signal.reason;
      wait.failedAtMs = performance.now();
      this.#addFromLocal(call);
      if (call.phase === 'sent' && this.#open.has(call)) this.#endAtResponse(call);
      else if (call.phase === 'unsent' && isBehind && local.holder === null && trace !== undefined)
        void this.#endAfterLookUp(call, name, local);
      else this.#end(call);
      if (local !== null) this.#leave(name, local);
      throw error;
    }
  }

  /** Ends every wait now, because an application stops its exporter right after it has closed the client. */
  close(): void {
    for (const call of this.#open) {
      if (!('error' in call.wait)) call.wait.error = new ClientClosedError();
      call.onResponse?.();
      this.#end(call);
    }
  }

  /** Returns false if the wait has ended before. */
  #end(call: Call): boolean {
    if (!this.#open.delete(call)) return false;
    if (call.seen.length > 0) call.wait.waitedFor = lastBlockers(call.seen);
    LOCK_WAIT.end(call.wait);
    return true;
  }

  #traceOf(call: Call): EntryTrace | undefined {
    const traceparent = checkedTraceparent(call.wait);
    if (traceparent === null) return undefined;
    const responded = (waitedFor: unknown): void => {
      call.phase = 'responded';
      if (Array.isArray(waitedFor)) call.seen.push(...this.#reported(waitedFor, call.local));
      call.onResponse?.();
    };
    return {
      traceparent,
      asked: () => void (call.phase = 'sent'),
      granted: responded,
      failed: (error) =>
        responded(hasCode(error, 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT', 'CANCELLED') ? error.details['waitedFor'] : null),
    };
  }

  #reported(waitedFor: readonly WireBlocker[], local: LocalLock | null): readonly SeenBlocker[] {
    // The last holder blocked the call until now. Counting from it cancels any difference between the nodes' clocks.
    const zeroMs = this.parts.clock.nowMs() + (waitedFor.at(-1)?.endedAgoMs ?? 0);
    const seen = waitedFor.map(({ endedAgoMs, ...blocker }) => this.#see(blocker, zeroMs - endedAgoMs, false));
    if (local !== null) appendBlockers(local.reported, seen);
    return seen;
  }

  #see(blocker: Blocker, heldUntilMs: number, isLocal: boolean): SeenBlocker {
    this.#serial += 1;
    return { blocker, heldUntilMs, serial: this.#serial, isLocal };
  }

  #addFromLocal(call: Call): void {
    const { local } = call;
    if (local === null) return;
    addConcurrent(call, local.reported);
    addConcurrent(call, local.released);
    if (local.holder !== null) call.seen.push(this.#see(local.holder, this.parts.clock.nowMs(), true));
  }

  /** An abort rejects the call at once. The node's response to the cancellation names the holders. */
  #endAtResponse(call: Call): void {
    const end = (): void => {
      call.onResponse = null;
      timer.cancel();
      this.#end(call);
    };
    const timer = this.parts.clock.setTimer(LATE_BLOCKERS_MS, end);
    call.onResponse = end;
  }

  /** The call gave up behind a caller that still waits at a node, so nothing has named the holders yet. */
  async #endAfterLookUp(call: Call, name: string, local: LocalLock): Promise<void> {
    local.lookUp ??= this.#lookUp(name).finally(() => (local.lookUp = null));
    addConcurrent(call, await local.lookUp);
    this.#end(call);
  }

  async #lookUp(name: string): Promise<readonly SeenBlocker[]> {
    const { clock, requests, sessions } = this.parts;
    const blockersOf = sessions.live?.id;
    if (blockersOf === undefined) return [];
    try {
      const options = { deadlineMs: clock.nowMs() + LATE_BLOCKERS_MS };
      const { waitedFor = [] } = await requests.call({ op: 'lockInspect', space: 'locks', name, blockersOf }, options);
      return this.#reported(waitedFor, null);
    } catch {
      // The caller already has its error. The event ends with the holders that are known.
      return [];
    }
  }

  #hold(entry: Hold, wait: LockWaitEvent, local: LocalLock | null): void {
    const { clock, instance } = this.parts;
    const { fencingToken, lease, name } =
      entry instanceof HeldEntry ? entry.parts : { fencingToken: entry.fencingToken, lease: entry, name: entry.name };
    const holder = { lease: lease.id, fencingToken, instance, traceparent: wait.traceparent ?? null };
    if (local !== null) local.holder = holder;
    const hold: LockHoldEvent = { wait, fencingToken };
    LOCK_HOLD.start(hold);
    entry.around = hold.around;
    entry.whenEnded((loss) => {
      if (local !== null) {
        if (local.holder === holder) local.holder = null;
        if (local.userCount > 1) appendBlockers(local.released, [this.#see(holder, clock.nowMs(), true)]);
        this.#leave(name, local);
      }
      if (loss !== null) hold.error = loss;
      if ('remainingAtEndMs' in entry) hold.remainingMs = entry.remainingAtEndMs;
      LOCK_HOLD.end(hold);
    });
  }

  #join(name: string): LocalLock {
    const local = this.#locals.get(name) ?? { userCount: 0, holder: null, released: [], reported: [], lookUp: null };
    if (local.userCount === 0) this.#locals.set(name, local);
    local.userCount += 1;
    return local;
  }

  #leave(name: string, local: LocalLock): void {
    local.userCount -= 1;
    if (local.userCount === 0) this.#locals.delete(name);
  }
}

/** Adds the holders that had not released when the call began. */
function addConcurrent({ seen, startMs, startSerial }: Call, blockers: readonly SeenBlocker[]): void {
  for (const each of blockers) if (each.serial > startSerial && each.heldUntilMs >= startMs) seen.push(each);
}

/**
 * Returns the wait's `traceparent` if it is valid. Otherwise it only warns, because a subscriber's mistake must not
 * fail the lock.
 */
function checkedTraceparent({ traceparent }: LockWaitEvent): string | null {
  if (isTraceparent(traceparent)) return traceparent;
  if (traceparent !== undefined)
    warnOnce(
      'LATCHKEY_TRACEPARENT',
      'a subscriber has set a traceparent that is not of W3C version 00; it is not sent',
    );
  return null;
}

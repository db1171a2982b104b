import { MAX_WAIT_MS, type ClientRequest, type InstanceInfo, type WireQueueEntry } from '@latchkey/contracts';
import { SEE_ENDPOINTS } from '@latchkey/text';
import type { Sleeps } from '../waiting/sleeps.js';
import { DenseSet } from '../work/dense-set.js';
import { ClientClosedError, UnavailableError, hasCode } from '../errors/latchkey-error.js';
import type { Clock } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';
import type { AbandonedLeases } from '../session/abandoned-leases.js';
import type { KeptLease } from '../session/kept-lease.js';
import type { SessionKeeper } from '../session/session-keeper.js';
import type { WatchHub } from '../watch/watch-hub.js';
import { LockWaits, type Wait } from './lock-waits.js';
import type { StartedWork } from '../work/started-work.js';
import { HeldEntry } from './held-entry.js';
import { HoldLimit } from './hold-limit.js';
import { HoldReports } from './hold-reports.js';
import type { LocalMutexes, MutexGuard } from './local-mutexes.js';
import { LocalWaitReports } from './local-wait-reports.js';
import { EntryWatches } from './entry-watches.js';
import { acquireRequest, releaseRequest, type EntryTarget, type EntryRequest } from './entry-request.js';
import { EvictionWatch } from './eviction-watch.js';
import { LockDiagnostics } from './lock-diagnostics.js';
import { lockHeldError } from './lock-held.js';
import { registerHolds } from '../fencing/token-holds.js';
import { enclosingHolds } from './enclosing-holds.js';
import { CLEAN_REFUSALS, isGoneAnyway, UnsettledEntry } from './queue-failures.js';
import { nextSession } from './next-session.js';

/** How long after `waitMs` the client still waits for the node's response. */
export const WAIT_ANSWER_GRACE_MS = 1_000;
/** The least time to wait for a response, so that a short wait still outlasts a leader election. */
const MIN_ANSWER_TIME_MS = 2_000;

/** The guard of a caller that has its own queue entry, and so need not wait for the client's other callers. */
const NO_GUARD: MutexGuard = { state: 'asking', leave: () => undefined };

export type QueueClientParts = {
  readonly requests: RequestPort;
  readonly watches: WatchHub;
  readonly clock: Clock;
  readonly work: StartedWork;
  readonly sleeps: Sleeps;
  readonly mutexes: LocalMutexes;
  readonly instance: InstanceInfo | null;
  /** Called before a request is bound to the session. */
  readonly sessionNeeded: () => void;
  /** The state of each endpoint, for the error of a time-out. */
  readonly whyUnanswered: () => string;
  readonly abandoned: Pick<AbandonedLeases, 'has' | 'release'>;
  readonly sessions: Pick<SessionKeeper, 'live' | 'whenReady'>;
};

/** When the caller stops waiting for the lock, and for a response. Fixed at the start of a call. */
type Deadlines = { readonly waitUntilMs: number; readonly deadlineMs: number };

/** Acquires and releases this client's entries in the queues of locks and elections. */
export class QueueClient {
  readonly evictions: EvictionWatch;
  readonly diagnostics: LockDiagnostics;
  readonly work: StartedWork;
  readonly waits: LockWaits;
  readonly reports: HoldReports;
  /** Calls of `acquire` that have not settled. */
  waitingCount = 0;
  #callerCount = 0;
  readonly #held = new DenseSet<HeldEntry>();
  /** The lease under which the last entry was granted. */
  #lease: KeptLease | null = null;
  readonly #entryWatches: EntryWatches;
  readonly #localWaits: LocalWaitReports;

  constructor(private readonly parts: QueueClientParts) {
    this.work = parts.work;
    registerHolds(this.#held, enclosingHolds);
    this.waits = new LockWaits(parts.work, parts.sleeps);
    this.reports = new HoldReports(parts);
    this.#localWaits = new LocalWaitReports(parts);
    this.diagnostics = new LockDiagnostics(parts);
    this.#entryWatches = new EntryWatches({ ...parts, held: () => (this.evictions.isRefused ? this.#held : []) });
    this.evictions = new EvictionWatch({
      requests: parts.requests,
      held: this.#held,
      refused: () => this.#entryWatches.start(),
    });
  }

  get held(): Omit<DenseSet<HeldEntry>, 'add' | 'delete'> {
    return this.#held;
  }

  get heldCount(): number {
    return this.#held.size;
  }

  nowMs(): number {
    return this.parts.clock.nowMs();
  }

  /** When a call that begins now fails if the cluster does not respond. */
  deadlineMs(waitMs: number = Number.POSITIVE_INFINITY): number {
    const { requestTimeoutMs } = this.parts.requests;
    const leastMs = Math.min(requestTimeoutMs, MIN_ANSWER_TIME_MS);
    const limitMs = Math.max(leastMs, waitMs + WAIT_ANSWER_GRACE_MS);
    // The node refuses a wait that is no number, and that response needs a deadline too.
    return this.nowMs() + (waitMs === 0 || Number.isNaN(limitMs) ? requestTimeoutMs : limitMs);
  }

  /** A limit that counts from now. */
  newLimit(maxHoldMs: number): HoldLimit {
    return new HoldLimit(maxHoldMs, this.parts);
  }

  /** An id that no other queue entry of this client has had. */
  newCaller(): string {
    this.#callerCount += 1;
    return this.#callerCount.toString(36);
  }

  /** Whether another caller is using the session's own entry in this queue. */
  isEntryInUse({ space, name }: EntryTarget): boolean {
    return this.parts.mutexes.stateOf(`${space}/${name}`) !== null;
  }

  /**
   * Resolves when the entry is granted. A caller that gives up leaves no entry behind: a late grant is released.
   * @throws LockHeldError if the wait is over and another caller holds it; UnavailableError if no node responded; the
   *   signal's reason
   */
  acquire(request: EntryRequest): Promise<HeldEntry> {
    return this.waits.begin(request, (wait) => this.#acquire(wait));
  }

  /** Refuses all waits and aborts every signal. The entries stay on the cluster until they are released. */
  stop(): void {
    this.waits.close();
    for (const entry of this.#held) entry.stop(new ClientClosedError());
  }

  /** Ends every held entry locally. Revoking the session removes them on the cluster. */
  close(): void {
    this.diagnostics.close();
    this.#entryWatches.stop();
    this.evictions.disconnected();
    for (const entry of this.#held) entry.lose(new ClientClosedError());
  }

  async #acquire(wait: Wait): Promise<HeldEntry> {
    const { request } = wait;
    this.parts.sessionNeeded();
    const { waitMs } = request;
    const waitUntilMs = waitMs === undefined ? Number.POSITIVE_INFINITY : this.parts.clock.nowMs() + waitMs;
    const deadlineMs = request.deadlineMs ?? this.deadlineMs(waitMs);
    this.waitingCount += 1;
    let guard = NO_GUARD;
    let leavesMutex = true;
    /** The session under which a timed lock was granted, while its hold has not started. */
    let grantedUnder: KeptLease | null = null;
    try {
      if (request.kind === undefined)
        guard =
          this.parts.mutexes.tryEnter(`${request.space}/${request.name}`) ??
          (await this.#takeMutex(request, { waitUntilMs, deadlineMs }));
      for (;;) {
        const lease = this.parts.sessions.live ?? (await nextSession(this.parts, request, deadlineMs));
        const outcome = await this.#askOnce({ wait, lease, waitUntilMs, deadlineMs, guard });
        // A waiter whose session ended, or whose entry was removed, has lost only its position. It queues again.
        if (typeof outcome === 'string') {
          if (outcome === 'startHold') grantedUnder = lease;
          this.#leaveLostSession(request, lease);
          continue;
        }
        leavesMutex = false;
        return outcome;
      }
    } catch (error) {
      if (error instanceof UnsettledEntry) {
        leavesMutex = false;
        void this.#leaveQueue(request, error.lease, guard);
        throw error.reason;
      }
      if (grantedUnder !== null) void this.#leaveQueue(request, grantedUnder, guard);
      throw error;
    } finally {
      this.waitingCount -= 1;
      if (leavesMutex) guard.leave();
    }
  }

  /**
   * Waits for the local mutex. Although another caller of this client has it, the lock need not be held: the cluster may be down.
   */
  async #takeMutex(request: EntryRequest, { waitUntilMs, deadlineMs }: Deadlines): Promise<MutexGuard> {
    const { mutexes, requests } = this.parts;
    const { space, name, waitMs = 0, signal } = request;
    const key = `${space}/${name}`;
    let guard: MutexGuard | null = null;
    if (request.waitMs !== 0) {
      const ended = this.#localWaits.begin(() => mutexes.holderOf(key));
      try {
        guard = await mutexes.enter(key, waitUntilMs, signal);
      } finally {
        ended(guard === null);
      }
    }
    if (guard !== null) return guard;
    if (mutexes.stateOf(key) === 'leaving') guard = await mutexes.enterNext(key, deadlineMs, signal);
    if (guard !== null) return guard;
    let holder = this.#ownHolder(request);
    if (holder === undefined) {
      // The response needs a leader, so it also tells a busy lock from an unavailable cluster.
      [holder] = (await requests.call({ op: 'lockInspect', space, name }, { deadlineMs })).holders;
      guard = mutexes.tryEnter(key);
    }
    if (guard !== null) return guard;
    const code = waitMs === 0 ? 'LOCK_HELD' : 'LOCK_WAIT_TIMEOUT';
    throw lockHeldError(request, { code, details: { holder } }, { ...this.parts, ownLease: this.#lease?.id });
  }

  #ownHolder({ space, name }: EntryTarget): WireQueueEntry | undefined {
    const entry = this.parts.mutexes.holderOf(`${space}/${name}`);
    if (entry === null) return undefined;
    const { lease, owner = null, fencingToken } = entry.parts;
    return { lease: lease.id, instance: this.parts.instance, owner, mode: 'exclusive', fencingToken };
  }

  async #askOnce(
    attempt: Deadlines & { readonly wait: Wait; readonly lease: KeptLease; readonly guard: MutexGuard },
  ): Promise<HeldEntry | 'askAgain' | 'startHold'> {
    const { wait, lease, waitUntilMs, deadlineMs, guard } = attempt;
    const { request } = wait;
    const { attempts } = request;
    const wire = (nowMs: number): ClientRequest & { op: 'acquire' } =>
      acquireRequest(request, lease, waitUntilMs - nowMs);
    wait.throwIfGivenUp();
    attempts?.begin();
    const call = this.parts.requests.submit(wire(this.parts.clock.nowMs()), {
      session: lease.id,
      deadlineMs,
      refresh: wire,
    });
    request.trace?.asked();
    wait.cancel = call.cancel;
    try {
      if (wait.givenUp !== null) call.cancel();
      const grant = await call.result;
      const { fencingToken, waitedFor } = grant;
      request.trace?.granted(waitedFor);
      if (attempts !== undefined)
        return attempts.granted(grant) ? attempts.entry(request, lease, fencingToken) : 'startHold';
      // The grant arrived too late to be relied on.
      if (!lease.isLive || this.evictions.isEvicted(lease, fencingToken)) return 'askAgain';
      return this.#hold(request, lease, { fencingToken, guard });
    } catch (error) {
      if (attempts?.failed(error) === 'retry') return 'startHold';
      request.trace?.failed(error);
      if (hasCode(error, 'SESSION_LOST', 'LEASE_NOT_FOUND')) {
        // The renewals may not have noticed yet. Without this, the next attempt would use the same lease.
        lease.lose('lease not found or expired');
        wait.throwIfGivenUp();
        return 'askAgain';
      }
      // The caller may want to wait for longer than a node accepts.
      if (hasCode(error, 'LOCK_WAIT_TIMEOUT') && (request.waitMs ?? 0) > MAX_WAIT_MS) {
        if (this.parts.clock.nowMs() < waitUntilMs) return 'askAgain';
      }
      if (hasCode(error, 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT'))
        throw lockHeldError(request, error, { ...this.parts, ownLease: lease.id });
      if (hasCode(error, ...CLEAN_REFUSALS)) throw error;
      if (wait.givenUp !== null) throw new UnsettledEntry(lease, wait.givenUp.reason);
      // The entry was removed while it waited, or an earlier attempt timed out and its response was lost.
      if (hasCode(error, 'LOCK_NOT_HELD') && error.retry === 'safe') return 'askAgain';
      // A repeat of the request was refused, and an earlier copy may have left an entry.
      if (hasCode(error, 'OUTCOME_UNKNOWN') && hasCode(error.cause, 'UNAUTHENTICATED', 'PERMISSION_DENIED'))
        throw new UnsettledEntry(lease, error.cause);
      // A grant that the client has not heard of is released, so that the call has no effect for the caller.
      const reason = hasCode(error, 'OUTCOME_UNKNOWN')
        ? new UnavailableError(
            `${request.name}: timed out waiting for a response (${SEE_ENDPOINTS}); a late grant will be released`,
            { cause: error, details: { endpoints: this.parts.whyUnanswered() } },
          )
        : error;
      throw new UnsettledEntry(lease, reason);
    } finally {
      wait.cancel = null;
    }
  }

  #hold(request: EntryRequest, lease: KeptLease, grant: { fencingToken: number; guard: MutexGuard }): HeldEntry {
    const { space, name } = request;
    const entry = new HeldEntry({
      space,
      name,
      kind: request.kind,
      lease,
      fencingToken: grant.fencingToken,
      grantedAtMs: this.nowMs(),
      owner: request.owner,
      giveBack: (given) => this.#giveBack(given, grant.guard),
      lost: (lostEntry) => {
        this.#held.delete(lostEntry);
        grant.guard.leave();
      },
      releasedAfterLoss: this.#releaseLost,
    });
    grant.guard.state = 'held';
    if (grant.guard !== NO_GUARD) grant.guard.holder = entry;
    this.#endWithLease(lease);
    this.#held.add(entry);
    if (this.evictions.isRefused) this.#entryWatches.start();
    return entry;
  }

  /** Removes a lost entry from its queue, unless it has a lock delay, which a release would skip. */
  readonly #releaseLost = ({ parts }: HeldEntry): void => {
    if (parts.kind?.lockDelayMs === undefined) this.#leaveLostSession(parts, parts.lease);
  };

  #leaveLostSession(target: EntryTarget, lease: KeptLease): void {
    this.parts.abandoned.release(lease, releaseRequest(target, lease));
  }

  /** Ends all entries of the lease when it is lost, with one callback for all of them. */
  #endWithLease(lease: KeptLease): void {
    if (this.#lease === lease) return;
    this.#lease = lease;
    this.evictions.follow(lease);
    lease.onLost((error) => {
      for (const entry of this.#held) if (entry.parts.lease === lease) entry.lose(error);
    });
  }

  async #giveBack(entry: HeldEntry, guard: MutexGuard): Promise<void> {
    this.#held.delete(entry);
    // No caller awaits the release at a limit, so an attempt that follows it must wait instead.
    guard.state = entry.isReleased ? 'asking' : 'leaving';
    const { lease } = entry.parts;
    // The lease was lost while the signal's listeners ran. Its requests are all settled, and a new one never would be.
    if (!lease.isLive) return guard.leave();
    const hasOverrun = hasCode(entry.loss, 'LOCK_NOT_HELD') && entry.loss.details['reason'] === 'maxHoldMs';
    if (hasOverrun) this.reports.send('failed', entry.parts);
    try {
      await this.parts.requests.call(releaseRequest(entry.parts, lease, hasOverrun), { session: lease.id });
    } catch (error) {
      entry.releaseFailed(error);
      if (isGoneAnyway(error)) return guard.leave();
      // The next caller gets the mutex once it is certain that this entry is gone.
      void this.#leaveQueue(entry.parts, lease, guard);
      throw error;
    }
    guard.leave();
  }

  /**
   * Repeats the release until a node responds or the session ends. It is ordered after the acquire that it undoes, even
   * if that is still in flight via a leader that hung. Otherwise "not held" would be true only until the acquire
   * arrives.
   */
  async #leaveQueue(target: EntryTarget, lease: KeptLease, guard: MutexGuard): Promise<void> {
    const { name } = target;
    guard.state = 'leaving';
    try {
      if (!lease.isLive) return this.#leaveLostSession(target, lease);
      await this.parts.requests.call(releaseRequest(target, lease), {
        session: lease.id,
        deadlineMs: Number.POSITIVE_INFINITY,
        afterAllEarlier: true,
      });
    } catch (error) {
      if (isGoneAnyway(error) || !lease.isLive) return;
      // A node that refuses the release as invalid has refused the acquire too.
      if (hasCode(error, 'UPGRADE_REQUIRED', 'INVALID_ARGUMENT') && target.kind !== undefined) return;
      // A refusal of this kind would come again. Only the end of the session is sure to remove the entry.
      lease.lose(`${name} could not be released: ${String(error)}`);
    } finally {
      guard.leave();
    }
  }
}

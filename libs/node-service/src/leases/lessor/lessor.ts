import type { Clock, Timer } from '@latchkey/replica';
import { ReplicaError } from '@latchkey/replica';
import { schedulerOf, WORK_PER_STEP, type Steps } from '@latchkey/scheduler';
import type { Command, LeaseChange, LeaseId, StateReader } from '@latchkey/state-machine';
import {
  begin,
  beginCheckpoint,
  checkpointTimeMs,
  countedFrom,
  nextDueMs,
  postponeCheckpoint,
  retime,
  type CountedLease,
  type LeaseTerms,
  type Proposed,
} from './counted-lease.js';
import { DueQueue } from './due-queue.js';

export type LessorOptions = {
  readonly clock: Clock;
  readonly reader: Pick<StateReader, 'leases'>;
  /** @throws ReplicaError */
  readonly propose: (commands: readonly Command[]) => Promise<unknown>;
  /** @throws ReplicaError when this node does not lead any more */
  readonly confirmLeadership: () => Promise<void>;
  /** A standby cannot renew a checkpointed lease during its load, so checkpoints then start later. */
  readonly hasStandbys?: boolean;
};

export type Remaining = { readonly ttlMs: number; readonly remainingMs: number };
/**
 * The result of a renewal. `gone`: the lease has ended or was never granted. `ending`: its expiry, or an entry that its
 * renewal needs, is in flight and will decide, so ask again.
 */
export type RenewAnswer = Remaining | 'gone' | 'ending';

/** The most leases that one log entry expires or checkpoints. */
const MAX_LEASES_PER_BATCH = 512;
/** A failed attempt to end leases is repeated after this. */
const RETRY_DELAY_MS = 50;
/** How long renewals that need no log entry wait for those in the same batch that do: a few commits. */
const ENTRY_PATIENCE_MS = 20;

/** The lessor's state during one term of leadership. */
type Run = {
  readonly term: number;
  readonly leases: Map<LeaseId, CountedLease>;
  readonly due: DueQueue<CountedLease>;
  /** The leases that are past their deadline and wait for the next round. They are not in `due`. */
  overdue: CountedLease[];
  isExpiring: boolean;
  /** The leases that were there at the start: their number, and those that have not been renewed since. */
  readonly inherited: { count: number; readonly silent: Set<LeaseId> };
  /** Leases that have ended since the start; null once all that were there then are counted. */
  endedMeanwhile: Set<LeaseId> | null;
};

/**
 * The lessor, as in etcd, is the keeper of leases: it counts down their TTLs, on the leader only. Nothing here ends a
 * lease: it proposes the entry that does (FAILURE-MODES 39).
 *
 * No lease expires early: a new leader counts a full TTL (or what a checkpoint left) from its start, because renewals
 * that the old leader acknowledged must survive; a renewal is acknowledged only by a leader that confirmed its quorum
 * after the renewal arrived, and an expiry is proposed only after such a confirmation. Source: FAILURE-MODES 37–42.
 */
export class Lessor {
  private run: Run | null = null;
  private timer: { readonly handle: Timer; readonly dueMs: number } | null = null;

  constructor(private readonly options: LessorOptions) {}

  /** Leases counted at the moment; 0 on a node that does not lead. */
  get countedLeases(): number {
    return this.run?.leases.size ?? 0;
  }

  /** Whether more than half of the leases that this leader has inherited have been renewed with it. */
  get hasHeardFromMost(): boolean {
    const { run } = this;
    return run?.endedMeanwhile === null && 2 * run.inherited.silent.size < run.inherited.count;
  }

  /** This node leads in `term` and has applied everything of earlier terms. */
  start(term: number): void {
    this.stop();
    const run: Run = {
      term,
      leases: new Map(),
      due: new DueQueue(),
      overdue: [],
      isExpiring: false,
      inherited: { count: 0, silent: new Set() },
      endedMeanwhile: new Set(),
    };
    this.run = run;
    void schedulerOf(this.options.clock).share(this.countExisting(run), 'apply');
  }

  stop(): void {
    this.run = null;
    this.timer?.handle.cancel();
    this.timer = null;
  }

  /** To be called with every applied change, in order. */
  applied(changes: readonly LeaseChange[]): void {
    const run = this.run;
    if (run === null || changes.length === 0) return;
    for (const change of changes) this.follow(run, change);
    this.arm();
  }

  /**
   * Gives each lease a full TTL from now.
   * @throws ReplicaError if this node cannot confirm that it leads, in which case no renewal is acknowledged
   */
  async renew(leaseIds: readonly LeaseId[]): Promise<readonly RenewAnswer[]> {
    const run = this.running();
    const arrivedAtMs = this.options.clock.nowMs();
    const renewals: Proposed[] = [];
    for (const leaseId of leaseIds) {
      const lease = run.leases.get(leaseId);
      if (lease === undefined || lease.isEnding) continue;
      run.inherited.silent.delete(leaseId);
      // Moved at once, so that no expiry begins while the quorum is asked. No client is told unless the quorum
      // confirms.
      lease.deadlineMs = Math.max(lease.deadlineMs, arrivedAtMs + lease.ttlMs);
      lease.checkpointAtMs = checkpointTimeMs(arrivedAtMs, lease.ttlMs);
      if (lease.isCheckpointed && lease.underway?.type !== 'leaseRenew')
        renewals.push(begin(lease, { type: 'leaseRenew', leaseId }));
    }
    await Promise.all([
      this.options.confirmLeadership(),
      renewals.length === 0 ? null : this.atMost(ENTRY_PATIENCE_MS, this.propose(renewals)),
    ]);
    if (this.run !== run) throw notLeading();
    return leaseIds.map((leaseId) => this.renewed(run, leaseId, arrivedAtMs));
  }

  /**
   * The remaining time of each lease, as a lower bound that stays true even if another node leads by now. Null for a
   * lease that is not counted.
   */
  remaining(leaseIds: readonly LeaseId[]): readonly (Remaining | 'ending' | null)[] {
    const run = this.running();
    const nowMs = this.options.clock.nowMs();
    return leaseIds.map((leaseId) => {
      const lease = run.leases.get(leaseId);
      if (lease === undefined) return null;
      return lease.awaitsRenewalUntilMs > nowMs ? 'ending' : promised(lease, nowMs);
    });
  }

  /** Whether the lease's time was last started again after `atMs`, which shows that its holder was still running then. */
  isRenewedSince(leaseId: LeaseId, atMs: number): boolean {
    const lease = this.run?.leases.get(leaseId);
    return lease !== undefined && lease.deadlineMs > atMs + lease.ttlMs;
  }

  /**
   * Starts counting the existing leases, in steps. A lease that is reached some turns later ends later, never earlier,
   * and its renewals are retried until then.
   */
  private *countExisting(run: Run): Steps {
    for (const { leaseId, ttlMs, remainingTtlMs, isHold } of this.options.reader.leases()) {
      if (this.run !== run) return;
      if (!run.leases.has(leaseId) && run.endedMeanwhile?.has(leaseId) !== true) {
        // No client renews a timed hold by itself, so its silence says nothing.
        if (isHold !== true) {
          run.inherited.silent.add(leaseId);
          run.inherited.count += 1;
        }
        this.count(run, {
          leaseId,
          ttlMs,
          remainingMs: remainingTtlMs ?? ttlMs,
          isCheckpointed: remainingTtlMs !== null,
          isInherited: true,
        });
      }
      yield 1;
    }
    run.endedMeanwhile = null;
    this.arm();
  }

  private running(): Run {
    if (this.run === null) throw notLeading();
    return this.run;
  }

  private renewed(run: Run, leaseId: LeaseId, arrivedAtMs: number): RenewAnswer {
    const lease = run.leases.get(leaseId);
    if (lease === undefined) return 'gone';
    const untilMs = arrivedAtMs + lease.ttlMs;
    // The last condition means that its expiry was in flight when the renewal arrived, and has failed since.
    if (lease.isEnding || lease.isCheckpointed || lease.deadlineMs < untilMs) return 'ending';
    lease.awaitsRenewalUntilMs = 0;
    lease.promisedUntilMs = Math.max(lease.promisedUntilMs, untilMs);
    return promised(lease, this.options.clock.nowMs());
  }

  private follow(run: Run, change: LeaseChange): void {
    const lease = run.leases.get(change.leaseId);
    switch (change.type) {
      case 'granted':
        this.count(run, { ...change, remainingMs: change.ttlMs, isCheckpointed: false });
        return;
      case 'retimed':
        // `countExisting` has not reached it, and may have read its old TTL.
        if (lease === undefined)
          return this.count(run, { ...change, remainingMs: change.ttlMs, isCheckpointed: false });
        retime(lease, change.ttlMs, this.options.clock.nowMs());
        if (lease.dueMs !== Infinity && nextDueMs(lease) < lease.dueMs) schedule(run, lease);
        this.ensureRenewal(lease);
        return;
      case 'ended':
        run.leases.delete(change.leaseId);
        run.endedMeanwhile?.add(change.leaseId);
        return;
      case 'checkpointed':
        if (lease !== undefined) lease.isCheckpointed = true;
        return;
      case 'renewed':
        // Another checkpoint may be in flight behind it: see `propose`.
        return;
    }
  }

  /** The node that asked for a new TTL may die before its renewal. Queries would then miss the extension for good. */
  private ensureRenewal(lease: CountedLease): void {
    if (lease.awaitsRenewalUntilMs === 0) return;
    this.options.clock.setTimer(RETRY_DELAY_MS, () => {
      if (lease.awaitsRenewalUntilMs === 0 || this.run?.leases.get(lease.leaseId) !== lease) return;
      void this.renew([lease.leaseId])
        .catch(ignoreReplicaError)
        .then(() => this.ensureRenewal(lease));
    });
  }

  private count(run: Run, terms: LeaseTerms): void {
    const lease = countedFrom(this.options.clock.nowMs(), terms);
    run.leases.set(lease.leaseId, lease);
    schedule(run, lease);
  }

  private arm(): void {
    const dueMs = this.run?.due.earliestDueMs ?? Infinity;
    if (this.timer !== null && this.timer.dueMs <= dueMs) return;
    this.timer?.handle.cancel();
    this.timer = null;
    if (dueMs === Infinity) return;
    const delayMs = Math.max(1, Math.ceil(dueMs - this.options.clock.nowMs()));
    this.timer = { dueMs, handle: this.options.clock.setTimer(delayMs, () => this.look()) };
  }

  private look(): void {
    this.timer = null;
    const run = this.run;
    if (run === null) return;
    const nowMs = this.options.clock.nowMs();
    const checkpoints: Proposed[] = [];
    // One step at a time: the timer fires again at once if more are due.
    for (let count = 0; count < WORK_PER_STEP; count += 1) {
      const lease = run.due.takeDue(nowMs);
      if (lease === null) break;
      if (run.leases.get(lease.leaseId) !== lease || lease.dueMs > nowMs) continue;
      if (lease.deadlineMs <= nowMs) {
        lease.dueMs = Infinity;
        run.overdue.push(lease);
        continue;
      }
      if (this.options.hasStandbys === true) postponeCheckpoint(lease);
      if (lease.checkpointAtMs <= nowMs) checkpoints.push(beginCheckpoint(lease, nowMs, run.term));
      schedule(run, lease);
    }
    for (let start = 0; start < checkpoints.length; start += MAX_LEASES_PER_BATCH)
      void this.propose(checkpoints.slice(start, start + MAX_LEASES_PER_BATCH));
    void this.expire(run);
    this.arm();
  }

  /**
   * Proposes checkpoints and renewals. Losing one costs little: a later expiry after another change of leader, or a
   * retry of the renewal.
   */
  private async propose(proposed: readonly Proposed[]): Promise<void> {
    let failure: unknown = null;
    try {
      await this.options.propose(proposed.map(({ command }) => command));
    } catch (error) {
      ignoreReplicaError(error);
      failure = error;
    }
    for (const { lease, command, wasCheckpointed } of proposed) {
      if (lease.underway !== command) continue;
      lease.underway = null;
      // A checkpoint with an unknown outcome may still commit, so renewals must keep going through the log.
      if (failure === null) lease.isCheckpointed = command.type === 'leaseCheckpoint';
      else lease.isCheckpointed = wasCheckpointed || isUnknown(failure);
    }
  }

  private atMost(waitMs: number, proposed: Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.options.clock.setTimer(waitMs, resolve);
      void proposed.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** Expires the overdue leases, one round at a time. A lease that falls due meanwhile is in the next round. */
  private async expire(run: Run): Promise<void> {
    if (run.isExpiring || run.overdue.length === 0) return;
    run.isExpiring = true;
    try {
      while (this.run === run && run.overdue.length > 0) {
        // After a pause of this process, the confirmation also lets renewals that wait in a socket be read first.
        await this.options.confirmLeadership();
        if (this.run === run) await this.expireBatch(run, run.overdue.splice(0, MAX_LEASES_PER_BATCH));
      }
    } catch (error) {
      ignoreReplicaError(error);
      if (this.run === run) this.options.clock.setTimer(RETRY_DELAY_MS, () => void this.expire(run));
    } finally {
      run.isExpiring = false;
    }
  }

  private async expireBatch(run: Run, overdue: readonly CountedLease[]): Promise<void> {
    const nowMs = this.options.clock.nowMs();
    const ending: CountedLease[] = [];
    const unsettled = new Set(overdue.filter(({ isEnding }) => isEnding));
    for (const lease of overdue) {
      if (run.leases.get(lease.leaseId) !== lease) continue;
      // An expiry with an unknown outcome is repeated, although a new TTL may have moved the deadline since.
      if (lease.deadlineMs > nowMs && !lease.isEnding) schedule(run, lease);
      else {
        lease.isEnding = true;
        ending.push(lease);
      }
    }
    this.arm();
    if (ending.length === 0) return;
    try {
      await this.options.propose(ending.map(({ leaseId }) => ({ type: 'leaseExpire', leaseId, lessorTerm: run.term })));
    } catch (error) {
      // If the outcome is unknown, the entry may still end the lease in this term, so no renewal may be acknowledged
      // before that is settled. A repeat that is refused does not settle it.
      for (const lease of ending) lease.isEnding = isUnknown(error) || unsettled.has(lease);
      run.overdue.push(...ending);
      throw error;
    }
    for (const lease of ending) {
      // Ended leases are gone by now; one that is not was refused by its term, and this leadership is about to end.
      lease.isEnding = false;
      if (run.leases.get(lease.leaseId) === lease) schedule(run, lease, nowMs + RETRY_DELAY_MS);
    }
    if (this.run === run) this.arm();
  }
}

function schedule(run: Run, lease: CountedLease, dueMs: number = nextDueMs(lease)): void {
  lease.dueMs = dueMs;
  run.due.add(lease, dueMs);
}

const promised = ({ ttlMs, promisedUntilMs }: CountedLease, nowMs: number): Remaining => ({
  ttlMs,
  remainingMs: Math.max(0, promisedUntilMs - nowMs),
});

const isUnknown = (error: unknown): boolean => error instanceof ReplicaError && error.code === 'OUTCOME_UNKNOWN';

const notLeading = (): ReplicaError => new ReplicaError('NO_LEADER', 'safe', 'this node is not the active lessor');

/** Leadership ended, or the log is busy: the next round or the next leader does it. Anything else is a bug. */
function ignoreReplicaError(error: unknown): void {
  if (!(error instanceof ReplicaError)) throw error;
}

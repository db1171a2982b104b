import { ReplicaError, type Clock, type Timer } from '@latchkey/replica';
import type { ApplyResult, LeaseChange, LeaseId } from '@latchkey/state-machine';
import { decodeAnswers, encodeQuestion, MAX_LEASES_PER_QUESTION, type LessorQuestion } from './lessor-handler.js';
import type { Remaining, RenewAnswer } from './lessor.js';

export type LeaseClientOptions = {
  readonly clock: Clock;
  /** @throws ReplicaError */
  readonly askLeader: (body: Uint8Array) => Promise<Uint8Array>;
  /** Whether the lease exists in this node's applied state. */
  readonly lives: (leaseId: LeaseId) => boolean;
  /** Resolves when this node has applied all that was committed before. @throws ReplicaError */
  readonly readBarrier: () => Promise<unknown>;
  /** How long this lease's renewal may gather with others while there are many. Default: until the end of the turn. */
  readonly busyGatherMs?: ((leaseId: LeaseId) => number) | undefined;
  /** Whether the cluster has so many clients that their background requests are gathered at any rate. */
  readonly isFleet?: () => boolean;
};

/** The lease's TTL in this node's state. If given, the leader is asked until it has applied the same one. */
type AppliedTtl = () => number | undefined;

type Waiting = {
  readonly leaseId: LeaseId;
  readonly resolve: (answer: RenewAnswer) => void;
  readonly reject: (error: unknown) => void;
};

/**
 * How often, and at what interval, the leader is asked again about a lease that is ending or that it does not count
 * yet.
 */
const MAX_ATTEMPTS = 50;
const RETRY_MS = 20;
/**
 * Above this many renewals in one window, they are gathered, because each request to the leader then costs more than
 * the wait.
 */
export const BUSY_RENEWALS = 20;
const BUSY_WINDOW_MS = 100;
export const MAX_GATHER_MS = 50;
const MAX_ASKED_AGAIN = 16;
const MAX_KNOWN_LEASES = 200_000;

/**
 * What this node knows of leases from the leader that counts them. The renewals of one turn of the event loop share a
 * request.
 */
export class LeaseClient {
  private gathering: Waiting[] = [];
  private readonly probes: (() => void)[] = [];
  private readonly queries: Waiting[] = [];
  private sendAtMs = Infinity;
  private sendTimer: Timer | null = null;
  private window = { endMs: 0, count: 0, wasBusy: false };
  /**
   * The earliest time at which each lease can expire, on this node's clock, from the leader's response and the time of
   * the request. It stays true whatever happens to the leader, because every leader counts at least what its
   * predecessor guaranteed.
   */
  private readonly livesUntilMs = new Map<LeaseId, number>();
  /** When a TTL last changed. What was asked before then may promise too much. */
  private retimedAtMs = -Infinity;

  constructor(private readonly options: LeaseClientOptions) {}

  /** To be called with every applied entry. */
  applied(result: ApplyResult): void {
    for (const change of result.leaseChanges) this.follow(change);
  }

  /**
   * Call when a grant that was requested at `sentAtMs` has been applied. No leader counts its TTL from an earlier time.
   */
  granted(leaseId: LeaseId, ttlMs: number, sentAtMs: number): void {
    this.learn(leaseId, sentAtMs + ttlMs);
  }

  /** Renews a lease, or resolves to null if it is gone. @throws ReplicaError if no leader was reachable */
  renew(leaseId: LeaseId, appliedTtlMs?: AppliedTtl): Promise<Remaining | null> {
    return this.settled(leaseId, () => this.gather(leaseId, false), appliedTtlMs);
  }

  /** The same for a renewal that no caller is waiting for. */
  renewInBackground(leaseId: LeaseId): Promise<Remaining | null> {
    return this.settled(leaseId, () => this.gather(leaseId, this.options.isFleet?.() === true));
  }

  /** Resolves when a background read should take its barrier, so that a fleet's reads and renewals share one round. */
  async awaitNextBatch(): Promise<void> {
    if (this.options.isFleet?.() !== true) return;
    this.sendWithin(MAX_GATHER_MS);
    await new Promise<void>((resolve) => void this.probes.push(resolve));
  }

  /** A lower bound on the lease's remaining time, without a request. Null if nothing is known. */
  knownRemainingMs(leaseId: LeaseId): number | null {
    const untilMs = this.livesUntilMs.get(leaseId);
    if (untilMs === undefined) return null;
    const remainingMs = untilMs - this.options.clock.nowMs();
    return remainingMs > 0 ? Math.floor(remainingMs) : null;
  }

  /** Asks the leader for the lease's remaining time. Null if the lease is gone. @throws ReplicaError */
  askRemaining(leaseId: LeaseId): Promise<Remaining | null> {
    return this.settled(
      leaseId,
      () => new Promise((resolve, reject) => void this.ask([{ leaseId, resolve, reject }], 'remaining')),
    );
  }

  /** The same for a timed hold. A client may ask about thousands, so the queries of one turn share a request. */
  askRemainingOfHold(leaseId: LeaseId, appliedTtlMs: AppliedTtl): Promise<Remaining | null> {
    const ask = (): Promise<RenewAnswer> =>
      new Promise((resolve, reject) => {
        if (this.queries.push({ leaseId, resolve, reject }) === 1)
          this.options.clock.defer(() => this.askInParts(this.queries.splice(0), 'remaining'));
      });
    return this.settled(leaseId, ask, appliedTtlMs);
  }

  /** For display: 0 for a lease that has ended. Of those that the leader is unsure of, only a few are asked for again. @throws ReplicaError */
  async askRemainingOfAll(all: readonly LeaseId[]): Promise<ReadonlyMap<string, number>> {
    const times = new Map<string, number>();
    for (let start = 0; start < all.length; start += MAX_LEASES_PER_QUESTION) {
      const leaseIds = all.slice(start, start + MAX_LEASES_PER_QUESTION);
      const answers = decodeAnswers(await this.options.askLeader(encodeQuestion({ type: 'remaining', leaseIds })));
      for (const [index, leaseId] of leaseIds.entries()) {
        const answer = answers[index];
        if (typeof answer === 'object') times.set(leaseId, Math.floor(answer.remainingMs));
      }
    }
    const unsure = all.filter((leaseId) => !times.has(leaseId)).slice(0, MAX_ASKED_AGAIN);
    await Promise.all(unsure.map(async (id) => times.set(id, (await this.askRemaining(id))?.remainingMs ?? 0)));
    return times;
  }

  /**
   * Asks the leader until it and this node agree on whether the lease exists. A busy leader may apply a grant after
   * this node has reported it to its client.
   */
  private async settled(
    leaseId: LeaseId,
    ask: () => Promise<RenewAnswer>,
    appliedTtlMs?: AppliedTtl,
  ): Promise<Remaining | null> {
    for (let attempt = 1; ; attempt += 1) {
      const answer = await ask();
      // A leader with a slow disk also applies a revocation later than this node, and renews the lease until then.
      if (answer !== 'ending' && !(await this.lives(leaseId))) return null;
      if (typeof answer !== 'string' && answer.ttlMs === (appliedTtlMs?.() ?? answer.ttlMs)) return answer;
      if (attempt === MAX_ATTEMPTS)
        throw new ReplicaError('NO_LEADER', 'safe', 'the lease state is not known yet; retry later');
      await new Promise<void>((resolve) => this.options.clock.setTimer(RETRY_MS, resolve));
    }
  }

  /**
   * Whether the lease exists. A "no" is checked after a read barrier, because the lease may have been granted via a
   * node that is ahead of this one.
   */
  private async lives(leaseId: LeaseId): Promise<boolean> {
    const { lives, readBarrier } = this.options;
    if (lives(leaseId)) return true;
    await readBarrier();
    return lives(leaseId);
  }

  private gather(leaseId: LeaseId, canWait: boolean): Promise<RenewAnswer> {
    return new Promise((resolve, reject) => {
      this.gathering.push({ leaseId, resolve, reject });
      this.sendWithin(this.countRenewal() || canWait ? (this.options.busyGatherMs?.(leaseId) ?? 0) : 0);
    });
  }

  private sendWithin(gatherMs: number): void {
    const { clock } = this.options;
    const sendAtMs = clock.nowMs() + gatherMs;
    if (sendAtMs >= this.sendAtMs) return;
    this.sendAtMs = sendAtMs;
    this.sendTimer?.cancel();
    if (gatherMs > 0) this.sendTimer = clock.setTimer(gatherMs, () => this.send());
    else clock.defer(() => this.send());
  }

  /** Counts a renewal, and returns whether this window or the previous one is busy. */
  private countRenewal(): boolean {
    const nowMs = this.options.clock.nowMs();
    const { endMs, count } = this.window;
    if (nowMs >= endMs) {
      const wasBusy = count > BUSY_RENEWALS && nowMs < endMs + BUSY_WINDOW_MS;
      this.window = { endMs: nowMs + BUSY_WINDOW_MS, count: 0, wasBusy };
    }
    this.window.count += 1;
    return this.window.wasBusy || this.window.count > BUSY_RENEWALS;
  }

  private send(): void {
    const gathered = this.gathering;
    this.gathering = [];
    this.sendAtMs = Infinity;
    this.askInParts(gathered, 'renew');
    const probes = this.probes.splice(0);
    // The lessor gets the request in the replica's next turn, and its round starts in the one after.
    if (probes.length > 0) this.options.clock.defer(() => probes.forEach((resolve) => resolve()));
  }

  private askInParts(gathered: readonly Waiting[], type: LessorQuestion['type']): void {
    for (let start = 0; start < gathered.length; start += MAX_LEASES_PER_QUESTION)
      void this.ask(gathered.slice(start, start + MAX_LEASES_PER_QUESTION), type);
  }

  private async ask(waiting: readonly Waiting[], type: LessorQuestion['type']): Promise<void> {
    const sentAtMs = this.options.clock.nowMs();
    try {
      const question = encodeQuestion({ type, leaseIds: waiting.map(({ leaseId }) => leaseId) });
      const answers = decodeAnswers(await this.options.askLeader(question));
      waiting.forEach(({ leaseId, resolve }, index) => {
        const answer = answers[index] ?? 'gone';
        resolve(typeof answer === 'string' ? answer : this.promised(leaseId, answer, sentAtMs));
      });
    } catch (error) {
      for (const { reject } of waiting) reject(error);
    }
  }

  /**
   * Records the leader's response. It was made between the request and now, so counting from the request never
   * overestimates.
   */
  private promised(leaseId: LeaseId, { ttlMs, remainingMs }: Remaining, sentAtMs: number): Remaining {
    const untilMs = sentAtMs + remainingMs;
    if (sentAtMs > this.retimedAtMs) this.learn(leaseId, untilMs);
    return { ttlMs, remainingMs: Math.max(0, Math.floor(untilMs - this.options.clock.nowMs())) };
  }

  private learn(leaseId: LeaseId, untilMs: number): void {
    // Responses that arrive after their lease has ended slowly accumulate here.
    if (this.livesUntilMs.size >= MAX_KNOWN_LEASES) this.livesUntilMs.clear();
    this.livesUntilMs.set(leaseId, Math.max(untilMs, this.livesUntilMs.get(leaseId) ?? 0));
  }

  private follow(change: LeaseChange): void {
    if (change.type === 'retimed') this.retimedAtMs = this.options.clock.nowMs();
    if (change.type === 'ended' || change.type === 'retimed') this.livesUntilMs.delete(change.leaseId);
  }
}

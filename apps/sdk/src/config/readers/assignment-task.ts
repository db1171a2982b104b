import type { RequestOf, RolloutAssignment } from '@latchkey/contracts';
import type { Clock } from '../../ports/clock.js';
import type { CanaryCandidate, RolloutParticipant } from './reader.js';
import { OUTAGE_PAUSE_MS, Retries, type SessionParts } from './retries.js';

const HEALTH_INTERVAL_MS = 1_000;
/** An older sign of health must not reach a new leader. */
const HEALTH_DEADLINE_MS = 2_000;

type Verdict = Pick<RequestOf<'rolloutReport'>, 'verdict' | 'reason'>;

export type TaskParts = SessionParts & {
  readonly clock: Clock;
  /** Those of these readers that are still open. */
  readonly participants: (readers: readonly number[]) => readonly RolloutParticipant[];
  readonly confirm: () => Promise<void>;
};

/** Does what one roll-out asks of this instance in one role: a check, or being a canary. */
export class AssignmentTask implements CanaryCandidate {
  readonly id: number;
  readonly namespace: string;
  readonly changes: RolloutAssignment['changes'];
  readonly #ended = new AbortController();
  readonly #retries: Retries;
  #hasFailed = false;

  constructor(
    private readonly parts: TaskParts,
    private readonly assignment: RolloutAssignment,
  ) {
    ({ id: this.id, namespace: this.namespace, changes: this.changes } = assignment);
    this.#retries = new Retries(parts, `roll-outs of ${this.namespace} get no response from this instance`);
  }

  get isActive(): boolean {
    return !this.#hasFailed && !this.#ended.signal.aborted;
  }

  start(): void {
    void (this.assignment.role === 'check' ? this.#check() : this.#bake());
  }

  /** The assignment is gone. */
  end(): void {
    this.#ended.abort();
    this.#retries.wake();
    for (const participant of this.#participants()) participant.release(this);
  }

  confirm(): Promise<void> {
    return this.parts.confirm();
  }

  fail(verdict: Verdict['verdict'], reason: string): void {
    if (!this.isActive) return;
    this.#hasFailed = true;
    for (const participant of this.#participants()) participant.drop(this);
    void this.#report({ verdict, reason });
  }

  #participants(): readonly RolloutParticipant[] {
    return this.parts.participants(this.assignment.readers);
  }

  /** With all its readers closed, the instance has no opinion. The cluster learns that from their reports. */
  #mayVouch(): boolean {
    return this.isActive && this.#participants().length > 0;
  }

  async #check(): Promise<void> {
    while (this.isActive) {
      try {
        let verdict: Verdict['verdict'] = 'unaffected';
        const reason = await this.#firstReason((participant) => participant.check(this, () => (verdict = 'accepted')));
        if (reason !== null) await this.#report({ verdict: 'rejected', reason });
        else if (this.#mayVouch()) await this.#report({ verdict });
        return;
      } catch {
        await this.parts.sleeps.sleep(OUTAGE_PAUSE_MS, this.#ended.signal);
      }
    }
  }

  async #bake(): Promise<void> {
    const { requests, sleeps, clock, lease } = this.parts;
    await Promise.all(this.#participants().map((participant) => participant.adopt(this)));
    if (this.#mayVouch()) await this.#report({ verdict: 'applied' });
    while (this.#mayVouch()) {
      const reason = await this.#firstReason((participant) => participant.health());
      if (reason !== null) return this.fail('unhealthy', reason);
      if (!this.#mayVouch()) return;
      requests
        .call({ op: 'rolloutHealth', lease: lease.id, id: this.id }, { deadlineMs: clock.nowMs() + HEALTH_DEADLINE_MS })
        .catch((error: unknown) => this.#retries.warn(error));
      await sleeps.sleep(HEALTH_INTERVAL_MS, this.#ended.signal);
    }
  }

  /** Does not wait for the slower readers once one has a reason. */
  #firstReason(ask: (participant: RolloutParticipant) => Promise<string | null>): Promise<string | null> {
    return new Promise((resolve, reject) => {
      const asked = this.#participants().map(async (participant) => {
        const reason = await ask(participant);
        if (reason !== null) resolve(reason);
      });
      Promise.all(asked).then(() => resolve(null), reject);
    });
  }

  async #report(verdict: Verdict): Promise<void> {
    const { requests, lease } = this.parts;
    const { signal } = this.#ended;
    // `applied` is not repeated after a failure.
    while (!signal.aborted && (!this.#hasFailed || verdict.reason !== undefined)) {
      try {
        await requests.call({ op: 'rolloutReport', lease: lease.id, id: this.id, ...verdict }, { session: lease.id });
        return;
      } catch (error) {
        if (!signal.aborted) await this.#retries.failed(error);
      }
    }
  }
}

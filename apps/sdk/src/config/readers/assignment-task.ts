import type { RequestOf, RolloutAssignment } from '@latchkey/contracts';
import type { Clock } from '../../ports/clock.js';
import { mergeFindings } from './merge-findings.js';
import type { CanaryCandidate, Findings, RolloutParticipant, Validation } from './reader.js';
import { OUTAGE_PAUSE_MS, Retries, type SessionParts } from './retries.js';

const HEALTH_INTERVAL_MS = 1_000;
/** The deadline of a health report, so that an outdated one does not reach a new leader. */
const HEALTH_DEADLINE_MS = 2_000;

type Verdict = Omit<RequestOf<'rolloutReport'>, 'lease' | 'id'>;
type Passed = Extract<Validation, { readonly reason: null }>;

export type TaskParts = SessionParts & {
  readonly clock: Clock;
  /** Returns the participants of the given readers that are still open. */
  readonly participants: (readers: readonly number[]) => readonly RolloutParticipant[];
  readonly confirm: () => Promise<void>;
};

/** Does what one roll-out asks of this instance in one role: a check, or being a canary. */
export class AssignmentTask implements CanaryCandidate {
  readonly id: number;
  readonly namespace: string;
  readonly #ended = new AbortController();
  readonly #retries: Retries;
  #hasFailed = false;
  #adopted: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly parts: TaskParts,
    private assignment: RolloutAssignment,
  ) {
    ({ id: this.id, namespace: this.namespace } = assignment);
    this.#retries = new Retries(parts, `roll-outs of ${this.namespace} get no response from this instance`);
  }

  get changes(): RolloutAssignment['changes'] {
    return this.assignment.changes;
  }

  get otherLayers(): RolloutAssignment['otherLayers'] {
    return this.assignment.otherLayers;
  }

  get wantsDeclared(): boolean | undefined {
    return this.assignment.wantsDeclared;
  }

  get isActive(): boolean {
    return !this.#hasFailed && !this.#ended.signal.aborted;
  }

  start(): void {
    void (this.assignment.role === 'check' ? this.#check() : this.#bake());
  }

  /** A reader that has opened since the last assignment is asked too. */
  extend(assignment: RolloutAssignment): void {
    const added = assignment.readers.filter((reader) => !this.assignment.readers.includes(reader));
    if (added.length === 0 || !this.isActive) return;
    this.assignment = assignment;
    void (assignment.role === 'check' ? this.#check() : this.#adopt(added));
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

  /**
   * Whether the instance may report a verdict. Once all its readers are closed it has none, which the cluster learns
   * from their reports.
   */
  #mayVouch(): boolean {
    return this.isActive && this.#participants().length > 0;
  }

  async #check(): Promise<void> {
    while (this.isActive) {
      try {
        const { readers, timeoutMs, wantsDeclared } = this.assignment;
        const startedAtMs = this.parts.clock.nowMs();
        const passed: Passed[] = [];
        const reason = await this.#firstReason(async (participant) => {
          const validation = await participant.check(this);
          if (validation.reason === null) passed.push(validation);
          return validation.reason;
        });
        if (reason !== null) return await this.#report({ verdict: 'rejected', reason });
        const findings = timeoutMs === undefined ? null : await this.#findings(passed, startedAtMs + timeoutMs / 2);
        const verdict = (findings ?? passed).some(({ isAffected }) => isAffected) ? 'accepted' : 'unaffected';
        if (this.#mayVouch())
          await this.#report({ verdict, ...(findings && { readers, ...mergeFindings(findings, wantsDeclared) }) });
        return;
      } catch {
        await this.parts.sleeps.sleep(OUTAGE_PAUSE_MS, this.#ended.signal);
      }
    }
  }

  /**
   * Collects the findings, or returns null if the validators miss the deadline. The instance is then listed as having
   * validated only.
   */
  async #findings(passed: readonly Passed[], deadlineMs: number): Promise<readonly Findings[] | null> {
    const { sleeps, clock } = this.parts;
    const late = new AbortController();
    const all = Promise.all(passed.map(({ findings }) => findings(late.signal))).catch(() => null);
    if (!(await sleeps.outlasts(all, Math.max(0, deadlineMs - clock.nowMs())))) return all;
    late.abort();
    return null;
  }

  async #adopt(added: readonly number[]): Promise<void> {
    const { readers, timeoutMs } = this.assignment;
    const adoptions = this.parts.participants(added).map((participant) => participant.adopt(this));
    await (this.#adopted = Promise.all([this.#adopted, ...adoptions]));
    if (this.#mayVouch()) await this.#report({ verdict: 'applied', ...(timeoutMs !== undefined && { readers }) });
  }

  async #bake(): Promise<void> {
    const { requests, sleeps, clock, lease } = this.parts;
    await this.#adopt(this.assignment.readers);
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

  /** Asks all readers, and resolves with the first reason for a rejection without waiting for the slower ones. */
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

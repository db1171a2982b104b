import { ReplicaError, type Clock, type Timer } from '@latchkey/replica';
import {
  AWAITED_STATES,
  hasAllAnswers,
  runningWithId,
  type Command,
  type LeaseId,
  type RunningRollout,
  type StateReader,
} from '@latchkey/state-machine';
import type { Lessor } from '../../leases/lessor/index.js';
import type { ReturningReaders } from '../readers/returning-readers.js';
import type { RollCall } from '../readers/roll-call.js';

/** How often deadlines are checked, and a failed proposal is repeated, while a roll-out runs. */
const TICK_MS = 100;
/** How long a phase is extended to learn whether the instances that started during the roll-out still run. */
const MAX_NEWCOMER_WAIT_MS = 120_000;
/** The time that a script has to exit after it has accepted: that until the first renewal of a default session. */
const SCRIPT_LIFETIME_MS = 3_300;

type DriverParts = {
  readonly clock: Clock;
  readonly reader: Pick<StateReader, 'rollouts'>;
  readonly lessor: Pick<Lessor, 'isRenewedSince'>;
  readonly rollCall: Pick<RollCall, 'hasRespondedSince'>;
  readonly returning: Pick<ReturningReaders, 'areExpected'>;
  /** Why a roll-out must be aborted, if it must. */
  readonly objectionTo: (id: number) => string | undefined;
  readonly propose: (command: Command) => Promise<unknown>;
};

/** One phase of one roll-out, timed from when this leader first saw it. */
type Phase = {
  readonly step: number;
  readonly sinceMs: number;
  readonly healthyAtMs: Map<LeaseId, number>;
  /** When this leader first saw that a newcomer was asked. */
  readonly askedAtMs: Map<LeaseId, number>;
  /** When this leader first saw that a newcomer had accepted. */
  readonly acceptedAtMs: Map<LeaseId, number>;
  isProposing: boolean;
  /** A bake that began under an earlier leader. */
  isInherited: boolean;
};

/** The leader's task: ends each phase of a roll-out by a log entry. A new leader starts the time of the present phase again. */
export class RolloutDriver {
  private readonly phases = new Map<number, Phase>();
  private term: number | null = null;
  private timer: Timer | null = null;

  constructor(private readonly parts: DriverParts) {}

  start(term: number): void {
    this.stop();
    this.term = term;
    for (const each of this.parts.reader.rollouts.running.values())
      this.phaseOf(each).isInherited = each.rollout.phase === 'bake';
    this.applied();
  }

  stop(): void {
    this.term = null;
    this.timer?.cancel();
    this.timer = null;
    this.phases.clear();
  }

  /** Called after every entry, so it must be cheap and checks no participant. */
  applied(): void {
    const { running } = this.parts.reader.rollouts;
    if (this.term === null || running.size === 0) return;
    for (const each of running.values()) {
      const phase = this.phaseOf(each);
      const isComplete = hasAllAnswers(each.rollout) && each.rollout.vacancies.length === 0;
      const isOver = each.rollout.phase === 'bake' ? phase.isInherited : isComplete && !this.awaitsReturn(each, phase);
      if (isOver || this.parts.objectionTo(each.rollout.id) !== undefined) this.end(each, phase, null);
    }
    this.timer ??= this.parts.clock.setTimer(TICK_MS, () => this.tick());
  }

  healthy(id: number, leaseId: LeaseId): void {
    if (runningWithId(this.parts.reader.rollouts, id)?.participants.get(leaseId)?.state === 'canary')
      this.phases.get(id)?.healthyAtMs.set(leaseId, this.parts.clock.nowMs());
  }

  /** A check stays open for the instances that are yet to report after an outage, which join it as newcomers. */
  private awaitsReturn({ rollout }: RunningRollout, { sinceMs }: Phase): boolean {
    if (rollout.phase !== 'check' || rollout.isPlan) return false;
    return (
      this.parts.clock.nowMs() < sinceMs + rollout.plan.timeoutMs && this.parts.returning.areExpected(rollout.prefix)
    );
  }

  private tick(): void {
    this.timer = null;
    const running = [...this.parts.reader.rollouts.running.values()];
    const ids = new Set(running.map(({ rollout }) => rollout.id));
    for (const id of this.phases.keys()) if (!ids.has(id)) this.phases.delete(id);
    for (const each of running) this.checkDeadlines(each, this.phaseOf(each));
    this.applied();
  }

  private checkDeadlines(running: RunningRollout, phase: Phase): void {
    const { plan, phase: name, vacancies, isPlan } = running.rollout;
    const nowMs = this.parts.clock.nowMs();
    let isBaked = name === 'bake';
    const dueAtMs = phase.sinceMs + (name === 'bake' ? plan.bakeMs : 0);
    const isPatient = !isPlan && nowMs < dueAtMs + MAX_NEWCOMER_WAIT_MS;
    for (const [leaseId, { state, joinNumber }] of running.participants) {
      // A newcomer may be a script that has exited. It either shows a sign of life, or its session expires and it leaves the roll-out.
      const mayHaveExitedBy = (atMs: number, callAtMs: number = atMs): boolean =>
        joinNumber > 0 &&
        isPatient &&
        !this.parts.lessor.isRenewedSince(leaseId, atMs) &&
        !this.parts.rollCall.hasRespondedSince(leaseId, callAtMs);
      if (state === 'accepted' && joinNumber > 0) {
        const acceptedAtMs = phase.acceptedAtMs.get(leaseId) ?? nowMs;
        phase.acceptedAtMs.set(leaseId, acceptedAtMs);
        // Once it has been given the value, an earlier exit would look like a crash.
        const callAtMs = Math.max(dueAtMs, acceptedAtMs + SCRIPT_LIFETIME_MS);
        if (name === 'bake' && mayHaveExitedBy(Math.max(dueAtMs, acceptedAtMs), callAtMs)) isBaked = false;
      }
      if (state !== 'asked') phase.askedAtMs.delete(leaseId);
      else if (joinNumber > 0 || name !== 'check') {
        const askedAtMs = phase.askedAtMs.get(leaseId) ?? nowMs;
        const deadlineMs = askedAtMs + plan.timeoutMs;
        if (nowMs >= deadlineMs && !mayHaveExitedBy(deadlineMs)) return this.end(running, phase, leaseId);
        phase.askedAtMs.set(leaseId, askedAtMs);
        isBaked = false;
        continue;
      }
      if (state !== AWAITED_STATES[name]) continue;
      const healthyAtMs = phase.healthyAtMs.get(leaseId);
      if (nowMs - (healthyAtMs ?? phase.sinceMs) >= plan.timeoutMs) return this.end(running, phase, leaseId);
      // A report from after the bake time, because a canary that has just crashed still has its session.
      isBaked &&= healthyAtMs !== undefined && healthyAtMs >= phase.sinceMs + plan.bakeMs;
    }
    if (isBaked || (vacancies.length > 0 && nowMs - phase.sinceMs >= plan.timeoutMs)) this.end(running, phase, null);
  }

  private phaseOf({ rollout: { id, step } }: RunningRollout): Phase {
    const known = this.phases.get(id);
    if (known?.step === step) return known;
    const phase = {
      step,
      sinceMs: this.parts.clock.nowMs(),
      healthyAtMs: new Map(),
      askedAtMs: new Map(),
      acceptedAtMs: new Map(),
      isProposing: false,
      isInherited: false,
    };
    this.phases.set(id, phase);
    return phase;
  }

  private end({ rollout }: RunningRollout, phase: Phase, silentLeaseId: LeaseId | null): void {
    const { term: leaderTerm } = this;
    if (phase.isProposing || leaderTerm === null) return;
    phase.isProposing = true;
    const { step, isInherited: restartsBake } = phase;
    // Not from within the apply of an entry.
    this.parts.clock.defer(() => {
      const { id, prefix } = rollout;
      const comment = this.parts.objectionTo(id);
      void this.propose(
        phase,
        comment === undefined
          ? { type: 'rolloutAdvance', id, step, leaderTerm, silentLeaseId, restartsBake }
          : { type: 'rolloutEnd', prefix, id, promotes: false, comment },
      );
    });
  }

  private async propose(phase: Phase, command: Command): Promise<void> {
    try {
      await this.parts.propose(command);
    } catch (error) {
      if (!(error instanceof ReplicaError)) throw error;
    }
    // The next tick or entry decides again, if the phase has not ended.
    phase.isProposing = false;
  }
}

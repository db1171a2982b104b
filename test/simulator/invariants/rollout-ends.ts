import type { RolloutFact } from '../fleet/rollout-ledger.js';
import type { Report } from './invariant.js';

/** A longer time without a commit may be a fault, during which the leader's clock may have stood still. */
const MAX_COUNTED_GAP_MS = 100;
/** For slow clocks, and for the leader's decision to be committed. */
const SLACK_MS = 2_000;

/**
 * Every roll-out and plan ends: a leader that commits entries ends each phase within the bake time and the timeout. The
 * liveness check then requires the end of those that are still running when the faults stop.
 */
export class RolloutEnds {
  /** By roll-out: for how long one leader has been committing during its present phase. */
  private phases = new Map<number, { readonly phase: string; readonly joinCount: number; readonly activeMs: number }>();
  private lastCommitMs = 0;

  constructor(private readonly report: Report) {}

  committed({ entries, plans, term, nowMs }: RolloutFact): void {
    const before = this.phases;
    const gapMs = Math.min(nowMs - this.lastCommitMs, MAX_COUNTED_GAP_MS);
    this.lastCommitMs = nowMs;
    this.phases = new Map();
    const ofPlans = plans.map((rollout) => ({
      rollout,
      proposal: { token: `plan ${rollout.id}`, plan: rollout.plan },
    }));
    for (const { proposal, rollout } of [...entries, ...ofPlans]) {
      const phase = `${rollout.phase} (step ${rollout.step}) in term ${term}`;
      const known = before.get(rollout.id);
      const { bakeMs = 0, timeoutMs } = proposal.plan;
      let activeMs = known?.phase === phase ? known.activeMs + gapMs : 0;
      // An instance that starts during the phase must be asked too, and has the whole timeout to answer.
      if (known?.joinCount !== rollout.joinCount) activeMs = Math.min(activeMs, bakeMs);
      this.phases.set(rollout.id, { phase, joinCount: rollout.joinCount, activeMs });
      if (activeMs > bakeMs + timeoutMs + SLACK_MS)
        this.report(`${proposal.token} has been in its ${phase} for ${Math.round(activeMs)} ms`);
    }
  }
}

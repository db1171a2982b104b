import type { LeaseId } from '@latchkey/state-machine';
import { isDoomed, ZONES, type Proposal } from '../fleet/proposal.js';
import type { LedgerEntry, RolloutFact, RolloutLedger } from '../fleet/rollout-ledger.js';
import type { Report } from './invariant.js';

/** One `LiveConfig` of one instance. */
export type CandidateUser = {
  readonly name: string;
  readonly zone: string;
  /** Null until it has its first value. */
  readonly live: object | null;
  readonly owns: (leaseId: LeaseId) => boolean;
};

/**
 * No instance outside the current stages uses a candidate. A stage has no more canaries than the plan allows, follows a
 * whole bake, and the fleet never gets a value that every canary fails on.
 */
export class CandidateExposure {
  /** By roll-out: when its present stage began to bake. */
  private readonly bakes = new Map<number, { readonly stage: number; readonly sinceMs: number }>();

  /** @param clockRateMax of the fastest node */
  constructor(
    private readonly report: Report,
    private readonly ledger: RolloutLedger,
    private readonly clockRateMax: number,
  ) {}

  /** An instance has been given the candidate to apply, or shows it as its value. */
  used({ name, zone, live, owns }: CandidateUser, { token, plan }: Proposal): void {
    const entry = this.ledger.withToken(token);
    const stage = [...(entry?.canaries ?? [])].find(([leaseId]) => owns(leaseId))?.[1];
    if (entry === undefined || stage === undefined) return this.report(`${name} uses ${token}, and is no canary of it`);
    if (live === null) this.report(`${name} starts with ${token}, and not with the stored settings`);
    if (stage === 1 && (plan.labels?.['zone'] ?? zone) !== zone)
      this.report(`${name} uses ${token} in the first stage, without its labels`);
  }

  committed({ entries, nowMs }: RolloutFact): void {
    for (const entry of entries) {
      const { proposal, rollout } = entry;
      if (rollout.canaryCount > allowedCanaries(entry))
        this.report(`${proposal.token} has ${rollout.canaryCount} canaries in stage ${rollout.stage}`);
      if (rollout.phase === 'promoted' && isDoomed(proposal))
        this.report(`${proposal.token} was promoted, although every instance would ${proposal.poison}`);
      if (rollout.phase === 'promoted' && proposal.isDisowned)
        this.report(`${proposal.token} was promoted after its author had lost its grants`);
      this.checkBake(entry, nowMs);
    }
  }

  private checkBake({ proposal, rollout, extraStageCount }: LedgerEntry, nowMs: number): void {
    const { id, phase } = rollout;
    const stage = rollout.stage + extraStageCount;
    const bake = this.bakes.get(id);
    const isPastBake = phase === 'promoted' ? !proposal.isForced : stage > (bake?.stage ?? stage);
    if (bake !== undefined && isPastBake && (nowMs - bake.sinceMs) * this.clockRateMax < (proposal.plan.bakeMs ?? 0))
      this.report(`${proposal.token} left stage ${bake.stage} after a bake of ${nowMs - bake.sinceMs} ms`);
    if (phase === 'bake' && bake?.stage !== stage) this.bakes.set(id, { stage, sinceMs: nowMs });
  }
}

function allowedCanaries({ proposal, rollout, maxInstanceCount, extraStageCount }: LedgerEntry): number {
  const isPastPlan = extraStageCount > 0 && rollout.stage === proposal.plan.stages.length;
  const sizes = proposal.plan.stages
    .slice(0, rollout.stage)
    .map((size) => (typeof size === 'number' ? size : Math.ceil((Number.parseInt(size, 10) * maxInstanceCount) / 100)));
  // Each zone is one identity.
  return Math.max(0, ...sizes) + (isPastPlan ? ZONES.length : 0);
}

import type { InstanceVerdict } from '@latchkey/contracts';
import type { ApplyResult, Rollout } from '@latchkey/state-machine';
import { isSeenByAll, PLAN_TOKEN, type Proposal } from '../fleet/proposal.js';
import type { RolloutFact } from '../fleet/rollout-ledger.js';
import type { Report } from './invariant.js';

const progressOf = ({ id, step, instanceCount, acceptedCount, appliedCount }: Rollout): string =>
  [id, step, instanceCount, acceptedCount, appliedCount].join();

/**
 * A plan changes no setting and no roll-out, and passes on what the instances say. `AtomicPromotion` and
 * `CandidateExposure` notice if its values are stored or used, and `RolloutEnds` if it does not end.
 */
export class HarmlessPlans {
  private lastPlanId = 0;
  private before: ReadonlySet<string> = new Set();

  constructor(private readonly report: Report) {}

  committed({ entries, plans }: RolloutFact, { revisions, outcomes }: ApplyResult): void {
    // Other commands in the same entry may change anything.
    const started = outcomes.length === 1 ? plans.find(({ id }) => id > this.lastPlanId) : undefined;
    this.lastPlanId = Math.max(this.lastPlanId, ...plans.map(({ id }) => id));
    if (started !== undefined && revisions.length > 0) this.report(`the start of plan ${started.id} makes a revision`);
    for (const { proposal, rollout } of entries) {
      if (started !== undefined && !this.before.has(progressOf(rollout)))
        this.report(`the start of plan ${started.id} changes ${proposal.token}`);
      if (rollout.abort?.detail.includes(PLAN_TOKEN) === true)
        this.report(`${proposal.token} was aborted for the value of a plan: ${rollout.abort.detail}`);
    }
    this.before = new Set(entries.map(({ rollout }) => progressOf(rollout)));
  }

  answered(proposal: Proposal, instances: readonly InstanceVerdict[]): void {
    const accepting = instances.find(({ verdict }) => verdict === 'accepted');
    if (accepting !== undefined && proposal.poison === 'reject' && isSeenByAll(proposal))
      this.report(`${proposal.token} lists ${accepting.name} as accepting a value that it rejects`);
  }
}

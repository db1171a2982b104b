// A canary proves something only if the candidate changes its values, and only for its own service. Ties go by lease id, which is
// random and the same on every node.
import type { ReplicatedState } from '../apply/apply-context.js';
import type { LeaseId } from '../ids.js';
import { isCanary, type Participant, type RolloutPlan, type RolloutStage } from './rollout.js';
import type { RunningRollout } from './rollouts.js';

export type Entry = readonly [LeaseId, Participant];

export function hasLabels({ instances }: ReplicatedState, leaseId: LeaseId, { labels }: RolloutPlan): boolean {
  const own = instances.get(leaseId)?.labels ?? [];
  return labels.every(([name, value]) => own.some((label) => label[0] === name && label[1] === value));
}

const isEligible = (state: ReplicatedState, { rollout }: RunningRollout, leaseId: LeaseId): boolean =>
  rollout.stage !== 1 || hasLabels(state, leaseId, rollout.plan);

const nameOf = ({ instances }: ReplicatedState, leaseId: LeaseId): string => instances.get(leaseId)?.name ?? '';

/** The participants that the present stage adds: affected ones first, and in turns from the instances of each name. */
export function canariesOfStage(
  state: ReplicatedState,
  running: RunningRollout,
  stage: RolloutStage,
): readonly Entry[] {
  const eligible = [...running.participants].filter(([leaseId]) => isEligible(state, running, leaseId));
  const size = stage.isPercentage ? Math.ceil((stage.size * eligible.length) / 100) : stage.size;
  const turns = new Map<string, number>();
  const takeTurn = ([leaseId, { isAffected }]: Entry): number => {
    if (!isAffected) return eligible.length + 1;
    const name = nameOf(state, leaseId);
    const turn = (turns.get(name) ?? 0) + 1;
    turns.set(name, turn);
    return turn;
  };
  for (const entry of eligible) if (isCanary(entry[1])) takeTurn(entry);
  return eligible
    .filter(([, participant]) => !isCanary(participant))
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map((entry) => ({ entry, turn: takeTurn(entry) }))
    .sort((left, right) => left.turn - right.turn)
    .slice(0, Math.max(0, size - running.rollout.canaryCount))
    .map(({ entry }) => entry);
}

/** At most one: an affected one, and of the same name, if possible. Without a sort, because thousands of canaries may close at once. */
export function replacementOf(state: ReplicatedState, running: RunningRollout, closed: LeaseId): readonly Entry[] {
  const name = nameOf(state, closed);
  let best: Entry | null = null;
  let bestRank = Infinity;
  for (const entry of running.participants) {
    const [leaseId, participant] = entry;
    const isBehindBest = best !== null && best[0] < leaseId;
    if (isCanary(participant) || (isBehindBest && bestRank === 0)) continue;
    const rank = participant.isAffected ? Number(nameOf(state, leaseId) !== name) : 2;
    if (rank > bestRank || (rank === bestRank && isBehindBest) || !isEligible(state, running, leaseId)) continue;
    best = entry;
    bestRank = rank;
  }
  return best === null ? [] : [best];
}

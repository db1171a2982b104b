// Chooses the canaries: the instances that run a roll-out's candidate values first. A canary is useful only if the
// candidate changes its values, and it tests only its own service. Ties are broken by lease id, which is random but
// equal on every node.
import type { ApplyContext, ReplicatedState } from '../apply/apply-context.js';
import { SINCE } from '../migrations/rules.js';
import type { LeaseId } from '../ids.js';
import { isCanary, type Participant, type RolloutPlan, type RolloutStage } from './rollout.js';
import type { RunningRollout } from './rollouts.js';

export type Entry = readonly [LeaseId, Participant];

export function hasLabels({ instances }: ReplicatedState, leaseId: LeaseId, { labels }: RolloutPlan): boolean {
  const own = instances.get(leaseId)?.labels ?? [];
  return labels.every(([name, value]) => own.some((label) => label[0] === name && label[1] === value));
}

export const isEligible = (state: ReplicatedState, { rollout }: RunningRollout, leaseId: LeaseId): boolean =>
  rollout.stage !== 1 || hasLabels(state, leaseId, rollout.plan);

const nameOf = ({ instances }: ReplicatedState, leaseId: LeaseId): string => instances.get(leaseId)?.name ?? '';

/** Empty without authentication. */
export const identityOf = ({ auth }: ReplicatedState, leaseId: LeaseId): string => auth.leaseOwner(leaseId) ?? '';

/**
 * Whether the instance has finished starting. One that is still starting reports no accepted revision. Its hooks cannot
 * run yet, so it would fail as a canary.
 */
export const isReady = ({ state, behaviour }: ApplyContext, [leaseId, participant]: Entry): boolean =>
  behaviour < SINCE.readyCanaries ||
  (participant.state !== 'asked' &&
    participant.readerIds.every((id) => state.readers.get(leaseId, id)?.revision !== 0));

/** Prefers the instances that joined last, because a deploy stops them last. */
const newestFirst = ([leaseId, one]: Entry, [otherId, other]: Entry): number =>
  other.joinNumber - one.joinNumber || (leaseId < otherId ? -1 : 1);

/** Chooses the canaries that the current stage adds: affected participants first, round-robin over instance names. */
export function canariesOfStage(context: ApplyContext, running: RunningRollout, stage: RolloutStage): readonly Entry[] {
  const { state } = context;
  const labelled = [...running.participants].filter(([leaseId]) => isEligible(state, running, leaseId));
  const ready = labelled.filter((entry) => isCanary(entry[1]) || isReady(context, entry));
  const eligible = ready.length > 0 ? ready : labelled;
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
    .sort(newestFirst)
    .map((entry) => ({ entry, turn: takeTurn(entry) }))
    .sort((left, right) => left.turn - right.turn)
    .slice(0, Math.max(0, size - running.rollout.canaryCount))
    .map(({ entry }) => entry);
}

/**
 * Chooses a replacement for a canary that shut down, preferring an affected instance with the same name. Scans instead
 * of sorting, because thousands of canaries may shut down at once.
 * @param isWanted an additional filter
 */
export function replacementOf(
  state: ReplicatedState,
  running: RunningRollout,
  closed: LeaseId,
  isWanted: (entry: Entry) => boolean = () => true,
): Entry | null {
  const name = nameOf(state, closed);
  let best: Entry | null = null;
  let bestRank = Infinity;
  for (const entry of running.participants) {
    const [leaseId, participant] = entry;
    if (isCanary(participant)) continue;
    const isBehindBest = best !== null && newestFirst(best, entry) < 0;
    if (isBehindBest && bestRank === 0) continue;
    const rank = participant.isAffected ? Number(nameOf(state, leaseId) !== name) : 2;
    if (rank > bestRank || (rank === bestRank && isBehindBest)) continue;
    if (!isEligible(state, running, leaseId) || !isWanted(entry)) continue;
    best = entry;
    bestRank = rank;
  }
  return best;
}

/**
 * Chooses one affected instance of each identity that has no affected canary yet, because one identity's verdict is not
 * trusted for another.
 */
export function untriedIdentities(context: ApplyContext, { participants }: RunningRollout): readonly Entry[] {
  const rankOf = (entry: Entry): number => (isCanary(entry[1]) ? 0 : isReady(context, entry) ? 1 : 2);
  const best = new Map<string, Entry>();
  for (const entry of participants) {
    if (!entry[1].isAffected) continue;
    const identity = identityOf(context.state, entry[0]);
    const known = best.get(identity);
    if (known === undefined || (rankOf(entry) - rankOf(known) || newestFirst(entry, known)) < 0)
      best.set(identity, entry);
  }
  return [...best.values()].filter(([, participant]) => !isCanary(participant)).sort(newestFirst);
}

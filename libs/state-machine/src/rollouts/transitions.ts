import type { ApplyContext, ReplicatedState } from '../apply/apply-context.js';
import type { Steps } from '../apply/steps.js';
import { audit, listed, SETTING_KEY } from '../auth/audit-trail.js';
import { CLUSTER_IDENTITY } from '../auth/command-types.js';
import { isHeld, writeSettings } from '../config/config-change.js';
import { withdrawCandidateSchemas } from '../config/schema-guard.js';
import type { LeaseId } from '../ids.js';
import { isCanary, type Participant, type Rollout, type RolloutAbort, type RolloutPlan } from './rollout.js';
import type { RunningRollout } from './rollouts.js';

/**
 * A value can make instances shut down cleanly. It must then neither take the fleet one by one, nor be promoted by the survivors. So a stage
 * fails once as many of its canaries have closed as are left, but not for fewer than these.
 */
const MIN_SUSPECT_CLOSES = 2;

/** The roll-out's own decisions are audited as the cluster's, whichever request caused them. */
export const asCluster = (context: ApplyContext): ApplyContext => ({
  ...context,
  actor: null,
  credential: CLUSTER_IDENTITY,
});

export function auditRollout(context: ApplyContext, { prefix }: Rollout, action: string, detail: string): void {
  if (context.state.auth.isEnabled)
    audit(context, 'data', { action, target: SETTING_KEY.exec(prefix)?.[1] ?? '', detail });
}

export const listedWrites = ({ candidate }: RunningRollout): string =>
  listed(Array.from(candidate, ([name, value]) => `${value === null ? 'delete' : 'set'} ${name}`));

export function hasLabels({ instances }: ReplicatedState, leaseId: LeaseId, { labels }: RolloutPlan): boolean {
  const own = instances.get(leaseId)?.labels ?? [];
  return labels.every(([name, value]) => own.some((label) => label[0] === name && label[1] === value));
}

/** Ends a check, stage or bake that has succeeded. */
export function* advance(context: ApplyContext, running: RunningRollout): Steps<undefined> {
  const { phase, stage, plan } = running.rollout;
  if (phase === 'stage') return enter(context, running, { phase: 'bake' });
  const next = plan.stages[stage];
  if (next === undefined) return yield* promote(asCluster(context), running);
  enter(context, running, { phase: 'stage', stage: stage + 1, closedCount: 0 });
  const eligible = eligibleOf(context.state, running);
  const size = next.isPercentage ? Math.ceil((next.size * eligible.length) / 100) : next.size;
  addCanaries(context, running, eligible, size - running.rollout.canaryCount);
  if (running.rollout.canaryCount === 0) abort(asCluster(context), running, { cause: 'instancesLeft' });
  return undefined;
}

/** Writes the candidate and ends the roll-out, under one revision. A change of its keys or schemas would have aborted it already. */
export function* promote(context: ApplyContext, running: RunningRollout): Steps<undefined> {
  const { state } = context;
  const { id, prefix, author, comment, lock } = running.rollout;
  if (lock !== null && !isHeld(state, lock))
    return abort(asCluster(context), running, { cause: 'lockLost', detail: lock.name });
  const writes = Array.from(running.candidate, ([name, value]) => ({ name, value }));
  // These values were never checked against a schema that is only announced.
  withdrawCandidateSchemas(
    state,
    writes.flatMap(({ name, value }) => (value === null ? [] : prefix + name)),
  );
  // Without an actor, so that the history names who started the roll-out.
  yield* writeSettings({ ...context, actor: null }, { prefix, writes, author, comment });
  state.rollouts.end(running, { ...phaseChange(context, running, 'promoted'), revision: state.keySpace.revision });
  auditRollout(context, running.rollout, 'rollout.promote', `${id}`);
  // An operator's command is audited by what it wrote in any case.
  if (context.actor === null) auditRollout(context, running.rollout, 'config.change', listedWrites(running));
  return undefined;
}

export function abort(
  context: ApplyContext,
  running: RunningRollout,
  {
    cause,
    detail = '',
    leaseId,
  }: Pick<RolloutAbort, 'cause'> & { readonly detail?: string; readonly leaseId?: LeaseId },
): undefined {
  const { instances, rollouts, hash } = context.state;
  const { name = '', host = '', pid = 0 } = (leaseId && instances.get(leaseId)) ?? {};
  const instance = leaseId === undefined ? null : { leaseId, name, host, pid };
  rollouts.end(running, { ...phaseChange(context, running, 'aborted'), abort: { cause, detail, instance } });
  hash.mixText(cause);
  auditRollout(context, running.rollout, 'rollout.abort', `${running.rollout.id}: ${cause}`);
}

/** An instance has closed its session or its last reader, or has lost its session. */
export function leave(context: ApplyContext, running: RunningRollout, leaseId: LeaseId, isClean: boolean): void {
  const participant = running.participants.get(leaseId);
  if (participant === undefined) return;
  // The candidate may be what killed it.
  if (!isClean && participant.state !== 'accepted')
    return abort(asCluster(context), running, { cause: 'sessionExpired', leaseId });
  context.state.rollouts.setParticipants(running, [[leaseId, null]]);
  if (isCanary(participant)) replaceCanary(context, running, leaseId);
  else if (running.rollout.instanceCount === 0) abort(asCluster(context), running, { cause: 'instancesLeft' });
}

function replaceCanary(context: ApplyContext, running: RunningRollout, leaseId: LeaseId): void {
  const { state } = context;
  const { canaryCount } = running.rollout;
  const closedCount = running.rollout.closedCount + 1;
  const isSuspect = closedCount >= Math.max(MIN_SUSPECT_CLOSES, canaryCount);
  const next = isSuspect ? [] : nextInLine(state, running);
  if (isSuspect || canaryCount + next.length === 0)
    return abort(asCluster(context), running, { cause: 'instancesLeft', detail: `${closedCount}`, leaseId });
  state.rollouts.update(running, { closedCount });
  if (next.length === 0) return;
  addCanaries(context, running, next, 1);
  // The new canary gets a whole bake.
  enter(context, running, { phase: 'stage' });
}

type Entry = readonly [LeaseId, Participant];

/** The participants from which the present stage takes its canaries. */
function eligibleOf(state: ReplicatedState, { rollout, participants }: RunningRollout): readonly Entry[] {
  const all = [...participants];
  return rollout.stage === 1 ? all.filter(([leaseId]) => hasLabels(state, leaseId, rollout.plan)) : all;
}

/** The one that `addCanaries` would take first, if any. Without a sort, because thousands of canaries may close at once. */
function nextInLine(state: ReplicatedState, { rollout, participants }: RunningRollout): readonly Entry[] {
  let next: Entry | null = null;
  participants.forEach((participant, leaseId) => {
    if (isCanary(participant) || (next !== null && next[0] < leaseId)) return;
    if (rollout.stage !== 1 || hasLabels(state, leaseId, rollout.plan)) next = [leaseId, participant];
  });
  return next === null ? [] : [next];
}

/** By lease id, which is random and the same on every node. */
function addCanaries(
  { state }: ApplyContext,
  running: RunningRollout,
  eligible: readonly Entry[],
  count: number,
): void {
  const chosen = eligible
    .filter(([, participant]) => !isCanary(participant))
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .slice(0, Math.max(0, count));
  for (const [leaseId] of chosen) state.hash.mixText(leaseId);
  state.rollouts.setParticipants(
    running,
    chosen.map(([leaseId, participant]) => [leaseId, { ...participant, state: 'applying' }]),
  );
}

function enter(
  context: ApplyContext,
  running: RunningRollout,
  change: Partial<Rollout> & Pick<Rollout, 'phase'>,
): undefined {
  context.state.rollouts.update(running, { ...change, ...phaseChange(context, running, change.phase) });
}

function phaseChange(context: ApplyContext, { rollout }: RunningRollout, phase: Rollout['phase']): Partial<Rollout> {
  context.state.hash.mixNumber(rollout.id);
  context.state.hash.mixText(phase);
  return { phase, phaseSinceMs: Math.floor(context.proposedAtMs), step: rollout.step + 1 };
}

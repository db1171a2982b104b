import type { ApplyContext } from '../apply/apply-context.js';
import type { Steps } from '../apply/steps.js';
import { audit, listed, SETTING_KEY } from '../auth/audit-trail.js';
import { CLUSTER_IDENTITY } from '../auth/command-types.js';
import { isHeld, writeSettings } from '../config/config-change.js';
import { withdrawCandidateSchemas } from '../config/schema-guard.js';
import type { LeaseId } from '../ids.js';
import { canariesOfStage, replacementOf, type Entry } from './canary-choice.js';
import { isCanary, type Rollout, type RolloutAbort } from './rollout.js';
import type { RunningRollout } from './rollouts.js';

/**
 * A value can make instances shut down cleanly. It must then neither take the fleet one by one, nor be promoted by the survivors. So a stage
 * fails once as many of its canaries have closed as are left, but not for fewer than these.
 */
const MIN_SUSPECT_CLOSES = 2;
const PARTICIPANTS_AT_ONCE = 1_024;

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

/** Changes many participants, with pauses. */
export function* inParts(
  { pace }: ApplyContext,
  entries: readonly Entry[],
  change: (some: readonly Entry[]) => void,
): Steps<undefined> {
  for (let first = 0; first < entries.length; first += PARTICIPANTS_AT_ONCE) {
    const some = entries.slice(first, first + PARTICIPANTS_AT_ONCE);
    if (pace.isDue(first === 0 ? entries.length : some.length)) yield;
    change(some);
  }
  return undefined;
}

/** Ends a check, stage or bake that has succeeded. */
export function* advance(context: ApplyContext, running: RunningRollout): Steps<undefined> {
  const { phase, stage, plan } = running.rollout;
  if (phase === 'stage') return enter(context, running, { phase: 'bake' });
  const next = plan.stages[stage];
  if (next === undefined) return yield* promote(asCluster(context), running);
  enter(context, running, { phase: 'stage', stage: stage + 1, closedCount: 0 });
  const canaries = canariesOfStage(context.state, running, next);
  yield* inParts(context, canaries, (some) => addCanaries(context, running, some));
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
  const next = isSuspect ? [] : replacementOf(state, running, leaseId);
  if (isSuspect || canaryCount + next.length === 0)
    return abort(asCluster(context), running, { cause: 'instancesLeft', detail: `${closedCount}`, leaseId });
  state.rollouts.update(running, { closedCount });
  if (next.length === 0) return;
  addCanaries(context, running, next);
  // The new canary gets a whole bake.
  enter(context, running, { phase: 'stage' });
}

function addCanaries({ state }: ApplyContext, running: RunningRollout, chosen: readonly Entry[]): void {
  for (const [leaseId] of chosen) state.hash.mixText(leaseId);
  state.rollouts.setParticipants(
    running,
    chosen.map(([leaseId, participant]) => [leaseId, { ...participant, state: 'applying' }]),
  );
}

export function enter(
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

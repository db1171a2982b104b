import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext } from '../apply/apply-context.js';
import { audit, formatDetailList, SETTING_KEY } from '../auth/audit-trail.js';
import { CLUSTER_IDENTITY } from '../auth/command-types.js';
import { SINCE } from '../migrations/rules.js';
import { isHeld, writeSettings } from '../config/config-change.js';
import { withdrawCandidateSchemas } from '../config/schema-guard.js';
import type { LeaseId } from '../ids.js';
import { canariesOfStage, untriedIdentities, type Entry } from './canary-choice.js';
import { fleetFindings, hasFindings } from './fleet-findings.js';
import { overriddenKey } from './overridden-key.js';
import type { Rollout, RolloutAbort } from './rollout.js';
import type { RunningRollout } from './rollouts.js';
import { claimWrites } from '../sync/claim-writes.js';

const PARTICIPANTS_AT_ONCE = 1_024;

/** The roll-out's own decisions are audited as the cluster's, whichever request caused them. */
export const asCluster = (context: ApplyContext): ApplyContext => ({
  ...context,
  actor: null,
  credential: CLUSTER_IDENTITY,
});

export function auditRollout(
  context: ApplyContext,
  { prefix }: Pick<Rollout, 'prefix'>,
  action: string,
  detail: string,
): void {
  if (context.state.auth.isEnabled)
    audit(context, 'data', { action, target: SETTING_KEY.exec(prefix)?.[1] ?? '', detail });
}

export const formatWrites = ({ candidate }: Pick<RunningRollout, 'candidate'>): string =>
  formatDetailList(Array.from(candidate, ([name, value]) => `${value === null ? 'delete' : 'set'} ${name}`));

/** Changes many participants, with pauses. */
export function* inBatches(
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

/** Ends a check, stage or bake that has succeeded, or a plan. */
export function* advance(context: ApplyContext, running: RunningRollout): Steps<undefined> {
  const { phase, stage, plan, isPlan, isStrict } = running.rollout;
  if (phase === 'stage') return enterPhase(context, running, { phase: 'bake' });
  const next = plan.stages[stage];
  // Findings are computed again before the promotion, because a deploy may have changed the validators.
  if (context.behaviour >= SINCE.findings && (phase === 'check' || next === undefined)) {
    const findings = yield* fleetFindings(context, running);
    context.state.rollouts.update(running, { findings });
    if (isPlan) return endPlan(context, running);
    if (isStrict && hasFindings(findings)) return abort(asCluster(context), running, { cause: 'warning' });
    const detail = isStrict ? yield* overriddenKey(context, running) : undefined;
    if (detail !== undefined) return abort(asCluster(context), running, { cause: 'overwritten', detail });
  }
  const isLastStage = next === undefined && stage > 0;
  const untried =
    isLastStage && context.behaviour >= SINCE.canaryPerIdentity ? untriedIdentities(context, running) : [];
  if (next === undefined && untried.length === 0) return yield* promote(asCluster(context), running);
  // If there is no next stage, repeat the last one for the identities that have had no canary.
  const fresh = next && { stage: stage + 1, closedCount: 0, renewedCount: 0, relapseCount: 0 };
  enterPhase(context, running, { phase: 'stage', ...fresh });
  const canaries = next === undefined ? untried : canariesOfStage(context, running, next);
  yield* inBatches(context, canaries, (some) => addCanaries(context, running, some));
  if (running.rollout.canaryCount === 0) abort(asCluster(context), running, { cause: 'instancesLeft' });
  return undefined;
}

function endPlan(context: ApplyContext, running: RunningRollout): undefined {
  context.state.rollouts.end(running, phaseChange(context, running, 'aborted'));
}

/**
 * Writes the candidate and ends the roll-out, under one revision. A change of its keys or schemas would have aborted it
 * already.
 */
export function* promote(context: ApplyContext, running: RunningRollout): Steps<undefined> {
  const { state } = context;
  const { id, prefix, author, comment, lock, sync } = running.rollout;
  if (lock !== null && !isHeld(state, lock))
    return abort(asCluster(context), running, { cause: 'lockLost', detail: lock.name });
  const writes = Array.from(running.candidate, ([name, value], at) => ({ name, value, stamp: sync?.stamps[at] }));
  // These values were never checked against a schema that is only announced.
  withdrawCandidateSchemas(
    state,
    writes.flatMap(({ name, value }) => (value === null ? [] : prefix + name)),
  );
  if (sync !== null) yield* claimWrites(context, prefix, { ...sync, author }, writes);
  // Without an actor, so that the history names who started the roll-out.
  yield* writeSettings({ ...context, actor: null }, { prefix, writes, author, comment });
  state.rollouts.end(running, { ...phaseChange(context, running, 'promoted'), revision: state.keySpace.revision });
  auditRollout(context, running.rollout, 'rollout.promote', `${id}`);
  // With an actor, `executeAudited` already records the written keys.
  if (context.actor === null) auditRollout(context, running.rollout, 'config.change', formatWrites(running));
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
  // When a vacancy causes the abort, the canary's session has already ended.
  const lastKnown = (id: LeaseId) =>
    context.behaviour >= SINCE.endedInstanceNames ? instances.reader.lastKnown(id) : null;
  const { name = '', host = '', pid = 0 } = (leaseId && (instances.get(leaseId) ?? lastKnown(leaseId))) ?? {};
  const instance = leaseId === undefined ? null : { leaseId, name, host, pid };
  rollouts.end(running, { ...phaseChange(context, running, 'aborted'), abort: { cause, detail, instance } });
  hash.mixText(cause);
  auditRollout(context, running.rollout, 'rollout.abort', `${running.rollout.id}: ${cause}`);
}

export function addCanaries({ state }: ApplyContext, running: RunningRollout, chosen: readonly Entry[]): void {
  for (const [leaseId] of chosen) state.hash.mixText(leaseId);
  state.rollouts.setParticipants(
    running,
    chosen.map(([leaseId, participant]) => [leaseId, { ...participant, state: 'applying' }]),
  );
}

export function enterPhase(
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

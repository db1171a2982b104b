import type { ApplyContext, ReplicatedState } from '../apply/apply-context.js';
import type { Steps } from '../apply/steps.js';
import { isOverQuota } from '../cluster/quota.js';
import type { CommandOf } from '../commands.js';
import { refuseChange } from '../config/config-change.js';
import { revision, type LeaseId } from '../ids.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { hasLabels } from './canary-choice.js';
import type { RolloutStartCommand } from './command-types.js';
import { ChangedNames } from './reader-view.js';
import { MAX_READERS, MAX_READERS_PER_SESSION } from './readers.js';
import { AWAITED_STATES, hasAllAnswers, isCanary, type Participant, type Rollout } from './rollout.js';
import { MAX_ROLLOUT_PARTS, MAX_RUNNING_ROLLOUTS } from './rollouts.js';
import {
  abort,
  advance,
  asCluster,
  auditRollout,
  enter,
  inParts,
  leave,
  listedWrites,
  promote,
} from './transitions.js';

const KEPT_KEYS = 20;
const NAMESPACE_PREFIX = /^config\/[^/]+\/$/;

const done = ({ keySpace }: ReplicatedState, id: number): Outcome => ({
  type: 'rolloutChanged',
  revision: keySpace.revision,
  id,
});

export function* executeStart(context: ApplyContext, command: RolloutStartCommand): Steps<Outcome> {
  const { state } = context;
  const { rollouts, hash } = state;
  // A planned change names its keys relative to a folder.
  const prefix = command.prefix.slice(0, command.prefix.indexOf('/', 'config/'.length) + 1);
  if (!NAMESPACE_PREFIX.test(prefix)) return refusal('MALFORMED');
  const refused = refuseChange(state, command);
  if (refused !== null) return refused;
  if (command.writes.length === 0) return done(state, 0);
  const other = rollouts.running.get(prefix);
  if (other !== undefined) return refusal('ROLLOUT_RUNNING', revision(other.rollout.id));
  const folder = command.prefix.slice(prefix.length);
  // Copies: a value may be a view that keeps a whole log entry in memory.
  const candidate = new Map(command.writes.map(({ name, value }) => [folder + name, value && new Uint8Array(value)]));
  const participants = yield* participantsOf(context, prefix, new ChangedNames(candidate.keys()));
  if (participants.length === 0) return refusal('NO_INSTANCES');
  if (!participants.some(([leaseId]) => hasLabels(state, leaseId, command.plan)))
    return refusal('NO_LABELLED_INSTANCES');
  const partCount = rollouts.partCount + candidate.size + participants.length;
  if (rollouts.running.size >= MAX_RUNNING_ROLLOUTS || partCount > MAX_ROLLOUT_PARTS) return refusal('ROLLOUTS_FULL');
  if (context.pace.isDue(candidate.size + participants.length)) yield;
  const running = rollouts.start(recordOf(context, { ...command, prefix }, [...candidate.keys()]), candidate);
  yield* inParts(context, participants, (some) => rollouts.setParticipants(running, some));
  const { id } = running.rollout;
  for (const number of [id, candidate.size, participants.length]) hash.mixNumber(number);
  auditRollout(context, running.rollout, 'rollout.start', `${id}: ${listedWrites(running)}`);
  return done(state, id);
}

function* participantsOf(
  { state, pace }: ApplyContext,
  prefix: string,
  changed: ChangedNames,
): Steps<readonly (readonly [LeaseId, Participant])[]> {
  const touched = new Map<LeaseId, number[]>();
  for (const reader of state.readers.inNamespace(prefix)) {
    if (pace.isDue()) yield;
    if (!changed.touches(reader)) continue;
    const readerIds = touched.get(reader.leaseId) ?? [];
    readerIds.push(reader.readerId);
    touched.set(reader.leaseId, readerIds);
  }
  // Sorted, because a node that has restored a checkpoint meets the readers in another order.
  return Array.from(touched, ([leaseId, ids]) => [
    leaseId,
    { state: 'asked', isAffected: true, readerIds: ids.sort((a, b) => a - b) },
  ]);
}

function recordOf(
  { state, actor, proposedAtMs }: ApplyContext,
  { prefix, plan, lock, author, comment }: RolloutStartCommand,
  keys: readonly string[],
): Rollout {
  const nowMs = Math.floor(proposedAtMs);
  return {
    id: state.rollouts.nextId,
    prefix,
    plan,
    lock,
    author: actor?.identity ?? author,
    comment,
    keys: keys.slice(0, KEPT_KEYS),
    keyCount: keys.length,
    startRevision: state.keySpace.revision,
    startedAtMs: nowMs,
    phase: 'check',
    phaseSinceMs: nowMs,
    step: 0,
    stage: 0,
    closedCount: 0,
    instanceCount: 0,
    acceptedCount: 0,
    canaryCount: 0,
    appliedCount: 0,
    revision: null,
    abort: null,
    endedBy: null,
  };
}

export function executeReaderReport(context: ApplyContext, command: CommandOf<'readerReport'>): Outcome {
  const { state } = context;
  const { leases, readers, rollouts, hash } = state;
  const { leaseId, readerId, report } = command;
  if (!leases.has(leaseId)) return refusal('LEASE_NOT_FOUND');
  const known = readers.get(leaseId, readerId);
  if (known === undefined && report !== null) {
    if (readers.size >= MAX_READERS || readers.countOf(leaseId) >= MAX_READERS_PER_SESSION)
      return refusal('READERS_FULL');
    if (isOverQuota(state)) return refusal('QUOTA_EXCEEDED');
  }
  hash.mixText(leaseId);
  for (const number of [readerId, report?.revision ?? 0, report?.rejectedRevision ?? 0]) hash.mixNumber(number);
  if (report !== null) readers.set({ ...report, leaseId, readerId });
  else if (known !== undefined) {
    readers.delete(known);
    for (const running of rollouts.running.values()) {
      const participant = running.participants.get(leaseId);
      if (participant?.readerIds.includes(readerId) !== true) continue;
      const readerIds = participant.readerIds.filter((each) => each !== readerId);
      if (readerIds.length === 0) leave(context, running, leaseId, true);
      else rollouts.setParticipants(running, [[leaseId, { ...participant, readerIds }]]);
    }
  }
  return done(state, 0);
}

export function executeRolloutReport(context: ApplyContext, command: CommandOf<'rolloutReport'>): Outcome {
  const { state } = context;
  const { id, leaseId, verdict, reason } = command;
  const running = state.rollouts.runningWithId(id);
  const participant = running?.participants.get(leaseId);
  if (running === undefined || participant === undefined) return done(state, id);
  state.hash.mixText(leaseId);
  state.hash.mixText(verdict);
  const change = (changed: Partial<Participant>): void =>
    state.rollouts.setParticipants(running, [[leaseId, { ...participant, ...changed }]]);
  if (verdict === 'accepted' || verdict === 'unaffected') {
    if (participant.state === 'asked') change({ state: 'accepted', isAffected: verdict === 'accepted' });
  } else if (verdict === 'applied') {
    if (participant.state === 'applying') change({ state: 'canary' });
  } else if (verdict === 'rejected' || isCanary(participant))
    abort(asCluster(context), running, { cause: verdict, detail: reason, leaseId });
  return done(state, id);
}

export function* executeAdvance(context: ApplyContext, command: CommandOf<'rolloutAdvance'>): Steps<Outcome> {
  const { id, step, leaderTerm, silentLeaseId: leaseId } = command;
  const running = context.state.rollouts.runningWithId(id);
  if (running?.rollout.step !== step || leaderTerm !== context.term) return done(context.state, id);
  if (command.restartsBake) {
    if (running.rollout.phase === 'bake') enter(context, running, { phase: 'bake' });
  } else if (leaseId === null) {
    if (hasAllAnswers(running.rollout)) yield* advance(context, running);
  } else if (running.participants.get(leaseId)?.state === AWAITED_STATES[running.rollout.phase])
    abort(asCluster(context), running, { cause: 'silent', detail: running.rollout.phase, leaseId });
  return done(context.state, id);
}

export function* executeEnd(context: ApplyContext, command: CommandOf<'rolloutEnd'>): Steps<Outcome> {
  const { rollouts } = context.state;
  const { prefix, id, promotes, comment } = command;
  if (rollouts.all.get(id)?.prefix !== prefix) return refusal('ROLLOUT_NOT_FOUND');
  const running = rollouts.runningWithId(id);
  if (running !== undefined) {
    if (promotes && running.rollout.phase === 'check') return refusal('ROLLOUT_UNCHECKED');
    rollouts.update(running, { endedBy: context.actor?.identity ?? '' });
    if (promotes) yield* promote(context, running);
    else abort(context, running, { cause: 'operator', detail: comment });
  }
  const isPromoted = rollouts.all.get(id)?.phase === 'promoted';
  if (isPromoted !== promotes) return refusal(isPromoted ? 'ROLLOUT_PROMOTED' : 'ROLLOUT_ABORTED');
  return done(context.state, id);
}

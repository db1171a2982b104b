import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext, ReplicatedState } from '../apply/apply-context.js';
import { SINCE } from '../migrations/rules.js';
import { refuseChange } from '../config/config-change.js';
import { isSecretValue, SECRET_MARKER } from '../config/secret-values.js';
import { key, revision, type LeaseId } from '../ids.js';
import type { Outcome, Refusal } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { hasLabels, type Entry } from './canary-choice.js';
import type { CheckStartCommand, StartCommand } from './command-types.js';
import { fleetFindings, hasFindings } from './fleet-findings.js';
import { namesOf } from './reader-view.js';
import { ASKED, NO_EXTRAS, type Rollout, type TriedValue } from './rollout.js';
import {
  MAX_PLANS_PER_NAMESPACE,
  MAX_ROLLOUT_PARTS,
  MAX_RUNNING_PLANS,
  MAX_RUNNING_ROLLOUTS,
  type Candidate,
  type RunningRollout,
} from './rollouts.js';
import { abort, asCluster, auditRollout, inBatches, formatWrites, promote } from './transitions.js';
import { takesPart } from './trust.js';
import { CONFIG_PREFIX, NAMESPACE_PREFIX, namespacePrefixOf, type SettingsChange } from '../config/command-types.js';
import type { PendingClaims } from '../sync/claims.js';
import type { SyncPlanCommand } from '../sync/command-types.js';
import { layerCandidates } from './layer-candidates.js';

export const KEPT_KEYS = 20;
const KEPT_VALUE_BYTES = 8_192;
export const NO_OPTIONS = { isPlan: false, isStrict: false, ifRunning: false };

type Start = Omit<CheckStartCommand, 'type'> & Pick<SyncPlanCommand, 'stack'> & Pick<Rollout, 'sync'>;

export const rolloutChanged = ({ keySpace }: ReplicatedState, id: number): Outcome => ({
  type: 'rolloutChanged',
  revision: keySpace.revision,
  id,
});

export function* executeStart(
  context: ApplyContext,
  command: StartCommand,
  sync: PendingClaims | null = null,
): Steps<Outcome> {
  // The command's prefix may be a folder inside the namespace.
  const prefix = namespacePrefixOf(command.prefix);
  if (!NAMESPACE_PREFIX.test(prefix)) return refusal('MALFORMED');
  return yield* begin(context, command, { ...NO_OPTIONS, ...command, prefix, sync, stack: [] });
}

export function* executeJointPlan(context: ApplyContext, command: SyncPlanCommand): Steps<Outcome> {
  return yield* begin(context, command, { ...NO_OPTIONS, ...command, prefix: CONFIG_PREFIX, isPlan: true, sync: null });
}

function* begin(context: ApplyContext, command: SettingsChange, start: Start): Steps<Outcome> {
  const { state } = context;
  const { rollouts, hash } = state;
  const { prefix } = start;
  const refused = refuseChange(state, command);
  if (refused !== null) return refused;
  if (command.writes.length === 0) return rolloutChanged(state, 0);
  const other = start.isPlan ? undefined : rollouts.running.get(prefix);
  if (other !== undefined) return refusal('ROLLOUT_RUNNING', revision(other.rollout.id));
  const folder = command.prefix.slice(prefix.length);
  // Copies: a value may be a view that keeps a whole log entry in memory.
  const candidate = new Map(command.writes.map(({ name, value }) => [folder + name, value && new Uint8Array(value)]));
  const layers = layerCandidates(prefix, candidate);
  const participants = yield* participantsOf(context, layers, start.stack);
  const unfit =
    refuseInstances(state, start, participants) ?? refuseSize(state, start, candidate.size + participants.length);
  if (unfit !== null) return unfit;
  if (context.pace.isDue(candidate.size + participants.length)) yield;
  const running = rollouts.start(recordOf(context, start, candidate), candidate);
  yield* inBatches(context, participants, (some) => rollouts.setParticipants(running, some));
  const { id } = running.rollout;
  for (const number of [id, candidate.size, participants.length]) hash.mixNumber(number);
  if (start.isPlan)
    for (const [layer, own] of layers)
      auditRollout(context, { prefix: layer }, 'config.plan', formatWrites({ candidate: own }));
  else auditRollout(context, running.rollout, 'rollout.start', `${id}: ${formatWrites(running)}`);
  if (participants.length === 0 && !start.isPlan) yield* storeUnchecked(context, running);
  return rolloutChanged(state, id);
}

function* storeUnchecked(context: ApplyContext, running: RunningRollout): Steps<undefined> {
  const findings = yield* fleetFindings(context, running);
  context.state.rollouts.update(running, { findings });
  if (running.rollout.isStrict && hasFindings(findings))
    return abort(asCluster(context), running, { cause: 'warning' });
  return yield* promote(context, running);
}

function refuseInstances(state: ReplicatedState, start: Start, participants: readonly Entry[]): Refusal | null {
  if (participants.length === 0) return start.isPlan || start.ifRunning ? null : refusal('NO_INSTANCES');
  return participants.some(([leaseId]) => hasLabels(state, leaseId, start.plan))
    ? null
    : refusal('NO_LABELLED_INSTANCES');
}

function refuseSize({ rollouts }: ReplicatedState, { isPlan, prefix }: Start, partCount: number): Refusal | null {
  const others = [...rollouts.running.values()].filter(({ rollout }) => rollout.isPlan === isPlan);
  const isFull =
    others.length >= (isPlan ? MAX_RUNNING_PLANS : MAX_RUNNING_ROLLOUTS) ||
    others.filter(({ rollout }) => rollout.prefix === prefix && prefix !== CONFIG_PREFIX).length >=
      MAX_PLANS_PER_NAMESPACE ||
    others.reduce((sum, each) => sum + each.candidate.size + each.participants.size, partCount) > MAX_ROLLOUT_PARTS;
  return isFull ? refusal(isPlan ? 'PLANS_FULL' : 'ROLLOUTS_FULL') : null;
}

export function* participantsOf(
  context: ApplyContext,
  layers: ReadonlyMap<string, Candidate>,
  stack: readonly string[],
): Steps<readonly Entry[]> {
  const touched = new Map<LeaseId, Set<number>>();
  for (const [prefix, candidate] of layers) {
    const changed = namesOf(candidate);
    for (const reader of context.state.readers.inNamespace(prefix)) {
      if (context.pace.isDue()) yield;
      if (stack.length > 0 && reader.prefixes.join('') !== stack.join('')) continue;
      if (!changed.touches(reader) || !takesPart(context, reader)) continue;
      touched.set(reader.leaseId, (touched.get(reader.leaseId) ?? new Set<number>()).add(reader.readerId));
    }
  }
  // Sorted, because a node that has restored a checkpoint iterates over the readers in another order.
  return Array.from(touched, ([leaseId, ids]) => [leaseId, { ...ASKED, readerIds: [...ids].sort((a, b) => a - b) }]);
}

export function recordOf(
  context: ApplyContext,
  start: Pick<Start, keyof Start & keyof Rollout>,
  candidate: Candidate,
): Rollout {
  const { state, actor, proposedAtMs, behaviour } = context;
  const { prefix, plan, lock, author, comment, isPlan, isStrict } = start;
  const nowMs = Math.floor(proposedAtMs);
  const keys = [...candidate.keys()].slice(0, KEPT_KEYS);
  const hasExtras = behaviour >= SINCE.triedValues && !isPlan;
  return {
    ...NO_EXTRAS,
    ...(hasExtras && { isAuthenticated: actor !== null, tried: triedValues(state, prefix, keys, candidate) }),
    isPlan,
    isStrict,
    sync: start.sync,
    id: state.rollouts.nextId,
    prefix,
    plan,
    lock,
    author: actor?.identity ?? author,
    comment,
    keys,
    keyCount: candidate.size,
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

function triedValues(
  { keySpace }: ReplicatedState,
  prefix: string,
  names: readonly string[],
  candidate: Candidate,
): readonly TriedValue[] {
  // No ciphertext is kept: it would outlive the rotation of its key.
  const kept = (value: Uint8Array | null = null): Uint8Array | null =>
    value !== null && isSecretValue(value) ? value.subarray(0, SECRET_MARKER.length) : value;
  let room = KEPT_VALUE_BYTES;
  return names.flatMap((name) => {
    const [before, after] = [kept(keySpace.get(key(prefix + name))?.value), kept(candidate.get(name))];
    const byteCount = (before?.length ?? 0) + (after?.length ?? 0);
    if (byteCount > room) return [];
    room -= byteCount;
    return { name, before: before && new Uint8Array(before), after: after && new Uint8Array(after) };
  });
}

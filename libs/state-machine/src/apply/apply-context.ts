import type { Steps } from '@latchkey/scheduler/steps';
import type { Behaviour } from '../migrations/behaviour-flags.js';
import { SINCE } from '../migrations/rules.js';
import type { KeyEvent, LeaseChange, QueueGrant, RevisionEvents } from '../events.js';
import { IdempotencyKeys } from '../sessions/idempotency-keys.js';
import { KeySpace } from '../mvcc/key-space.js';
import { Leases } from '../sessions/leases.js';
import { Queues } from '../locks/queues.js';
import { Sessions } from '../sessions/sessions.js';
import { StateHash } from '../state-hash.js';
import { ClusterSettings } from '../cluster/cluster-settings.js';
import type { RevisionNote } from '../config/command-types.js';
import { ConfigHistory, NO_NOTE } from '../config/config-history.js';
import { ConfigSchemas } from '../config/config-schemas.js';
import { Instances } from '../instances/instances.js';
import type { LeaseId } from '../ids.js';
import { holdOf, type EndReason } from '../locks/hold.js';
import { LockHistory } from '../locks/lock-history.js';
import type { QueueEntry } from '../locks/queue.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import { CLUSTER_IDENTITY } from '../auth/command-types.js';
import { AuthState, type Actor } from '../auth/auth-state.js';
import { stepsOf, Unfinished, UNPACED, type Pace, type Work } from './steps.js';
import { Readers } from '../rollouts/readers.js';
import { Rollouts } from '../rollouts/rollouts.js';
import { followEdit } from '../sync/claim-changes.js';
import { SyncRecords } from '../sync/sync-records.js';

/** Everything that is replicated, by section. */
export type ReplicatedState = {
  readonly keySpace: KeySpace;
  readonly leases: Leases;
  readonly queues: Queues;
  readonly lockHistory: LockHistory;
  readonly sessions: Sessions;
  readonly instances: Instances;
  readonly readers: Readers;
  readonly rollouts: Rollouts;
  readonly idempotencyKeys: IdempotencyKeys;
  readonly cluster: ClusterSettings;
  readonly configHistory: ConfigHistory;
  readonly configSchemas: ConfigSchemas;
  readonly syncRecords: SyncRecords;
  readonly auth: AuthState;
  readonly hash: StateHash;
};

/** @param maxHotHistoryBytes see `StateMachineOptions` */
export const emptyState = (maxHotHistoryBytes?: number): ReplicatedState => ({
  keySpace: KeySpace.empty(maxHotHistoryBytes),
  leases: new Leases(),
  queues: new Queues(),
  lockHistory: new LockHistory(),
  sessions: new Sessions(),
  instances: new Instances(),
  readers: new Readers(),
  rollouts: new Rollouts(),
  idempotencyKeys: new IdempotencyKeys(),
  cluster: new ClusterSettings(),
  configHistory: new ConfigHistory(),
  configSchemas: new ConfigSchemas(),
  syncRecords: new SyncRecords(),
  auth: new AuthState(),
  hash: new StateHash(),
});

/** One entry being applied: the state it changes and what it has done so far. */
export type ApplyContext = {
  readonly state: ReplicatedState;
  /** The behaviour that the entry was proposed under, or the cluster version if that was raised above it. */
  readonly behaviour: Behaviour;
  readonly term: number;
  readonly proposedAtMs: number;
  readonly revisions: RevisionEvents[];
  readonly grants: QueueGrant[];
  readonly evictions: KeyRecord[];
  readonly leaseChanges: LeaseChange[];
  /** The session that sent the current batch. */
  session: LeaseId | null;
  /** The credential of the current batch; empty if it has none. */
  credential: string;
  /** Null while authentication is off, or if the credential is not valid. */
  actor: Actor | null;
  readonly pace: Pace;
};

/**
 * Commits the pending writes, if any, as one revision. Updates leases and queues from its events, and grants locks to
 * the waiters that are now at the front, within the same log entry (FAILURE-MODES 37).
 * @param reason why the holders whose keys were removed lose their locks
 */
export function commitRevision(
  context: ApplyContext,
  note: RevisionNote = NO_NOTE,
  reason: EndReason = 'forced',
): Work<undefined> {
  const written = context.state.keySpace.commit(context.proposedAtMs);
  if (written === null) return undefined;
  context.revisions.push(written);
  const attributedNote =
    context.actor === null ? note : { author: context.actor.identity, comment: note.comment, comments: note.comments };
  const commit: Commit = { written, note: attributedNote, reason };
  if (context.pace !== UNPACED) return new Unfinished(commitInSteps(context, commit));
  for (const event of written.events) follow(context, event, commit);
  grantLocks(context, written, Infinity);
  return context.state.queues.hasBrokenRequests ? new Unfinished(deleteOrphans(context)) : undefined;
}

/** Commits the revision of a command whose outcome is known already. */
export const committed = <Result>(context: ApplyContext, outcome: Result): Work<Result> =>
  commitRevision(context)?.map(() => outcome) ?? outcome;

type Commit = { readonly written: RevisionEvents; readonly note: RevisionNote; readonly reason: EndReason };

function* commitInSteps(context: ApplyContext, commit: Commit): Steps<undefined> {
  const { pace, state } = context;
  for (const event of commit.written.events) {
    if (pace.isDue()) yield;
    follow(context, event, commit);
  }
  grantLocks(context, commit.written, pace.workPerStep);
  while (state.queues.isUnsettled) {
    yield;
    grantLocks(context, commit.written, pace.workPerStep);
  }
  if (state.queues.hasBrokenRequests) yield* deleteOrphans(context);
}

function follow(context: ApplyContext, event: KeyEvent, { written, note, reason }: Commit): void {
  const { leases, queues, configHistory, hash } = context.state;
  const leaseId = event.type === 'put' ? event.record.leaseId : null;
  const previousLeaseId = event.previous === null ? null : event.previous.leaseId;
  if (leaseId !== previousLeaseId) {
    if (previousLeaseId !== null && event.previous !== null) leases.detach(previousLeaseId, event.previous.key);
    if (leaseId !== null && event.type === 'put') leases.attach(leaseId, event.record.key);
  }
  hash.mixEvent(event);
  const ended = queues.follow(event);
  if (ended !== null) endHold(context, ended, written, reason);
  if (context.behaviour >= SINCE.configHistory) configHistory.follow(event, written, note);
  if (context.behaviour >= SINCE.syncEdits) followEdit(context.state, event, written.revision);
}

function grantLocks(context: ApplyContext, written: RevisionEvents, maxWork: number): void {
  const { queues, hash } = context.state;
  const timed = context.behaviour >= SINCE.grantTimes ? written : null;
  for (const grant of queues.settle(timed, maxWork, context.behaviour >= SINCE.electionTimes)) {
    context.grants.push(grant);
    hash.mixText(grant.name);
    hash.mixText(grant.leaseId);
    hash.mixNumber(grant.fencingToken);
  }
}

/** Deletes the remaining keys of each multi-lock request that lost a key, in a separate revision. */
function* deleteOrphans(context: ApplyContext): Steps<undefined> {
  const { keySpace, queues } = context.state;
  for (const orphans of queues.takeOrphans()) {
    for (const { record } of orphans) keySpace.delete(record.key, context.proposedAtMs);
    if (context.pace.isDue(1 + orphans.length)) yield;
  }
  return yield* stepsOf(commitRevision(context));
}

function endHold(context: ApplyContext, holder: QueueEntry, written: RevisionEvents, reason: EndReason): void {
  const { space, leaseId } = holder.id;
  if (reason === 'forced' || ((reason === 'released' || reason === 'maxHoldMs') && leaseId !== context.session))
    context.evictions.push(holder.record);
  if (space === 'locks' && context.behaviour >= SINCE.lockHistory)
    context.state.lockHistory.add(holdOf(holder, written, reason));
}

export function changeLease(context: ApplyContext, change: LeaseChange): void {
  context.leaseChanges.push(change);
  context.state.hash.mixText(change.type);
  context.state.hash.mixText(change.leaseId);
  if (change.type === 'granted' || change.type === 'retimed') context.state.hash.mixNumber(change.ttlMs);
  if (change.type === 'checkpointed') context.state.hash.mixNumber(change.remainingTtlMs);
  if (!context.state.auth.isEnabled) return;
  if (change.type === 'granted') ownLease(context, change.leaseId);
  if (change.type === 'ended') context.state.auth.endLease(change.leaseId);
}

/** The lease of a lock delay has no actor. It belongs to the cluster, so that a waiter cannot revoke it. */
export function ownLease({ state, actor }: ApplyContext, leaseId: LeaseId): void {
  const identity = actor?.identity ?? CLUSTER_IDENTITY;
  state.auth.ownLease(leaseId, identity);
  state.hash.mixText(identity);
}

import { assertNever, invariant, type Effect } from '@latchkey/raft';
import type { DriverParts } from './driver-parts.js';
import type { Leadership } from './leadership.js';
import type { NodeIdentity } from '../identity/node-identity.js';
import type { ReplicaObserver } from '../ports/observer.js';
import type { RaftRun } from '../persistence/raft-run.js';
import type { StateCheckpoints } from './state-checkpoints.js';

const STEP_DOWN_MESSAGES = {
  majority: 'stepping down: no majority has responded; check the peers and the network to them',
  store: 'stepping down: a write to the store has not finished; check the disk or database and the network to it',
};

/** The components that the core's effects act on. */
export type EffectScope<Outcome> = {
  readonly parts: DriverParts<Outcome>;
  readonly leadership: Leadership<Outcome>;
  readonly checkpoints: StateCheckpoints<Outcome> | null;
  readonly run: RaftRun;
  readonly observer: ReplicaObserver;
  readonly nowMs: () => number;
  /** Schedules another turn. */
  readonly schedule: () => void;
  /** Null if store identity checks are disabled. */
  readonly identity: NodeIdentity | null;
  /** The node was removed from the cluster. It stops at the end of the current turn. */
  readonly onRemoved: () => void;
};

/** Runs one effect without waiting. Asynchronous work reports its result as a later input. */
export function runEffect<Outcome>(scope: EffectScope<Outcome>, effect: Effect): void {
  const { parts, leadership, checkpoints, run } = scope;
  switch (effect.type) {
    case 'persist':
      if (mayChangeMembership(effect)) parts.roster.logChanged();
      parts.repeats.appended(effect.entries);
      return run.persist(effect);
    case 'send':
      return run.send(effect);
    case 'apply':
      return parts.applier.enqueue(effect.entries);
    case 'confirmClaim':
      return run.confirmClaim(effect);
    case 'completeRead':
      if (leadership.view !== null) parts.reads.complete(effect.readId, effect.readIndex, leadership.view);
      return scope.schedule();
    case 'failRead':
      return parts.reads.fail(effect.readId, scope.nowMs());
    case 'proposalAppended':
      return parts.intake.appended(effect.proposalId, effect.index);
    case 'proposalRefused':
      return parts.intake.refused(effect.proposalId, effect.reason);
    case 'roleChanged':
      leadership.changed({ role: effect.role, term: effect.term, leaderId: effect.leaderId });
      return scope.schedule();
    case 'installSnapshot':
      parts.repeats.restart([]);
      parts.roster.logChanged();
      invariant(checkpoints !== null, 'a snapshot came to a node without a checkpoint store');
      return checkpoints.takenByCore(run, effect, scope.identity?.snapshotAccepted(effect.snapshot.index));
    case 'compactLog':
      return checkpoints?.compactLog(effect.base);
    case 'sendSnapshot':
      if (leadership.view !== null) parts.snapshots.send(effect.to, effect.snapshot, leadership.view);
      return undefined;
    case 'membershipChangeAppended':
      return parts.membership.appended(effect.proposalId, effect.index, effect.term);
    case 'membershipChangeRefused':
      return parts.membership.refused(effect.proposalId, effect.reason);
    case 'membershipCommitted':
      parts.membership.committed(effect.index, effect.membership);
      parts.roster.committed(effect.membership);
      scope.identity?.membershipCommitted(effect.index, effect.membership);
      return scope.observer.membershipChanged?.(effect.membership);
    case 'transferFailed':
      parts.own.handoverFailed();
      parts.transfers.failed(effect.reason);
      return scope.schedule();
    case 'steppedDown':
      return scope.observer.warning?.(STEP_DOWN_MESSAGES[effect.awaited], { awaited: effect.awaited });
    case 'removed':
      return scope.onRemoved();
    default:
      return assertNever(effect);
  }
}

/** A truncation counts too, because it can remove a membership entry. */
function mayChangeMembership({ truncateFrom, entries }: Extract<Effect, { readonly type: 'persist' }>): boolean {
  return truncateFrom !== null || entries.some(({ type }) => type === 'membership');
}

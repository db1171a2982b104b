import { ownLease, type ApplyContext } from '../apply/apply-context.js';
import { definitionOf } from '../command-table.js';
import type { Command } from '../commands.js';
import type { LeaseId } from '../ids.js';
import { singleKey } from '../mvcc/key-range.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import type { OperationOutcome, Outcome, Refusal } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { leaseNeed, meetsInLog, type AccessView, type Need } from './needs.js';

/**
 * Authorizes a command against the credentials and roles at this log position. Returns null if it is allowed. The
 * refusal is never cached for retries.
 */
export function refuseCommand(context: ApplyContext, command: Command): Refusal | null {
  if (!context.state.auth.isEnabled) return null;
  const { needs, isHousekeeping } = definitionOf(command.type);
  if (context.credential === '' && isHousekeeping?.(command) === true) return null;
  // Returns before `refuse`, which would make an administrator the owner of a client's unowned lease.
  if (context.actor?.permissions.isAdmin === true) return null;
  return refuse(context, needs(command));
}

export const refuseSession = (context: ApplyContext, session: LeaseId): Refusal | null =>
  context.state.auth.isEnabled ? refuse(context, [leaseNeed(session)]) : null;

/**
 * Returns a cached outcome if the actor may read all its records, and a refusal otherwise. The cache is keyed by
 * sequence number alone, so the outcome may belong to a different command than the one just sent.
 */
export function recalledFor({ actor }: ApplyContext, outcome: Outcome): Outcome {
  const mayRead =
    actor === null || recordsIn(outcome).every(({ key }) => actor.permissions.covers('read', singleKey(key)));
  return mayRead ? outcome : refusal('PERMISSION_DENIED');
}

function refuse(context: ApplyContext, needs: readonly Need[]): Refusal | null {
  const { actor, state } = context;
  if (actor === null) return refusal('UNAUTHENTICATED');
  const view: AccessView = { auth: state.auth, lease: (leaseId) => state.leases.get(leaseId) };
  for (const need of needs) if (!meetsInLog(view, actor, need)) return refusal('PERMISSION_DENIED');
  // A lease that predates authentication goes to the first identity that writes with it.
  for (const need of needs) {
    if (
      need.permission === 'lease' &&
      state.auth.leaseOwner(need.leaseId) === undefined &&
      state.leases.has(need.leaseId)
    )
      ownLease(context, need.leaseId);
  }
  return null;
}

function recordsIn(outcome: Outcome | OperationOutcome): readonly KeyRecord[] {
  if ('responses' in outcome) return outcome.responses.flatMap(recordsIn);
  if ('records' in outcome) return outcome.records;
  if ('previous' in outcome) return [outcome.previous ?? []].flat();
  return 'holder' in outcome && outcome.holder !== null ? [outcome.holder.record] : [];
}

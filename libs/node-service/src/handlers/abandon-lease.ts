import type { RequestOf, ResultOf } from '@latchkey/contracts';
import { CLUSTER_IDENTITY, leaseId, type Command, type LeaseId, type StateReader } from '@latchkey/state-machine';
import { throwIfDenied } from '../auth/denials.js';
import { leaseNotFound } from '../wire/failures.js';
import type { HandlerParts } from './handler.js';
import type { RunCall } from '../call/call.js';
import { wireError } from '../wire/wire-error.js';

/** Proposes the entry that the leader would propose at the end of the TTL, so that its locks end in the same way. @throws WireError */
export async function abandonLease(
  { reader, config: { proposer }, status, readBarrier }: HandlerParts,
  request: RequestOf<'leaseAbandon'>,
  { guard, origin }: RunCall,
): Promise<ResultOf<'leaseAbandon'>> {
  const id = leaseId(request.id);
  await readBarrier();
  // `apply` will not check the caller, so this decision must rest on the state that holds the lease.
  throwIfDenied(guard.denial());
  if (reader.lease(id) === null) throw leaseNotFound();
  const commands: readonly Command[] = [
    ...leaveRollouts(reader, id),
    { type: 'leaseExpire', leaseId: id, lessorTerm: status().term },
  ];
  // Only an administrator can name another's lease, and the audit trail must show that.
  const isAdmin = guard.may({ permission: 'admin' });
  const { outcomes } = await proposer.propose(
    commands,
    isAdmin ? origin : { type: 'none', credential: CLUSTER_IDENTITY },
  );
  const outcome = outcomes.at(-1);
  if (outcome?.type === 'leaseEnded') return { revision: outcome.revision };
  throw reader.lease(id) === null
    ? leaseNotFound()
    : wireError('UNAVAILABLE', 'the leader has changed; request not executed');
}

/** A roll-out takes an expiry for a crash, and aborts. This client still runs, so its readers are closed first. */
function leaveRollouts({ rollouts }: StateReader, id: LeaseId): readonly Command[] {
  const readerIds = [...rollouts.running.values()].flatMap(({ participants }) => participants.get(id)?.readerIds ?? []);
  return [...new Set(readerIds)].map((readerId) => ({ type: 'readerReport', leaseId: id, readerId, report: null }));
}

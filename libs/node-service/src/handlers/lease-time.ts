// Changes and reads the time of a lease whose TTL can change.
import type { RequestOf, ResultOf } from '@latchkey/contracts';
import { leaseId } from '@latchkey/state-machine';
import { throwIfDenied } from '../auth/denials.js';
import { leaseNotFound } from '../wire/failures.js';
import type { HandlerParts } from './handler.js';
import type { Call, RunCall } from '../call/call.js';
import { textOfBytes } from '../wire/key-text.js';
import { errorOfRefused, usedBefore } from '../wire/recalled-outcome.js';
import { WireError, wireError } from '../wire/wire-error.js';
import type { Clock } from '@latchkey/replica';
import { schedulerOf } from '@latchkey/scheduler';

const SHORTENS_SESSION =
  'ttlMs: this lease is the session of an SDK client, which relies on its TTL; for a timed lock, use its holdId';

const STEP_COST_MS = 0.2;

/** A frame may have a thousand of these requests, which would otherwise all go on in one turn. */
const admitted = (clock: Clock): Promise<void> =>
  new Promise((resolve) => schedulerOf(clock).admit(STEP_COST_MS, resolve));

/** @throws WireError, ReplicaError */
export async function retimeLease(
  { reader, leases, clock, config: { proposer }, readBarrier }: HandlerParts,
  request: RequestOf<'leaseRetime'>,
  { origin }: RunCall,
): Promise<ResultOf<'leaseRetime'>> {
  const { ttlMs = null, unchangedSince = null } = request;
  const id = leaseId(request.id);
  await admitted(clock);
  if (unchangedSince === null && ttlMs !== null) {
    await readBarrier();
    if (reader.instances.get(id) !== null && ttlMs < (reader.lease(id)?.ttlMs ?? 0))
      throw wireError('INVALID_ARGUMENT', SHORTENS_SESSION, { field: 'ttlMs' });
  }
  const {
    outcomes: [outcome],
  } = await proposer.propose([{ type: 'leaseRetime', leaseId: id, ttlMs, unchangedSince }], origin);
  if (outcome === undefined) throw new Error('a command has no outcome');
  if (outcome.type === 'refused') throw new WireError(errorOfRefused(outcome, unchangedSince !== null));
  if (outcome.type !== 'leaseUpdated') throw new WireError(usedBefore(outcome));
  await admitted(clock);
  // The entry alone guarantees nothing: an expiry or a checkpoint that the leader decided earlier may follow it in the log.
  const left = await leases.renew(id, () => reader.lease(id)?.ttlMs);
  if (left === null) throw leaseNotFound();
  return { revision: outcome.revision, id, ...left };
}

/** @throws WireError, ReplicaError */
export async function holdInfo(
  { reader, leases, clock, readBarrier }: HandlerParts,
  request: RequestOf<'holdInfo'>,
  { guard }: Call,
): Promise<ResultOf<'holdInfo'>> {
  const id = leaseId(request.id);
  await admitted(clock);
  await readBarrier();
  await admitted(clock);
  throwIfDenied(guard.denial());
  const hold = reader.timedHold(id);
  if (hold === null) throw leaseNotFound();
  const left = await leases.askRemainingOfHold(id, () => reader.lease(id)?.ttlMs);
  if (left === null) throw leaseNotFound();
  return { ...hold, id, names: hold.names.map(textOfBytes), ...left };
}

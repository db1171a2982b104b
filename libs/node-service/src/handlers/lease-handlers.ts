import type { LEASE_OPERATIONS, RequestOf, ResultOf } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { andThen, compareText, eachInSteps, schedulerOf, sortInSteps, type Steps } from '@latchkey/scheduler';
import { leaseId, leaseNeed, singleKey, type LeaseId, type Need, type StateReader } from '@latchkey/state-machine';
import { throwIfDenied } from '../auth/denials.js';
import { instanceFields, instanceOf } from '../wire/wire-instance.js';
import { isProbe } from '../limits/request-rates.js';
import { lostTokens } from '../leases/lost-tokens.js';
import { leaseNotFound } from '../wire/failures.js';
import { anyIdentity, type HandlerParts, type Handlers } from './handler.js';
import type { Call } from '../call/call.js';
import { renewUnlessCutOff } from '../leases/short-leases.js';
import { textOfBytes } from '../wire/key-text.js';
import { abandonLease } from './abandon-lease.js';
import { retimeLease } from './lease-time.js';

export const ownsLease = ({ id }: { readonly id: string }): readonly Need[] => [leaseNeed(leaseId(id))];

export const LEASE_HANDLERS = {
  leaseGrant: {
    toCommand: ({ id, ttlMs }, newLeaseId) => ({
      type: 'leaseGrant',
      leaseId: id === undefined ? newLeaseId() : leaseId(id),
      ttlMs,
    }),
    toResult: (outcome, _request, leaseRemainingMs) => {
      if (outcome.type !== 'leaseGranted') return null;
      const { revision, leaseId: id, ttlMs } = outcome;
      return { revision, id, ttlMs, remainingMs: leaseRemainingMs(ttlMs) };
    },
  },
  leaseRevoke: {
    toCommand: ({ id }) => ({ type: 'leaseRevoke', leaseId: leaseId(id) }),
    toResult: ({ type, revision }) => (type === 'leaseEnded' ? { revision } : null),
  },
  leaseAbandon: { needs: ownsLease, run: abandonLease },
  leaseKeepAlive: {
    needs: ownsLease,
    respond: (parts, request, call) =>
      renewUnlessCutOff(parts.standbys, parts.reader.lease(leaseId(request.id))?.ttlMs, () =>
        keepAlive(parts, request, call),
      ),
  },
  leaseRetime: { needs: ownsLease, run: retimeLease },
  leaseInfo: { needs: ownsLease, respond: leaseInfo },
  leaseList: {
    needs: anyIdentity,
    *read({ reader }, _request, may) {
      const leases: ResultOf<'leaseList'>['leases'][number][] = [];
      const instanceField = instanceFields(reader);
      yield* eachInSteps(reader.leases(), ({ leaseId: id, ttlMs }) => {
        if (may(leaseNeed(id))) leases.push({ id, ttlMs, ...instanceField(id) });
      });
      return { leases };
    },
  },
} satisfies Handlers<typeof LEASE_OPERATIONS>;

export const remainingSince = (clock: Clock, sentAtMs: number, ttlMs: number): number =>
  Math.max(0, Math.floor(sentAtMs + ttlMs - clock.nowMs()));

/** Those that have renewed a session of an SDK from 1.0 on. An earlier one opens a new connection when it finds a request pending. */
const patientConnections = new WeakSet<Call['sink']>();

async function keepAlive(
  { reader, leases, clock, readBarrier, acceptances }: HandlerParts,
  request: RequestOf<'leaseKeepAlive'>,
  { sink }: Call,
): Promise<ResultOf<'leaseKeepAlive'>> {
  const id = leaseId(request.id);
  const canWait = request.holding === undefined && reader.instances.get(id)?.version.startsWith('0.') === false;
  if (canWait) patientConnections.add(sink);
  const left = await (canWait ? leases.renewInBackground(id) : leases.renew(id));
  if (left === null) throw leaseNotFound();
  if (request.accepted !== undefined) acceptances.note(id, request.accepted);
  if (request.holding === undefined) return { revision: reader.revision, id, ...left };
  // This node may have applied neither the grant nor the loss of a token.
  const renewedAtMs = clock.nowMs();
  await readBarrier();
  const { revision } = reader;
  return andThen(schedulerOf(clock).share(lostTokens(reader, id, request.holding)), (lost) => ({
    revision,
    id,
    ...left,
    remainingMs: remainingSince(clock, renewedAtMs, left.remainingMs),
    lost,
  }));
}

async function leaseInfo(
  { reader, leases, clock, readBarrier }: HandlerParts,
  request: RequestOf<'leaseInfo'>,
  call: Call,
): Promise<ResultOf<'leaseInfo'>> {
  const id = leaseId(request.id);
  if (patientConnections.has(call.sink) && isProbe(request, reader)) await leases.awaitNextBatch();
  await readBarrier();
  throwIfDenied(call.guard.denial());
  const ttlMs = reader.lease(id)?.ttlMs;
  if (ttlMs === undefined) throw leaseNotFound();
  const left = await leases.askRemaining(id);
  if (left === null) throw leaseNotFound();
  const askedAtMs = clock.nowMs();
  const { revision, keys } = await schedulerOf(clock).run(visibleKeys(reader, id, call));
  call.sink.unread?.assertRoom();
  const remainingMs = Math.max(0, left.remainingMs - Math.round(clock.nowMs() - askedAtMs));
  return { revision, id, ttlMs, remainingMs, instance: instanceOf(reader, id), keys };
}

/**
 * The lease's keys that the caller may see, in key order. An administrator, or another token of the identity, may have
 * attached others.
 */
function* visibleKeys(
  reader: StateReader,
  id: LeaseId,
  { guard: { may }, sink }: Call,
): Steps<{ readonly revision: number; readonly keys: readonly string[] }> {
  sink.unread?.assertRoom();
  const { revision: now } = reader;
  const keys = reader.leaseKeys(id);
  if (keys === null) throw leaseNotFound();
  const shown: string[] = [];
  yield* eachInSteps(yield* sortInSteps([...keys], compareText), (key) => {
    const range = singleKey(key);
    if (may({ permission: 'read', range }) || may({ permission: 'write', range })) shown.push(textOfBytes(key));
  });
  return { revision: now, keys: shown };
}

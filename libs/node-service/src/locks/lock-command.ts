import { hasLockKind, MAX_OWNER_CHARACTERS, type AcquireRequest } from '@latchkey/contracts';
import {
  DEFAULT_CALLER,
  leaseId,
  type Command,
  type LockEnterCommand,
  type QueueEntryId,
} from '@latchkey/state-machine';
import { bytesOfText } from '../wire/key-text.js';

/**
 * The size limit of a lock's value: three bytes of UTF-8 for each character of the longest owner, plus the surrounding
 * JSON.
 */
export const MAX_LOCK_VALUE_BYTES: number = 3 * MAX_OWNER_CHARACTERS + 64;

const lockValue = (mode: string, owner?: unknown, traceparent?: string): Uint8Array =>
  Buffer.from(JSON.stringify({ mode, owner, traceparent }), 'utf8');

const EMPTY_VALUE = new Uint8Array(0);
const WITHOUT_OWNER = {
  exclusive: lockValue('exclusive'),
  shared: lockValue('shared'),
  semaphore: lockValue('semaphore'),
};

/**
 * The queue entry of an acquire. For several locks it is the one in the first lock's queue, because all are granted and
 * removed together.
 */
export function entryIdOfAcquire(request: AcquireRequest): QueueEntryId {
  const caller = hasLockKind(request) ? (request.caller ?? DEFAULT_CALLER) : undefined;
  return { space: request.space, name: bytesOfText(request.name), leaseId: leaseId(request.lease), caller };
}

/** The command that joins a queue. Plain locks and elections use the one that every cluster version knows. */
export function enterCommand(request: AcquireRequest): Command {
  if (hasLockKind(request)) return withTtl(lockEnter(request), request);
  const { space, name, lease, waitMs } = request;
  return {
    type: 'queueEnter',
    space,
    name: bytesOfText(name),
    leaseId: leaseId(lease),
    wait: waitMs !== 0,
    value: queueValue(request),
  };
}

export function leaveCommand({ space, name, leaseId: lease, caller }: QueueEntryId, onlyIfWaiting: boolean): Command {
  return caller === undefined
    ? { type: 'queueLeave', space, name, leaseId: lease, onlyIfWaiting }
    : { type: 'lockLeave', name, leaseId: lease, caller, onlyIfWaiting };
}

function lockEnter(request: AcquireRequest): LockEnterCommand {
  const { name, otherNames, mode = 'exclusive', weight = 1, permits = 1, lockDelayMs = 0 } = request;
  return {
    type: 'lockEnter',
    names: (otherNames === undefined ? [name] : [...new Set([name, ...otherNames])]).map(bytesOfText),
    leaseId: leaseId(request.lease),
    caller: request.caller ?? DEFAULT_CALLER,
    terms: { mode, weight, permits, delayMs: lockDelayMs },
    chain: request.holding ?? [],
    wait: request.waitMs !== 0,
    value: queueValue(request),
  };
}

function withTtl(enter: LockEnterCommand, { ttlMs, holdId }: AcquireRequest): Command {
  if (ttlMs === undefined || holdId === undefined) return enter;
  return { ...enter, type: 'timedEnter', terms: { ...enter.terms, ttlMs }, holdId: leaseId(holdId) };
}

/** A lock's value says how it is held and by whom; an election's is what the candidate proclaims. */
function queueValue({ space, value, mode = 'exclusive', owner, traceparent }: AcquireRequest): Uint8Array {
  if (space === 'elections') return value ?? EMPTY_VALUE;
  const traced = traceparent === undefined ? null : lockValue(mode, owner, traceparent);
  // No release shows the owner of a longer value, and the owner matters more.
  if (traced !== null && traced.length <= MAX_LOCK_VALUE_BYTES) return traced;
  return owner === undefined ? WITHOUT_OWNER[mode] : lockValue(mode, owner);
}

import {
  MAX_HELD_TOKENS,
  MAX_LEASE_TTL_MS,
  MAX_LOCK_DELAY_MS,
  MAX_LOCK_NAMES,
  MAX_PERMITS,
  MAX_QUEUE_NAME_BYTES,
  MAX_WAIT_MS,
  MIN_LEASE_TTL_MS,
} from '../limits.js';
import {
  checkBoolean,
  checkBytes,
  checkFencingTokens,
  checkInteger,
  checkLeaseId,
  checkNoOthers,
  checkOneOf,
  checkOwner,
  checkQueueName,
  type Fields,
} from './field-checks.js';
import { refuse } from './invalid-request.js';
import type { RequestLimits } from './request-limits.js';
import type { AcquireRequest, LockKindFields } from '../acquire-request.js';

export const LOCK_MODES = ['exclusive', 'shared', 'semaphore'];

const PERMITS = { min: 1, max: MAX_PERMITS };
const DELAYS = { min: MIN_LEASE_TTL_MS, max: MAX_LOCK_DELAY_MS };
const WAITS = { min: 0, max: MAX_WAIT_MS };
const SPACES = ['locks', 'elections'];
const TTLS = { min: MIN_LEASE_TTL_MS, max: MAX_LEASE_TTL_MS };
/** The compiler demands a line for every field of the request. */
const ACQUIRE_FIELDS = new Set(
  Object.keys({
    op: true,
    space: true,
    name: true,
    lease: true,
    waitMs: true,
    stayQueued: true,
    signsInAgain: true,
    owner: true,
    traceparent: true,
    value: true,
    mode: true,
    caller: true,
    permits: true,
    weight: true,
    otherNames: true,
    lockDelayMs: true,
    holding: true,
    ttlMs: true,
    holdId: true,
  } satisfies Record<'op' | keyof AcquireRequest, true>),
);
const RELEASE_FIELDS = new Set(['op', 'space', 'name', 'lease', 'caller', 'endReason']);
export const MAX_CALLER_CHARACTERS = 64;
const CALLER = new RegExp(`^[\\w-]{1,${MAX_CALLER_CHARACTERS}}$`);
const TRACEPARENT = /^00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$/;
/** What a queue key has room for. */
export const MAX_NAME_AND_CALLER_BYTES = MAX_QUEUE_NAME_BYTES + 8;

export const checkSpace = (value: unknown, field: string): void => checkOneOf(value, field, SPACES);

export const isTraceparent = (value: unknown): value is string => typeof value === 'string' && TRACEPARENT.test(value);

export function checkAcquire(fields: Fields, limits: RequestLimits): void {
  checkNoOthers(fields, ACQUIRE_FIELDS, '');
  checkSpace(fields['space'], 'space');
  checkQueueName(fields['name'], 'name');
  checkLeaseId(fields['lease'], 'lease');
  if (hasLockKind(fields)) checkLockKind(fields);
  if (fields['waitMs'] !== undefined) checkInteger(fields['waitMs'], 'waitMs', WAITS);
  if (fields['stayQueued'] !== undefined) checkBoolean(fields['stayQueued'], 'stayQueued');
  if (fields['signsInAgain'] !== undefined) checkBoolean(fields['signsInAgain'], 'signsInAgain');
  if (fields['owner'] !== undefined) {
    if (fields['space'] !== 'locks') refuse('owner', 'is for locks; an election has a value');
    checkOwner(fields['owner'], 'owner');
  }
  if (fields['traceparent'] !== undefined) {
    if (fields['space'] !== 'locks') refuse('traceparent', 'is for locks only');
    if (!isTraceparent(fields['traceparent'])) refuse('traceparent', 'must be a W3C trace context of version 00');
  }
  if (fields['value'] !== undefined) {
    if (fields['space'] !== 'elections') refuse('value', 'is for elections; a lock has an owner');
    checkBytes(fields['value'], 'value', limits.maxValueBytes);
  }
}

export function checkRelease(fields: Fields): void {
  checkNoOthers(fields, RELEASE_FIELDS, '');
  checkSpace(fields['space'], 'space');
  checkQueueName(fields['name'], 'name');
  checkLeaseId(fields['lease'], 'lease');
  checkCaller(fields, fields['name']);
  if (fields['endReason'] !== undefined) checkOneOf(fields['endReason'], 'endReason', ['maxHoldMs']);
}

/** Whether an acquire asks for more than the lease's plain exclusive lock. */
export function hasLockKind(fields: Fields): boolean {
  // Spelled out, because every acquire passes here three times.
  const { mode, caller, permits, weight, otherNames, lockDelayMs, holding, ttlMs, holdId } = fields;
  const isPlain =
    mode === undefined &&
    caller === undefined &&
    permits === undefined &&
    weight === undefined &&
    otherNames === undefined &&
    lockDelayMs === undefined &&
    holding === undefined &&
    ttlMs === undefined &&
    holdId === undefined;
  if (!isPlain) return true;
  // Compiles only if every field of a kind was tested above.
  void ({ mode, caller, permits, weight, otherNames, lockDelayMs, holding, ttlMs, holdId } satisfies Record<
    keyof LockKindFields,
    undefined
  >);
  return false;
}

function checkTimed({ ttlMs, holdId, mode = 'exclusive', lockDelayMs = 0 }: Fields): void {
  checkInteger(ttlMs, 'ttlMs', TTLS);
  checkLeaseId(holdId, 'holdId');
  if (mode !== 'exclusive') refuse('mode', 'a timed lock is exclusive');
  if (lockDelayMs !== 0) refuse('lockDelayMs', 'a timed lock has no delay; add it to the TTL');
}

function checkLockKind(fields: Fields): void {
  const { mode = 'exclusive', name, otherNames, lockDelayMs = 0, holding } = fields;
  if (fields['space'] !== 'locks') refuse('space', 'an election has no lock options');
  checkOneOf(mode, 'mode', LOCK_MODES);
  checkPermits(fields);
  checkCaller(fields, name);
  if (lockDelayMs !== 0) checkInteger(lockDelayMs, 'lockDelayMs', DELAYS);
  if (holding !== undefined) checkFencingTokens(holding, 'holding', MAX_HELD_TOKENS);
  if (fields['ttlMs'] !== undefined || fields['holdId'] !== undefined) checkTimed(fields);
  if (otherNames === undefined) return;
  if (mode !== 'exclusive') refuse('mode', 'several locks can only be acquired exclusively');
  if (!Array.isArray(otherNames) || otherNames.length >= MAX_LOCK_NAMES)
    refuse('names', `must be a list of at most ${MAX_LOCK_NAMES} lock names`);
  for (const other of otherNames) {
    checkQueueName(other, 'names');
    checkCaller(fields, other);
  }
}

function checkCaller({ caller, space }: Fields, name: unknown): void {
  if (caller === undefined) return;
  if (space !== 'locks') refuse('caller', 'is for locks only');
  if (typeof caller !== 'string' || !CALLER.test(caller))
    refuse('caller', `must be 1 to ${MAX_CALLER_CHARACTERS} letters, digits, "_" or "-"`);
  const maxBytes = MAX_NAME_AND_CALLER_BYTES - caller.length;
  if (Buffer.byteLength(String(name)) > maxBytes)
    refuse('name', `must not be longer than ${maxBytes} bytes in UTF-8 (${MAX_NAME_AND_CALLER_BYTES} with the caller)`);
}

function checkPermits({ mode, permits, weight }: Fields): void {
  if (mode !== 'semaphore') {
    if (permits !== undefined) refuse('permits', 'is for semaphores only');
    if (weight !== undefined) refuse('weight', 'is for semaphores only');
    return;
  }
  if (permits === undefined) refuse('permits', 'is required for a semaphore');
  checkInteger(permits, 'permits', PERMITS);
  if (typeof weight === 'number' && weight > Number(permits))
    refuse('weight', `${weight} can never be granted by a semaphore with ${Number(permits)} permits`);
  if (weight !== undefined) checkInteger(weight, 'weight', { min: 1, max: Number(permits) });
}

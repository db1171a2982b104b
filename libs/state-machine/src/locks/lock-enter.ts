import { commitRevision, type ApplyContext } from '../apply/apply-context.js';
import { describe, outcomeOf } from './queue-changes.js';
import type { Work } from '../apply/steps.js';
import { at } from '../at.js';
import { lacksRoomInQueues } from '../cluster/quota.js';
import { key, revision, type Key } from '../ids.js';
import { MAX_KEY_BYTES, MAX_LEASE_TTL_MS, MAX_VALUE_BYTES, MIN_LEASE_TTL_MS } from '../limits.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { findDeadlock } from './deadlock.js';
import {
  DEFAULT_CALLER,
  FIRST_MAX_LOCK_NAMES,
  MAX_CHAIN_TOKENS,
  MAX_LOCK_DELAY_MS,
  MAX_LOCK_NAMES,
  MAX_PERMITS,
  type EnterCommand,
} from './command-types.js';
import { queueKey, type QueueEntryId } from './queue-key.js';
import { isDelayed, termsOf, type QueueEntry, type LockRequest } from './queue.js';
import { SINCE } from '../migrations/rules.js';
import { grantHoldLease, startHold } from './timed-holds.js';

const CALLER = /^[\w-]+$/;

export function executeLockEnter(context: ApplyContext, command: EnterCommand): Work<Outcome> {
  const { keySpace, leases, queues, hash } = context.state;
  const { names, leaseId, caller, terms, chain, value } = command;
  const maxNames = context.behaviour >= SINCE.manyLocks ? MAX_LOCK_NAMES : FIRST_MAX_LOCK_NAMES;
  if (names.length > maxNames || !isWellFormed(command)) return refusal('MALFORMED');
  const ids = (names.length > 1 ? [...names].sort() : names).map((name): QueueEntryId => ({
    space: 'locks',
    name,
    leaseId,
    caller,
  }));
  const keys = ids.map((id) => key(queueKey(id)));
  if (keys.some(({ length }) => length > MAX_KEY_BYTES) || value.length > MAX_VALUE_BYTES) return refusal('TOO_LARGE');
  if (!leases.has(leaseId)) return refusal('LEASE_NOT_FOUND');
  const outcome = outcomeOfRetry(context, command, keys) ?? refuseEntry(context, command);
  if (outcome !== null) return outcome;

  const request: LockRequest = { terms, chain, lockCount: keys.length, entries: [], attachedTo: leaseId };
  if (command.type === 'timedEnter') {
    const isFree = names.every((name) => queues.queue('locks', name) === null);
    const refused = isFree ? grantHoldLease(context, command, request) : null;
    if (refused !== null) return refused;
    hash.mixNumber(command.terms.ttlMs);
  }
  hash.mixText(terms.mode);
  hash.mixNumber(terms.weight);
  hash.mixNumber(terms.permits);
  hash.mixNumber(terms.delayMs);
  for (const token of chain) hash.mixNumber(token);
  queues.expect(request, ids);
  for (const each of keys) keySpace.put(each, { content: value, leaseId: request.attachedTo }, context.proposedAtMs);
  return commitKeys(context, request);
}

/** May pause, because a request can have 256 keys, each with a large owner. */
function commitKeys(context: ApplyContext, request: LockRequest): Work<Outcome> {
  const outcome = (): Outcome => outcomeOf(context, at(request.entries, 0));
  return commitRevision(context)?.map(outcome) ?? outcome();
}

function isWellFormed({ names, caller, chain, terms }: EnterCommand): boolean {
  const { mode, weight, permits, delayMs, ttlMs } = terms;
  if (names.length === 0 || names.includes('')) return false;
  if (names.length > 1 && (mode !== 'exclusive' || new Set(names).size < names.length)) return false;
  if (weight < 1 || weight > permits || permits > (mode === 'semaphore' ? MAX_PERMITS : 1)) return false;
  if (delayMs !== 0 && (delayMs < MIN_LEASE_TTL_MS || delayMs > MAX_LOCK_DELAY_MS)) return false;
  if (ttlMs !== undefined && (mode !== 'exclusive' || delayMs !== 0)) return false;
  if (ttlMs !== undefined && (ttlMs < MIN_LEASE_TTL_MS || ttlMs > MAX_LEASE_TTL_MS)) return false;
  return chain.length <= MAX_CHAIN_TOKENS && CALLER.test(caller);
}

/** Handles a repeated request, in which one of the caller's keys already exists. Returns null for a new request. */
function outcomeOfRetry(context: ApplyContext, command: EnterCommand, keys: readonly Key[]): Work<Outcome> | null {
  const { keySpace, queues } = context.state;
  const existing = keys.find((each) => keySpace.get(each) !== null);
  if (existing === undefined) return null;
  const entry = queues.entry(existing);
  if (entry === null || isDelayed(entry)) return refusal('QUEUE_PLACE_LOST');
  const { mode, permits } = termsOf(entry);
  if (mode === command.terms.mode && permits !== command.terms.permits)
    return refusal('PERMITS_MISMATCH', revision(permits));
  if (!isSameRequest(entry, command)) return refusal('LOCK_TERMS_DIFFER');
  if (command.type === 'timedEnter' && entry.holding && entry.request !== null)
    return startHold(context, command, entry.request) ?? commitKeys(context, entry.request);
  const blocker = entry.request?.entries.find(({ isAdmitted }) => !isAdmitted)?.queue.head ?? null;
  if (command.wait || blocker === null) return outcomeOf(context, entry);
  return { type: 'held', revision: keySpace.revision, holder: describe(blocker) };
}

function isSameRequest({ request }: QueueEntry, { names, terms }: EnterCommand): boolean {
  if (request?.lockCount !== names.length || !request.entries.every(({ id }) => names.includes(id.name))) return false;
  const { mode, weight, delayMs, ttlMs } = request.terms;
  return mode === terms.mode && weight === terms.weight && delayMs === terms.delayMs && ttlMs === terms.ttlMs;
}

function refuseEntry(context: ApplyContext, command: EnterCommand): Outcome | null {
  const { keySpace, queues } = context.state;
  const { leaseId, caller, terms } = command;
  let blocker: QueueEntry | null = null;
  for (const name of command.names) {
    const queue = queues.queue('locks', name);
    if (queue === null) continue;
    if (caller === DEFAULT_CALLER && queues.find({ space: 'locks', name, leaseId }) !== null)
      return refusal('LOCK_TERMS_DIFFER');
    if (terms.mode === 'semaphore' && queue.permits !== null && queue.permits !== terms.permits)
      return refusal('PERMITS_MISMATCH', revision(queue.permits));
    if (!queue.hasRoomFor(terms)) blocker ??= queue.head;
  }
  if (blocker !== null) {
    if (!command.wait) return { type: 'held', revision: keySpace.revision, holder: describe(blocker) };
    const cycle = findDeadlock(queues, command);
    if (cycle !== null) return { type: 'deadlock', revision: keySpace.revision, cycle };
  }
  return lacksRoomInQueues(context, 'locks', command.names) ? refusal('QUOTA_EXCEEDED') : null;
}

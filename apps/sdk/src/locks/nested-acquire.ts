import { MAX_HELD_TOKENS } from '@latchkey/contracts';
import { DeadlockError, hasCode } from '../errors/latchkey-error.js';
import { namesOf, type EntryTarget, type EntryRequest } from './entry-request.js';
import type { HeldEntry } from './held-entry.js';
import type { QueueClient } from './queue-client.js';

const NESTED_ADVICE =
  'The enclosing call holds this lock: pass { reentrant: true } to share it, or use detached() for a task that it does not await';

/** A task that a function starts for its own lock and does not await, such as an event's listener, only needs it to return. */
const OWN_LOCK_TIMEOUT_MS = 1_000;

/** Whether holding `held` gives everything that `wanted` asks for. */
export function covers(held: EntryTarget, wanted: EntryTarget): boolean {
  const names = namesOf(held);
  if (!namesOf(wanted).every((name) => names.includes(name))) return false;
  const { mode = 'exclusive', permits, weight = 1 } = held.kind ?? {};
  if (mode === 'exclusive') return true;
  return mode === wanted.kind?.mode && permits === wanted.kind.permits && weight >= (wanted.kind.weight ?? 1);
}

/**
 * Acquires inside other locks' `run`, and tells the cluster what stays held meanwhile so that it can detect a deadlock. The chain comes
 * from the async context, which an unrelated task can inherit, so a cycle is reported only if it lasts for `deadlockTimeoutMs`.
 */
export async function acquireNested(
  queues: QueueClient,
  request: EntryRequest,
  chain: readonly HeldEntry[],
  deadlockTimeoutMs: number,
): Promise<HeldEntry> {
  const untilMs = queues.nowMs() + (request.waitMs ?? Number.POSITIVE_INFINITY);
  const leftMs = (): number => Math.max(1, untilMs - queues.nowMs());
  const deadlineMs = queues.deadlineMs(request.waitMs);
  if (request.kind === undefined && !queues.isEntryInUse(request)) {
    try {
      // A free lock closes no cycle, and needs no queue entry of its own.
      return await queues.acquire({ ...request, waitMs: 0, deadlineMs: Math.min(deadlineMs, queues.deadlineMs(0)) });
    } catch (error) {
      const mayRecover = hasCode(error, 'UNAVAILABLE', 'OVERLOADED') && queues.nowMs() < untilMs;
      if (!mayRecover && !hasCode(error, 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT')) throw error;
    }
  }
  const heldTokens = chain.slice(-MAX_HELD_TOKENS).map(({ fencingToken }) => fencingToken);
  const isOwnLock = chain.some(({ parts }) => covers(parts, request));
  const timeoutMs = deadlockTimeoutMs || (isOwnLock && request.kind === undefined ? OWN_LOCK_TIMEOUT_MS : 0);
  const withAdvice = (error: unknown): unknown =>
    error instanceof DeadlockError && isOwnLock
      ? new DeadlockError(`${error.message}. ${NESTED_ADVICE}`, { details: error.details })
      : error;
  const wait = (waitMs: number, holding: readonly number[]): Promise<HeldEntry> =>
    queues.acquire({ ...request, waitMs, deadlineMs, kind: { ...request.kind, caller: queues.newCaller(), holding } });
  try {
    return await wait(leftMs(), heldTokens);
  } catch (error) {
    if (timeoutMs === 0 || !hasCode(error, 'DEADLOCK')) throw withAdvice(error);
  }
  try {
    // Half of the wait at most, so that the deadlock is reported before the other callers in the cycle time out.
    return await wait(Math.min(timeoutMs, leftMs() / 2), []);
  } catch (error) {
    if (!hasCode(error, 'LOCK_WAIT_TIMEOUT')) throw error;
  }
  return wait(leftMs(), heldTokens).catch((error: unknown) => Promise.reject(withAdvice(error)));
}

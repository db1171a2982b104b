// Bounds the wait for a pool's connection. Neither `pg` nor TypeORM has a limit by default.
import { UnavailableError } from '../errors/latchkey-error.js';
import { TIMED_OUT, unlessAborted, withTimeout } from '../waiting/races.js';
import { listenForAbort, stopListening } from '../waiting/shared-signal.js';
import { sleep } from '../waiting/sleeps.js';
import type { Lent, Pool } from './connections.js';

/** How long a pool may serve no fenced call. A queue that moves can take longer. */
const MAX_STALL_MS = 30_000;
/** Time to open a connection, also for a caller that does not wait, or whose hold has ended. */
const MIN_WAIT_MS = 2_000;
const MAX_TIMER_MS = 2 ** 31 - 1;

export type PoolWait = {
  /** Each ends the wait at once. */
  readonly signals?: readonly (AbortSignal | undefined)[];
  /** When `waitMs` is over, by `performance.now()`. */
  readonly deadlineMs?: number;
};

const lastServedMs = new WeakMap<object, number>();

/** Calls `take` with a signal that aborts when the caller must give up. A former holder gets time to learn that its token is stale. */
export async function limitingWait<Result>(
  resource: string,
  ended: AbortSignal | undefined,
  { signals = [], deadlineMs = Infinity }: PoolWait,
  take: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const stop = new AbortController();
  const stopAfter = (ms: number, reason: () => unknown): void =>
    void sleep(Math.max(ms, MIN_WAIT_MS), stop.signal).then((isOver) => isOver && stop.abort(reason()));
  const onEnded = (): void => stopAfter(0, () => ended?.reason);
  const onAbort = (): void => stop.abort(signals.find((signal) => signal?.aborted)?.reason);
  const leftMs = deadlineMs - performance.now();
  if (leftMs < MAX_TIMER_MS) stopAfter(leftMs, () => noConnection(resource, 'within waitMs'));
  if (ended?.aborted) onEnded();
  if (signals.some((signal) => signal?.aborted)) onAbort();
  listenForAbort(ended, onEnded);
  for (const signal of signals) listenForAbort(signal, onAbort);
  try {
    return await take(stop.signal);
  } finally {
    stopListening(ended, onEnded);
    for (const signal of signals) stopListening(signal, onAbort);
    stop.abort(null);
  }
}

/** A pool cannot cancel a request, so a connection that comes too late is given back. */
export async function borrow(pool: Pool, resource: string, signal: AbortSignal | undefined): Promise<Lent> {
  signal?.throwIfAborted();
  const taking = pool.take();
  const waiting = unlessAborted(taking, signal);
  try {
    let leftMs = MAX_STALL_MS;
    while ((await withTimeout(waiting, leftMs)) === TIMED_OUT) {
      leftMs = (lastServedMs.get(pool.identity) ?? -Infinity) + MAX_STALL_MS - performance.now();
      if (leftMs <= 0) throw noConnection(resource, `for ${MAX_STALL_MS / 1_000} s`);
    }
    lastServedMs.set(pool.identity, performance.now());
    return await taking;
  } catch (error) {
    taking.then((late) => late.release(false)).catch(() => undefined);
    throw error;
  }
}

const noConnection = (resource: string, when: string): UnavailableError =>
  new UnavailableError(
    `${resource}: the fence's pool gave no connection ${when}. If transactions that wait for locks have them all, take each lock before its transaction begins`,
    { details: { name: resource } },
  );

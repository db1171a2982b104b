import type { Lock } from '@latchkey/sdk';

/** The largest share of the TTL by which a command is stopped early. More would let a short election stop every command. */
const MAX_LEAD = 1 / 4;

/** Short enough that a command which ignores SIGTERM is killed before its lock expires. */
export const defaultKillAfterMs = (ttlMs: number): number => Math.min(1_000, ttlMs * MAX_LEAD);

export type LockEnd = {
  /** Aborts when the command must begin to end. */
  readonly signal: AbortSignal;
  readonly stopWatching: () => void;
};

/**
 * Signals when to stop the command: `killAfterMs` before an unrenewed lock expires (at most `MAX_LEAD` of the TTL), so that it has exited
 * before another client gets the lock. If the lock is revoked, the signal aborts at once.
 */
export function lockEnd(
  lock: Pick<Lock, 'signal' | 'remainingMs'>,
  { ttlMs, killAfterMs }: { readonly ttlMs: number; readonly killAfterMs: number },
): LockEnd {
  const leadMs = Math.min(killAfterMs, ttlMs * MAX_LEAD);
  const controller = new AbortController();
  const onLost = (): void => controller.abort(lock.signal.reason);
  let timer: NodeJS.Timeout | null = null;
  const look = (): void => {
    const leftMs = lock.remainingMs - leadMs;
    if (leftMs <= 0) controller.abort(new Error('it was not renewed in time'));
    else timer = setTimeout(look, leftMs);
  };
  if (lock.signal.aborted) onLost();
  else lock.signal.addEventListener('abort', onLost, { once: true });
  look();
  return {
    signal: controller.signal,
    stopWatching: () => {
      if (timer !== null) clearTimeout(timer);
      lock.signal.removeEventListener('abort', onLost);
    },
  };
}

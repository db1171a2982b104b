import { unanswered } from '../errors/latchkey-error.js';
import type { Clock } from '../ports/clock.js';
import type { KeptLease } from '../session/kept-lease.js';
import type { SessionKeeper } from '../session/session-keeper.js';
import { listenForAbort, stopListening } from '../waiting/shared-signal.js';
import type { EntryRequest } from './entry-request.js';

type Parts = {
  readonly clock: Clock;
  readonly sessions: Pick<SessionKeeper, 'whenReady'>;
  readonly whyUnanswered: () => string;
};

/** Waits for the client's next session. @throws UnavailableError at the deadline; the signal's reason */
export async function nextSession(parts: Parts, request: EntryRequest, deadlineMs: number): Promise<KeptLease> {
  const { signal } = request;
  if (deadlineMs === Number.POSITIVE_INFINITY) return parts.sessions.whenReady(signal);
  signal?.throwIfAborted();
  const gaveUp = new AbortController();
  const timer = parts.clock.setTimer(Math.max(0, deadlineMs - parts.clock.nowMs()), () =>
    gaveUp.abort(unanswered(`${request.name}: timed out waiting for a session`, parts.whyUnanswered())),
  );
  const onAbort = (): void => gaveUp.abort(signal?.reason);
  listenForAbort(signal, onAbort);
  try {
    return await parts.sessions.whenReady(gaveUp.signal);
  } finally {
    timer.cancel();
    stopListening(signal, onAbort);
  }
}

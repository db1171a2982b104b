import { isLockOfJob, UNRETURNED_REPORT_MS, type RequestOf, type WireQueueEntry } from '@latchkey/contracts';
import { hasCode } from '../errors/latchkey-error.js';
import type { Clock } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';
import type { SessionKeeper } from '../session/session-keeper.js';
import type { Sleeps } from '../waiting/sleeps.js';
import { namesOf, type EntryTarget } from './entry-request.js';
import type { LocalMutexes } from './local-mutexes.js';
import { MIN_AGE_MS, REPEAT_MS } from './local-wait-reports.js';

const MAX_REFUSALS_PER_PERIOD = 100;

type Hold = EntryTarget & { readonly fencingToken: number };
type Parts = {
  readonly clock: Clock;
  readonly requests: RequestPort;
  readonly sleeps: Sleeps;
  readonly mutexes: LocalMutexes;
  readonly sessions: Pick<SessionKeeper, 'live'>;
};

function endOf(running: Promise<unknown>): AbortSignal {
  const returned = new AbortController();
  const end = (): void => returned.abort(null);
  running.then(end, end);
  return returned.signal;
}

/** Tells the cluster what only this client knows about a hold, for the list of problems. */
export class HoldReports {
  /** The refusals that were reported in this period. */
  readonly #reported = new Set<string>();
  #periodEndMs = -Infinity;

  constructor(private readonly parts: Parts) {}

  /** A call that does not wait has ended with this error. On the wire, a caller that fails looks like one that only tries. */
  refused(event: 'refused' | 'tried', target: EntryTarget, error: unknown): void {
    if (!hasCode(error, 'LOCK_HELD') || (isLockOfJob(target.name) && !target.name.startsWith('once/'))) return;
    // The wire contract of the code. Only a refusal inside this client lacks `sinceMs`, and the log has all others.
    const { fencingToken, sinceMs }: Partial<WireQueueEntry & { sinceMs: number }> = error.details['holder'] ?? {};
    if (fencingToken === undefined || (event === 'tried' && sinceMs !== undefined)) return;
    const nowMs = this.parts.clock.nowMs();
    const ageMs = sinceMs ?? nowMs - (this.parts.mutexes.holderOf(`locks/${target.name}`)?.parts.grantedAtMs ?? nowMs);
    if (ageMs < MIN_AGE_MS) return;
    if (nowMs >= this.#periodEndMs) {
      this.#reported.clear();
      this.#periodEndMs = nowMs + REPEAT_MS;
    }
    const key = event + fencingToken;
    if (this.#reported.has(key) || this.#reported.size >= MAX_REFUSALS_PER_PERIOD) return;
    this.#reported.add(key);
    this.send(event, { ...target, fencingToken });
  }

  /** Reports a leader's function for as long as it outlives its signal, or until `stopping` aborts. */
  async untilReturned(hold: Hold, running: Promise<unknown>, stopping: AbortSignal): Promise<void> {
    const returned = endOf(running);
    while ((await this.parts.sleeps.sleep(UNRETURNED_REPORT_MS, returned)) && !stopping.aborted)
      this.send('unreturned', hold);
  }

  /** Reports for how long a function of `runOnce` is still known to be healthy, until it ends. Null: nothing is known. */
  async whileWorking(hold: Hold, running: Promise<unknown>, untilMs: () => number | null): Promise<void> {
    for (const returned = endOf(running); await this.parts.sleeps.sleep(UNRETURNED_REPORT_MS, returned);) {
      const knownMs = untilMs();
      if (knownMs !== null) this.send('working', hold, Math.max(0, knownMs - this.parts.clock.nowMs()));
    }
  }

  send(event: RequestOf<'holdReport'>['event'], hold: Hold, limitMs?: number): void {
    const { space, fencingToken } = hold;
    const lease = this.parts.sessions.live?.id;
    const known = {
      ...(lease !== undefined && { lease }),
      ...(limitMs !== undefined && { limitMs: Math.ceil(limitMs) }),
    };
    // A report that is lost changes nothing for the caller.
    this.parts.requests
      .call({ op: 'holdReport', event, space, names: namesOf(hold), fencingToken, ...known })
      .catch(() => undefined);
  }
}

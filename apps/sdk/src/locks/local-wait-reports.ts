import type { Clock, Timer } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';
import type { HeldEntry } from './held-entry.js';
import { HELD_BY_JOBS } from './held-by-jobs.js';

const CHECK_MS = 1_000;
/** A younger hold is far from a problem, and its reports would use up the identity's request rate. */
export const MIN_AGE_MS = 10_000;
/** Well within the minute for which a node remembers a report. */
export const REPEAT_MS = 20_000;

/**
 * Tells the cluster of callers that wait behind this client's own hold of a plain lock. They have no queue entry, so
 * the list of problems would miss a hold that hangs in a service's only replica. The report is a read.
 */
export class LocalWaitReports {
  readonly #reportedAtMs = new WeakMap<HeldEntry, number>();

  constructor(private readonly parts: { readonly clock: Clock; readonly requests: RequestPort }) {}

  /** Follows one wait. Call the result when it ends. A lock that is passed on in time causes no report. */
  begin(holderNow: () => HeldEntry | null): (hasGivenUp: boolean) => void {
    const { clock } = this.parts;
    const watch = (seen: HeldEntry | null): Timer =>
      clock.setTimer(CHECK_MS, () => {
        const holder = holderNow();
        if (holder === seen) this.#report(holder, REPEAT_MS);
        timer = watch(holder);
      });
    let timer = watch(holderNow());
    return (hasGivenUp) => {
      timer.cancel();
      if (hasGivenUp) this.#report(holderNow(), CHECK_MS);
    };
  }

  #report(holder: HeldEntry | null, intervalMs: number): void {
    if (holder?.parts.space !== 'locks' || (HELD_BY_JOBS.has(holder) && !holder.name.startsWith('once/'))) return;
    const { clock, requests } = this.parts;
    const nowMs = clock.nowMs();
    if (nowMs - (holder.parts.grantedAtMs ?? nowMs) < MIN_AGE_MS) return;
    if (nowMs - (this.#reportedAtMs.get(holder) ?? -Infinity) < intervalMs) return;
    this.#reportedAtMs.set(holder, nowMs);
    const { space, name, lease } = holder.parts;
    // A report that is lost changes nothing for the caller.
    requests
      .call({ op: 'lockInspect', space, name, blockersOf: lease.id, consistency: 'serializable' })
      .catch(() => undefined);
  }
}

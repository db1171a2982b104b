import type { ClientBeliefs } from './client-beliefs.js';
import type { AppliedFact, Invariant, Report } from './invariant.js';

/**
 * A lock is not granted to another client while the SDK still reports it as held. This always applies to the SDK's
 * clock-based checks (`assertHeld`, `remainingMs`), and to its abort signal unless the client is paused.
 * Source: FAILURE-MODES 44.
 */
export class LockBeliefs implements Invariant {
  readonly name = 'lockBelief';

  constructor(
    private readonly report: Report,
    private readonly beliefs: () => ClientBeliefs,
  ) {}

  applied({ isFirst, result, nowMs }: AppliedFact): void {
    if (!isFirst || result === null || result.grants.length === 0) return;
    for (const belief of this.beliefs().locks()) {
      const { client, lock, remainingMs, toleranceMs } = belief;
      for (const { space, name, fencingToken } of result.grants) {
        if (lock !== `${space}/${name}` || fencingToken <= belief.fencingToken) continue;
        const isTold = belief.isAborted || belief.isPaused || toleranceMs > 0;
        if (remainingMs <= toleranceMs && isTold) continue;
        const reliance = `${client} relies on it with token ${belief.fencingToken} for another ${remainingMs} ms`;
        this.report(`${lock} was granted with token ${fencingToken} at ${nowMs} ms while ${reliance}`);
      }
    }
  }
}

import { onTestFinished, vi } from 'vitest';
import { CorrectedClock } from '../../../apps/sdk/src/jobs/corrected-clock.js';

/** Stops the clock of jobs at a time of the recording, until the test ends. The nodes keep today's time, so jobs must ignore theirs. */
export function returnTo(nowMs: number): void {
  const spies = [
    vi.spyOn(Date, 'now').mockReturnValue(nowMs),
    vi.spyOn(CorrectedClock.prototype, 'correct').mockReturnValue(),
    vi.spyOn(CorrectedClock.prototype, 'isUnchecked', 'get').mockReturnValue(false),
  ];
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
}

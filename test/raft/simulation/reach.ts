import { expect } from 'vitest';
import { reportOf, simulate } from '../../simulator/index.js';
import type { SimulationResult } from '../../simulator/simulation.js';
import { runsOf, type Series } from './series.js';

/** For tests that only compute, and so take any time on a busy machine. */
export const UNTIL_HUNG = { timeout: 3_600_000 };

/**
 * Takes a run from each series in turn: for `leastRounds`, and then until each event has been in a trace or among the outcomes
 * of roll-outs. Every run must keep the invariants.
 */
export async function reach(
  series: readonly Series[],
  events: readonly string[],
  leastRounds = 1,
): Promise<SimulationResult[]> {
  const missing = new Set(events);
  const results: SimulationResult[] = [];
  const runs = series.flatMap((each) => [...runsOf(each).entries()]).toSorted(([first], [second]) => first - second);
  for (const [round, options] of runs) {
    if (missing.size === 0 && round >= leastRounds) break;
    const result = await simulate(options, ({ what }) => missing.delete(what));
    if (result.violation !== null) expect.fail(reportOf(result));
    for (const outcome of Object.keys(result.rollouts)) missing.delete(outcome);
    results.push(result);
  }
  expect([...missing]).toEqual([]);
  return results;
}

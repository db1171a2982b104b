import type { ResultRow } from '../comparison-results.js';
import { describeGoal, goalOutcomes } from '../goal-outcomes.js';
import { LEADS, TARGETS } from '../goals.js';
import { OURS, RIVALS, describeLosses, lossesIn } from '../verdict.js';
import type { Failure } from '../run-comparison.js';

/** What the table says, in words: where Latchkey loses, which goals it misses, what could not be measured. */
export function resultSummary(rows: readonly ResultRow[], failures: readonly Failure[]): string {
  const isCompared = rows.some(({ bySystem }) => bySystem.has(OURS) && RIVALS.some((rival) => bySystem.has(rival)));
  const losses = describeLosses(lossesIn(rows));
  const verdict = losses.length === 0 ? 'Latchkey is behind nowhere.' : 'Latchkey is behind in:';
  const outcomes = goalOutcomes(rows, [...TARGETS, ...LEADS]);
  const missed = outcomes.filter(({ reached }) => !reached).map(describeGoal);
  return [
    ...section(isCompared ? verdict : 'Latchkey was not compared with anything.', losses),
    ...section(
      `Goals reached: ${outcomes.length - missed.length} of ${outcomes.length} measured.`,
      missed,
      outcomes.length > 0,
    ),
    ...section(
      'Not measured:',
      failures.map(({ system, workload, message }) => `${system}, ${workload}: ${message}`),
      failures.length > 0,
    ),
  ].join('\n');
}

function section(title: string, items: readonly string[], isShown = true): readonly string[] {
  return isShown ? ['', title, ...items.map((item) => `  - ${item}`)] : [];
}

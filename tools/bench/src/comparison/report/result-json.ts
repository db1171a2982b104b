import type { SystemName } from '../../peers/system.js';
import type { Failure, WarmUpRecord } from '../run-comparison.js';
import type { ResultRow } from '../comparison-results.js';
import type { ComparisonSettings } from '../comparison-settings.js';
import type { Machine } from '../machine.js';
import { QUANTITIES } from '../quantity.js';

export type ComparisonReport = {
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  readonly mode: 'full' | 'quick';
  readonly settings: ComparisonSettings;
  readonly machine: Machine;
  readonly systems: readonly { readonly name: SystemName; readonly title: string; readonly version: string }[];
  /** Wanted, but not installed. */
  readonly skipped: readonly { readonly name: string; readonly missing: string }[];
  readonly failures: readonly Failure[];
  readonly warmUps: readonly WarmUpRecord[];
  readonly rows: readonly ResultRow[];
};

/** For programs: every single value, with its unit. */
export function resultJson({ rows, ...report }: ComparisonReport): string {
  const results = rows.map(({ workload, quantity, bySystem }) => {
    const { unit, better } = QUANTITIES[quantity];
    return { workload, quantity, unit, better, systems: Object.fromEntries(bySystem) };
  });
  // The file is published, and a local path means nothing to its readers.
  const settings = { ...report.settings, baseline: undefined };
  return `${JSON.stringify({ ...report, settings, results }, null, 2)}\n`;
}

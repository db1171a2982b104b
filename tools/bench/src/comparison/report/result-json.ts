import type { SystemName } from '../../peers/system.js';
import type { Failure, WarmUpRecord } from '../run-comparison.js';
import type { ResultRow } from '../comparison-results.js';
import type { ComparisonSettings } from '../comparison-settings.js';
import type { Machine } from '../../../../../test/support/measuring/machine.js';
import { QUANTITIES, type Quantity } from '../quantity.js';
import { deviationPercent } from '../spread.js';

export type ComparisonReport = {
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  readonly mode: 'full' | 'quick';
  readonly settings: ComparisonSettings;
  readonly machine: Machine;
  readonly systems: readonly {
    readonly name: SystemName;
    readonly title: string;
    readonly isReplicated?: boolean;
    readonly version: string;
  }[];
  /** Wanted, but not installed. */
  readonly skipped: readonly { readonly name: string; readonly missing: string }[];
  readonly failures: readonly Failure[];
  readonly warmUps: readonly WarmUpRecord[];
  readonly rows: readonly ResultRow[];
};

/** The content of results.json. */
export type ResultFile = Omit<ComparisonReport, 'rows' | 'warmUps'> & {
  readonly unsteady: readonly Pick<WarmUpRecord, 'system' | 'workload'>[];
  readonly results: readonly {
    readonly workload: string;
    readonly quantity: Quantity;
    readonly rounds: number;
    readonly medians: Partial<Record<SystemName, number>>;
    /** How far the furthest round is from the median, in percent of it. */
    readonly spreads: Partial<Record<SystemName, number>>;
  }[];
};

/** The setup of the run and its medians, with one line for each item of a list. */
export function resultJson({ rows, warmUps, ...report }: ComparisonReport): string {
  const unsteady = warmUps.filter(({ isSteady }) => !isSteady).map(({ system, workload }) => ({ system, workload }));
  const results = rows.map(({ workload, quantity, bySystem }) => ({
    workload,
    quantity,
    unit: QUANTITIES[quantity].unit,
    rounds: Math.min(...[...bySystem.values()].map(({ values }) => values.length)),
    medians: Object.fromEntries([...bySystem].map(([system, { median }]) => [system, Number(median.toFixed(3))])),
    spreads: Object.fromEntries([...bySystem].map(([system, spread]) => [system, deviationPercent(spread)])),
  }));
  const fields = Object.entries({ ...report, unsteady, results } satisfies ResultFile).map(
    ([name, value]) => `  "${name}": ${fieldJson(value)}`,
  );
  return `{\n${fields.join(',\n')}\n}\n`;
}

function fieldJson(value: unknown): string {
  if (!Array.isArray(value) || value.length === 0) return JSON.stringify(value);
  return `[\n${value.map((item) => `    ${JSON.stringify(item)}`).join(',\n')}\n  ]`;
}

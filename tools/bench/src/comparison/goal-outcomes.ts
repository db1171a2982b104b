import type { SystemName } from '../peers/system.js';
import type { ResultRow } from './comparison-results.js';
import { QUANTITIES, formatValue, type Quantity } from './quantity.js';
import { OURS } from './verdict.js';

/** A limit on one of Latchkey's figures: a minimum where higher is better, else a maximum. */
export type Goal = {
  /** Default: Latchkey on Postgres. */
  readonly system?: SystemName;
  readonly workload: string;
  readonly quantity: Quantity;
  readonly limit: number;
  /** The limit is a multiple of the best of these systems. */
  readonly peers?: readonly SystemName[];
  /** The limit is a multiple of Latchkey's figure in this workload. */
  readonly ofWorkload?: string;
  /** Judged by the worst round instead of the median. */
  readonly isWorstRound?: boolean;
};

export type GoalOutcome = { readonly goal: Goal; readonly reached: boolean; readonly measured: number };

const isMinimum = ({ quantity }: Goal): boolean => QUANTITIES[quantity].better === 'higher';

/** A goal has an outcome only if every figure that it names was measured. */
export function goalOutcomes(rows: readonly ResultRow[], goals: readonly Goal[]): readonly GoalOutcome[] {
  return goals.flatMap((goal) => {
    const measured = measure(goal, rows);
    const reached = isMinimum(goal) ? measured >= goal.limit : measured <= goal.limit;
    return Number.isNaN(measured) ? [] : [{ goal, measured, reached }];
  });
}

/** NaN if a figure is missing. */
function measure(goal: Goal, rows: readonly ResultRow[]): number {
  const worst = isMinimum(goal) ? 'min' : 'max';
  const figure = (system: SystemName, name = goal.workload): number => {
    const row = rows.find(({ workload, quantity }) => workload === name && quantity === goal.quantity);
    return row?.bySystem.get(system)?.[goal.isWorstRound === true ? worst : 'median'] ?? Number.NaN;
  };
  const ours = goal.system ?? OURS;
  if (goal.ofWorkload !== undefined) return figure(ours) / figure(ours, goal.ofWorkload);
  if (goal.peers === undefined) return figure(ours);
  const theirs = goal.peers.map((peer) => figure(peer));
  return figure(ours) / (isMinimum(goal) ? Math.max(...theirs) : Math.min(...theirs));
}

export function describeSubject({ system = OURS, workload, quantity, isWorstRound }: Goal): string {
  return `${workload}${system === OURS ? '' : `, ${system}`}: ${QUANTITIES[quantity].label}${isWorstRound === true ? ', worst round' : ''}`;
}

export function describeLimit(goal: Goal): string {
  const reference = goal.peers?.join(' and ') ?? (goal.ofWorkload === undefined ? '' : `"${goal.ofWorkload}"`);
  return `${isMinimum(goal) ? '≥' : '≤'} ${describeMeasured({ goal, measured: goal.limit })} ${reference}`.trimEnd();
}

export function describeMeasured({ goal, measured }: Omit<GoalOutcome, 'reached'>): string {
  if (goal.peers !== undefined || goal.ofWorkload !== undefined) return `${measured.toFixed(measured < 0.2 ? 3 : 2)}×`;
  return `${formatValue(goal.quantity, measured)} ${QUANTITIES[goal.quantity].unit}`.trimEnd();
}

export function describeGoal(outcome: GoalOutcome): string {
  return `${describeSubject(outcome.goal)}: ${describeMeasured(outcome)}, goal ${describeLimit(outcome.goal)}`;
}

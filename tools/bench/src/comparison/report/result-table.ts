import type { SystemName } from '../../peers/system.js';
import type { ResultRow } from '../comparison-results.js';
import { QUANTITIES, formatValue } from '../quantity.js';

const NOT_MEASURED = '–';
const COLUMN_GAP = '  ';

/** One block per workload, with a line of medians per quantity. After several rounds, a second line has their range. */
export function resultTable(rows: readonly ResultRow[], systems: readonly SystemName[]): string {
  const header = ['', '', ...systems];
  const body = rows.flatMap((row, position) => {
    const isFirst = rows[position - 1]?.workload !== row.workload;
    const lines = [valueLine(row, systems), ...rangeLine(row, systems)];
    return isFirst ? [[row.workload], ...lines] : lines;
  });
  return alignColumns([header, ...body]);
}

function valueLine(row: ResultRow, systems: readonly SystemName[]): readonly string[] {
  const { label, unit } = QUANTITIES[row.quantity];
  return ['', unit === '' ? label : `${label}, ${unit}`, ...systems.map((system) => valueCell(row, system))];
}

function valueCell(row: ResultRow, system: SystemName): string {
  const spread = row.bySystem.get(system);
  return spread === undefined ? NOT_MEASURED : formatValue(row.quantity, spread.median);
}

function rangeLine(row: ResultRow, systems: readonly SystemName[]): readonly (readonly string[])[] {
  const ranges = systems.map((system) => {
    const spread = row.bySystem.get(system);
    if (spread === undefined || spread.values.length < 2) return '';
    return `${formatValue(row.quantity, spread.min)}–${formatValue(row.quantity, spread.max)}`;
  });
  return ranges.every((range) => range === '') ? [] : [['', '', ...ranges]];
}

/** A line of one cell is a heading and takes no part in the widths. */
function alignColumns(lines: readonly (readonly string[])[]): string {
  const widths: number[] = [];
  for (const line of lines) {
    if (line.length === 1) continue;
    for (const [column, cell] of line.entries()) widths[column] = Math.max(widths[column] ?? 0, cell.length);
  }
  const padded = (cell: string, column: number) =>
    column < 2 ? cell.padEnd(widths[column] ?? 0) : cell.padStart(widths[column] ?? 0);
  return lines.map((line) => (line.length === 1 ? line[0] : line.map(padded).join(COLUMN_GAP).trimEnd())).join('\n');
}

import type { ConfigDiff, ConfigDifference, ReviewedDiff } from '@latchkey/sdk';
import { printable, printableJson } from '../output/printable.js';
import type { Written } from './written.js';

const TYPES = ['added', 'changed', 'removed'] as const;

/** One line per setting, then a summary that ends with `note`. Values are JSON, so that 1 and "1" differ. */
export const diffText = ({ changes }: Pick<ConfigDiff, 'changes'>, note: string): string =>
  [...changes.map(lineOf), summaryOf(changes, note)].join('\n');

export function summaryOf(changes: ConfigDiff['changes'], note: string): string {
  if (changes.length === 0) return 'no changes';
  const counts = TYPES.map((type) => `${changes.filter((change) => change.type === type).length} ${type}`);
  return `${counts.join(', ')} (${note})`;
}

/** The outcome of an import, rollback or undo. */
export const writtenDiff = (diff: ReviewedDiff): Written => ({
  result: diff,
  diff,
  warnings: diff.warnings,
  isUnchanged: diff.changes.length === 0,
  text: (note) => diffText(diff, note),
});

export function lineOf({ key, type, before, after }: ConfigDifference): string {
  if (type === 'added') return `+ ${printable(key)} = ${printableJson(after)}`;
  if (type === 'removed') return `- ${printable(key)} = ${printableJson(before)}`;
  return `~ ${printable(key)} = ${printableJson(before)} -> ${printableJson(after)}`;
}

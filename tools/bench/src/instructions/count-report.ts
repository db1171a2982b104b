import { totalOf, type Costs } from './costs.js';
import type { Count } from './count-build.js';

const MAX_NAME_LENGTH = 100;

const figure = (value: number, signDisplay: 'auto' | 'always' = 'auto'): string =>
  value.toLocaleString('en-US', { maximumFractionDigits: 0, signDisplay }).padStart(10);

/** The costs per operation. With `base`, also their ratios, and the functions that changed most instead of those that cost most. */
export function describeCounts(counts: readonly Count[], top: number, base?: readonly Count[]): string {
  const lists: string[] = [];
  const totals = counts.map((count) => {
    const before = base?.find(({ name }) => name === count.name);
    const column = (unit: string, valueOf: (each: Count) => number, costsOf: (each: Count) => Costs): string => {
      const share = (each: Count | undefined, name: string): number =>
        each === undefined ? 0 : (costsOf(each)[name] ?? 0) / each.operations;
      const largest = Object.keys({ ...costsOf(count), ...(before && costsOf(before)) })
        .map((name) => ({ name, amount: share(count, name) - share(before, name) }))
        .sort((one, other) => Math.abs(other.amount) - Math.abs(one.amount))
        .slice(0, top)
        .map(({ name, amount }) => `${figure(amount, before && 'always')}  ${name.slice(0, MAX_NAME_LENGTH)}`);
      lists.push(`${count.name}: ${unit}`, ...largest, '');
      const value = valueOf(count) / count.operations;
      const ratio = before === undefined ? '' : ` × ${((value * before.operations) / valueOf(before)).toFixed(3)}`;
      return `${figure(value)} ${unit}${ratio}`;
    };
    return [
      count.name.padEnd(24),
      column(
        'instructions',
        ({ instructions }) => totalOf(instructions),
        ({ instructions }) => instructions,
      ),
      column(
        'bytes',
        ({ bytes }) => bytes,
        ({ allocators }) => allocators,
      ),
    ].join('');
  });
  return [...lists, ...totals].join('\n');
}

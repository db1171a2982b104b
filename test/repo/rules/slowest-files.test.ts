import { expect, it, vi } from 'vitest';
import type { TestModule } from 'vitest/node';
import { SlowestFilesReporter } from '../../support/slowest-files-reporter.js';

/** Each file spends half a second in setup and imports, and the given seconds in its tests. */
function report(seconds: readonly number[]): string[] {
  const modules = seconds.map((each) => ({
    relativeModuleId: `${each}.test.ts`,
    diagnostic: () => ({ setupDuration: 100, collectDuration: 400, duration: each * 1000 }),
  }));
  const lines: string[] = [];
  const log = vi.spyOn(console, 'log').mockImplementation((text: string) => lines.push(...text.trimEnd().split('\n')));
  // The reporter reads only these two members.
  // Only Vitest can make a TestModule, so these have just the members that the reporter reads.
  new SlowestFilesReporter().onTestRunEnd(modules as unknown as TestModule[]);
  log.mockRestore();
  return lines;
}

it('lists the ten slowest files, the slowest first', () => {
  expect(report([3, 1, 100, 4, 5, 9, 2, 6, 8, 7, 20, 0])).toEqual([
    'Slowest of 12 files, whose times add up to 171.0 s:',
    '   100.5 s  100.test.ts',
    '    20.5 s  20.test.ts',
    ...[9, 8, 7, 6, 5, 4, 3, 2].map((each) => `     ${each}.5 s  ${each}.test.ts`),
  ]);
});

it('prints nothing for a run of two files', () => {
  expect(report([1, 2])).toEqual([]);
});

import { execFileSync } from 'node:child_process';
import { expect, it, vi } from 'vitest';
import type { TestModule } from 'vitest/node';
import { cpuSeconds } from '../../support/cpu-time.js';
import { SlowestFilesReporter } from '../../support/slowest-files-reporter.js';

/** Each file spends half a second in setup and imports, and the given seconds in its tests, half of them on a CPU. */
function report(seconds: readonly number[]): string[] {
  const modules = seconds.map((each) => ({
    relativeModuleId: `${each}.test.ts`,
    diagnostic: () => ({ setupDuration: 100, collectDuration: 400, duration: each * 1000 }),
    meta: () => ({ cpuSeconds: each / 2 }),
  }));
  vi.stubEnv('SLOWEST_FILES', undefined);
  const lines: string[] = [];
  const log = vi.spyOn(console, 'log').mockImplementation((text: string) => lines.push(...text.trimEnd().split('\n')));
  // Only Vitest can make a TestModule, so these have just the members that the reporter reads.
  new SlowestFilesReporter().onTestRunEnd(modules as unknown as TestModule[]);
  log.mockRestore();
  return lines;
}

it('lists the ten slowest files, the slowest first', () => {
  expect(report([3, 1, 100, 4, 5, 9, 2, 6, 8, 7, 20, 0])).toEqual([
    '      Time       CPU  Slowest files',
    '   100.5 s    50.0 s  100.test.ts',
    '    20.5 s    10.0 s  20.test.ts',
    ...[9, 8, 7, 6, 5, 4, 3, 2].map((each) => `     ${each}.5 s     ${(each / 2).toFixed(1)} s  ${each}.test.ts`),
    '   171.0 s    82.5 s  all 12 files',
  ]);
});

it('prints nothing for a run of two files', () => {
  expect(report([1, 2])).toEqual([]);
});

it('counts the CPU time of a child process', { tags: ['linux'] }, () => {
  const before = cpuSeconds();
  execFileSync(process.execPath, ['--eval', 'while (process.cpuUsage().user < 300_000);']);
  expect(cpuSeconds() - before).toBeGreaterThan(0.25);
});

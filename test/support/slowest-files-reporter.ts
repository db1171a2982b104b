import type { Reporter, TestModule } from 'vitest/node';
import { environmentNumber } from './environment-number.js';

/** For one or two files, Vitest's own summary says as much. */
const FILES_MIN = 3;

/** Lists the slowest files of a run. A file with little CPU time is waiting; one with much has work to share or to drop. */
export class SlowestFilesReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length < FILES_MIN) return;
    const lines = modules
      .toSorted((first, second) => secondsOf(second) - secondsOf(first))
      .slice(0, environmentNumber('SLOWEST_FILES', 10))
      .map((module) => row([module], module.relativeModuleId));
    console.log(
      ['      Time       CPU  Slowest files', ...lines, row(modules, `all ${modules.length} files\n`)].join('\n'),
    );
  }
}

function row(modules: readonly TestModule[], name: string): string {
  const sums = [secondsOf, cpuSecondsOf].map((measure) => modules.reduce((sum, module) => sum + measure(module), 0));
  return `${sums.map((sum) => `${sum.toFixed(1).padStart(8)} s`).join('')}  ${name}`;
}

/** Includes the import, because some files build or start things at the top level. */
function secondsOf(module: TestModule): number {
  const { setupDuration, collectDuration, duration } = module.diagnostic();
  return (setupDuration + collectDuration + duration) / 1000;
}

/** A file whose tests were all skipped has no figure. */
const cpuSecondsOf = (module: TestModule): number => module.meta().cpuSeconds ?? 0;

import type { Reporter, TestModule } from 'vitest/node';

const FILES_SHOWN = 10;
/** For one or two files, Vitest's own summary says as much. */
const FILES_MIN = 3;

/** Lists the slowest files of a run. */
export class SlowestFilesReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length < FILES_MIN) return;
    const lines = modules
      .toSorted((first, second) => secondsOf(second) - secondsOf(first))
      .slice(0, FILES_SHOWN)
      .map((module) => `${secondsOf(module).toFixed(1).padStart(8)} s  ${module.relativeModuleId}`);
    const total = modules.reduce((sum, module) => sum + secondsOf(module), 0);
    console.log(`Slowest of ${modules.length} files, whose times add up to ${total.toFixed(1)} s:`);
    console.log(`${lines.join('\n')}\n`);
  }
}

/** Includes the import, because some files build or start things at the top level. */
function secondsOf(module: TestModule): number {
  const { setupDuration, collectDuration, duration } = module.diagnostic();
  return (setupDuration + collectDuration + duration) / 1000;
}

import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';

/** Lists skipped tests with their reasons. With `FAIL_ON_SKIP=1`, as in CI, any skip fails the run. */
export class SkipReporter implements Reporter {
  private isFiltered = false;

  onInit({ config }: Vitest): void {
    this.isFiltered = config.testNamePattern !== undefined;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    if (this.isFiltered) return failIfNoneRan(modules);
    const linesByReason = new Map<string, Set<string>>();
    // Vitest also marks the tests after a failed hook as skipped; that failure is reported already.
    for (const module of modules.filter((candidate) => candidate.ok())) {
      const skipped = [...module.children.allTests('skipped')];
      const isWholeFile = skipped.length > 1 && skipped.length === [...module.children.allTests()].length;
      for (const test of skipped) {
        const reason = reasonOf(test);
        const line = `  ${module.relativeModuleId} > ${isWholeFile ? `all ${skipped.length} tests` : test.name}`;
        linesByReason.set(reason, (linesByReason.get(reason) ?? new Set<string>()).add(line));
      }
    }
    for (const [reason, lines] of linesByReason) console.log(`Skipped: ${reason}\n${[...lines].sort().join('\n')}\n`);
    if (linesByReason.size > 0 && process.env['FAIL_ON_SKIP'] === '1') {
      console.error('The run fails because tests were skipped and FAIL_ON_SKIP is set.');
      process.exitCode = 1;
    }
  }
}

/** Vitest passes a run whose `-t` matches nothing. */
function failIfNoneRan(modules: readonly TestModule[]): void {
  if (modules.some((module) => !module.ok() || [...module.children.allTests('passed')].length > 0)) return;
  console.error('No test ran: the name pattern matches none, or only skipped ones.');
  process.exitCode = 1;
}

function reasonOf(test: TestCase): string {
  const result = test.result();
  const unmet = test.project.config.tags.find(({ name, skip }) => skip === true && test.tags.includes(name));
  return unmet?.description ?? (result.state === 'skipped' ? result.note : undefined) ?? 'no reason given';
}

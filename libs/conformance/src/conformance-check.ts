/** A test of one guarantee of a port. `run` throws if the adapter violates it. */
export type ConformanceCheck<Factory> = {
  /** The test's title: a situation and its expected result. */
  readonly name: string;
  run(factory: Factory): Promise<void>;
};

/** The two functions of a test runner that are needed: those of vitest, Jest or node:test. */
export type TestRunner = {
  describe(name: string, body: () => void): unknown;
  it(name: string, body: () => Promise<void>): unknown;
};

/**
 * Registers every check as a test.
 *
 * @example
 * import { describe, it } from 'vitest';
 * registerConformance({ describe, it }, 'my log store', logStoreChecks, async () => new MyPlace());
 */
export function registerConformance<Factory>(
  runner: TestRunner,
  subject: string,
  checks: readonly ConformanceCheck<Factory>[],
  factory: Factory,
): void {
  runner.describe(subject, () => {
    for (const check of checks) runner.it(check.name, () => check.run(factory));
  });
}

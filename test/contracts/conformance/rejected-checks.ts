import type { ConformanceCheck } from '@latchkey/conformance';
import { InvariantViolation } from '@latchkey/raft';

/**
 * The names of the checks in which an expectation of the kit fails.
 * @throws any other error, such as a TypeError or a timeout, which does not show that a check has found the defect
 */
export async function rejectedChecks<Factory>(
  checks: readonly ConformanceCheck<Factory>[],
  factory: Factory,
): Promise<readonly string[]> {
  const rejected: string[] = [];
  for (const check of checks) {
    try {
      await check.run(factory);
    } catch (error) {
      const chain = causesOf(error);
      if (chain.some(isFailedExpectation)) rejected.push(check.name);
      // The memory stores assert their own consistency. Other adapters may not, so that is no detection by the kit.
      else if (!chain.some((cause) => cause instanceof InvariantViolation)) throw error;
    }
  }
  return rejected;
}

/** The error and its causes: fast-check wraps what a property throws. */
const causesOf = (error: unknown): Error[] => (error instanceof Error ? [error, ...causesOf(error.cause)] : []);

const isFailedExpectation = ({ name, message }: Error): boolean =>
  name === 'AssertionError' || /^(not so|nothing was thrown): /.test(message);

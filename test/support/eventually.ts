import { vi } from 'vitest';

/** Repeats `check` until it does not throw. The default of `vi.waitFor`, one second, is too short on a busy machine. */
export const eventually = <Result>(check: () => Result | Promise<Result>): Promise<Result> =>
  vi.waitFor(check, { timeout: 60_000, interval: 5 });

import { expect, it, onTestFinished, vi } from 'vitest';
import { LoginProbe } from './login-probe.js';

it('reports a login that hangs, as behind a paused pooler, until it succeeds', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const probe = new LoginProbe({ logInAgain: () => new Promise((resolve) => setTimeout(resolve, 20_000)) });
  const problems: unknown[] = [];
  for (const waitMs of [5_000, 3_000, 17_000]) {
    void probe.runIfDue();
    await vi.advanceTimersByTimeAsync(waitMs);
    problems.push(probe.problem);
  }
  expect(problems).toEqual([null, 'the database does not answer', null]);
});

import { expect, it, onTestFinished, vi } from 'vitest';
import { LoginProbe } from './login-probe.js';

it('reports a login that hangs, as behind a paused pooler, until it succeeds', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const probe = new LoginProbe({ logInAgain: () => new Promise((resolve) => setTimeout(resolve, 20_000)) });
  const problems: unknown[] = [];
  for (const waitMs of [5_000, 3_000, 17_000]) {
    if (probe.isDue(true)) void probe.run();
    await vi.advanceTimersByTimeAsync(waitMs);
    problems.push(probe.problem);
  }
  expect(problems).toEqual([null, 'it still waits for the login', null]);
});

it.for([
  { isWanted: false, fails: false, count: 2 },
  { isWanted: true, fails: false, count: 120 },
  { isWanted: false, fails: true, count: 61 },
])('logs in $count times in ten minutes (asked: $isWanted, refused: $fails)', async ({ isWanted, fails, count }) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const logInAgain = vi.fn(() => (fails ? Promise.reject(new Error('refused')) : Promise.resolve()));
  const probe = new LoginProbe({ logInAgain });
  for (let second = 0; second < 600; second += 1) {
    vi.advanceTimersByTime(1_000);
    if (probe.isDue(isWanted)) await probe.run();
  }
  expect(logInAgain).toHaveBeenCalledTimes(count);
});

import { expect, it, onTestFinished, vi } from 'vitest';
import { FakeClient, FakePostgres } from '../test-support/fake-postgres.js';
import { startWrite } from '../test-support/paused-write.js';

// The SDK captures its timers at import.
vi.mock('node:timers', async (original) => ({
  ...(await original<object>()),
  setTimeout: (callback: (step: unknown) => void, ms: number, step: unknown) => setTimeout(callback, ms, step),
  clearTimeout: (timer: NodeJS.Timeout) => clearTimeout(timer),
}));

it('refuses a statement that has waited for 10 s, and never sends it', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const database = new FakePostgres();
  const client = new FakeClient(database);
  const finish = await startWrite(client);
  const first = client.query('A').catch(String);
  vi.advanceTimersByTime(9_999);
  // The end of a write starts the wait anew.
  client.connection.emit('readyForQuery', { status: 'I' });
  vi.advanceTimersByTime(1);
  expect(vi.getTimerCount()).toBe(1);
  const second = client.query('B');
  vi.advanceTimersByTime(9_999);
  expect(await first).toContain('Pass a pool');
  await Promise.all([finish(String), second]);
  expect([database.commands, vi.getTimerCount()]).toEqual(['BEGIN, FENCE, WRITE, COMMIT, B', 0]);
});

// The unit tests of applications, with a stub for `query`.
import { expect, it, vi } from 'vitest';
import { fencedWrite, guardFence } from './fence-guard.js';
import type { SqlRunner } from './sql-runner.js';

const FENCE = { resource: 'orders/42', token: 7 };
const PASSED = { rows: [{ token: '7' }] };
const verbOf = (text: string): string | undefined => text.split(' ')[0];

it('sends a stub one statement for guardFence', async () => {
  const asked: unknown[] = [];
  await guardFence({ query: (text) => Promise.resolve(asked.push(verbOf(text)) && PASSED) }, FENCE);
  expect(asked).toEqual(['INSERT']);
});

it('takes a deep mock, which has every method, for one connection', async () => {
  const deep = (members: object): SqlRunner =>
    new Proxy(Object(members), { get: (target, name) => target[name] ?? deep(() => undefined) });
  const query = vi.fn<SqlRunner['query']>().mockResolvedValue(PASSED);
  await fencedWrite(deep({ query }), FENCE, (sql) => sql.query('UPDATE orders'));
  expect(query.mock.calls.map(([text]) => verbOf(text))).toEqual(['SELECT', 'BEGIN', 'INSERT', 'UPDATE', 'COMMIT']);
});

it('works with a stub that throws for statements that it does not know', async () => {
  const query = (text: string): Promise<unknown> => {
    if (!/^(BEGIN|INSERT|COMMIT)/.test(text)) throw new Error(`unexpected: ${text}`);
    return Promise.resolve(PASSED);
  };
  expect(await fencedWrite({ query }, FENCE, (_sql) => Promise.resolve('done'))).toBe('done');
});

it('takes nothing for a stub that executes the fence', async () => {
  const query = vi.fn<SqlRunner['query']>().mockResolvedValue({ rows: [{ token: '7', executed: 1 }] });
  await expect(fencedWrite({ query }, FENCE, (sql) => sql.query('UPDATE orders'))).rejects.toThrow('cannot tell');
  expect(query.mock.calls.map(([text]) => verbOf(text))).toEqual(['SELECT', 'BEGIN', 'INSERT', 'ROLLBACK']);
});

import { describe, expect, it, vi } from 'vitest';
import { brandError } from '../errors/error-brand.js';
import { FakeClient, FakePostgres, FENCE } from '../test-support/fake-postgres.js';
import { StaleFencingTokenError, type Fence } from './fence-check.js';
import * as check from './fence-check.js';
import type { SqlRunner } from './sql-runner.js';

const raiseFence = (sql: SqlRunner, fence: Fence) => check.raiseFence({ sql, isOwnObject: true }, fence);
const checkAgain = (sql: SqlRunner, fence: Fence) => check.checkAgain({ sql, isOwnObject: true }, fence);

type Wrap = (rows: { token: string }[]) => unknown;

/** The verdicts on a new token, on the same one again, and on a lower one. */
async function verdicts(wrap: Wrap): Promise<unknown[]> {
  const client = new FakeClient(new FakePostgres());
  const sql: SqlRunner = { query: async (text, values) => wrap(Object(await client.query(text, values)).rows) };
  const found = [];
  for (const token of [7, 7, 6]) found.push(await raiseFence(sql, { ...FENCE, token }).catch(({ name }) => name));
  return found;
}

describe('the check of a fence', () => {
  it.each(
    Object.entries<Wrap>({
      'an object with rows': (rows) => ({ rows }),
      'rows beside their count': (rows) => [rows, rows.length],
      'renamed columns': (rows) => rows.map(({ token }) => ({ Token: token })),
      'rows that are lists': (rows) => rows.map(({ token }) => [token]),
      'empty rows in a list of results': (rows) => [{ rows: rows.map(() => []) }],
    }),
  )('decides as the database did, from %s', async (_, wrap) => {
    expect(await verdicts(wrap)).toEqual([true, true, 'StaleFencingTokenError']);
  });

  it.each(
    Object.entries<Wrap>({
      nothing: () => undefined,
      'a count in a list': (rows) => [rows.length],
      'a constant row': () => [{ token: '-5' }],
    }),
  )('passes no token if the result is %s', async (_, wrap) => {
    expect(await verdicts(wrap)).toEqual(['TypeError', 'TypeError', 'TypeError']);
  });

  it.each([
    [[{}, {}], []],
    [[{}], undefined],
  ])('passes no token after the result %j, if that of a refusal is %j', async (result, refusal) => {
    const query = vi.fn<SqlRunner['query']>().mockResolvedValueOnce(result).mockResolvedValueOnce(refusal);
    await expect(raiseFence({ query }, FENCE)).rejects.toThrow('cannot be checked');
  });

  it.each(['7', 7, 7n])('takes one statement if the token comes back as %o', async (token) => {
    const query = vi.fn<SqlRunner['query']>().mockResolvedValue([{ token }]);
    expect(await raiseFence({ query }, FENCE)).toBe(false);
    expect(query.mock.calls).toEqual([[expect.stringContaining('INSERT INTO latchkey_fence'), [FENCE.resource, 7]]]);
  });

  it('refuses after one statement, and names the fence', async () => {
    const query = vi.fn<SqlRunner['query']>().mockResolvedValue([]);
    await expect(raiseFence({ query }, FENCE)).rejects.toMatchObject({ code: 'STALE_FENCING_TOKEN', details: FENCE });
    expect(query).toHaveBeenCalledTimes(1);
  });
});

it('recognises the refusal of another copy of the SDK', () => {
  class Copy extends Error {}
  brandError(Copy, 'StaleFencingTokenError');
  expect(new Copy()).toBeInstanceOf(StaleFencingTokenError);
});

describe('a second check', () => {
  it('says in the message and the stack of a refusal that writes may be stored', async () => {
    const error = await checkAgain({ query: () => Promise.resolve([]) }, { resource: '$&', token: 7 }).catch(Object);
    expect(error).toBeInstanceOf(StaleFencingTokenError);
    expect(error.message).toMatch(/^\$&: token 7 is older.*its writes may be stored$/);
    expect(error.stack).toContain(error.message);
  });

  it('says so in a process that keeps no stacks', async () => {
    const stale = Object.assign(new StaleFencingTokenError(FENCE), { stack: undefined });
    await expect(checkAgain({ query: () => Promise.reject(stale) }, FENCE)).rejects.toThrow('may be stored');
  });

  it('leaves any other error as it is', async () => {
    await expect(checkAgain({ query: () => Promise.reject(new Error('gone')) }, FENCE)).rejects.toThrow(/^gone$/);
  });
});

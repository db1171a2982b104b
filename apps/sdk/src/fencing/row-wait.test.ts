import { describe, expect, it } from 'vitest';
import { fakeHold } from '../test-support/fake-holds.js';
import { FENCE, nameOf, selected } from '../test-support/fake-postgres.js';
import { raiseFence } from './fence-check.js';
import { fenceSql } from './fence-sql.js';
import type { SqlRunner } from './sql-runner.js';

/** A connection that lists its statements, and marks the checks that limit their wait. */
function connection(sent: string[], mayLimit: boolean, driver?: object) {
  const query: SqlRunner['query'] = (text) => {
    sent.push(text.includes('lock_timeout') ? 'LIMITED' : nameOf(text));
    return Promise.resolve(nameOf(text) === 'FENCE' ? [{ token: FENCE.token }] : selected(String(mayLimit)));
  };
  return { sql: { query, driver }, isOwnObject: false };
}

describe("the wait for a fence's row", () => {
  it.each([
    [Infinity, 2 ** 31 - 1],
    [1_500.2, 1_501],
    // Postgres would take 0 for no limit.
    [0, 1],
  ])('under a hold with %d ms left is at most %i ms', (limitMs, waitMs) => {
    const statement = fenceSql({ resource: 'job', token: fakeHold({ limitMs }).fencingToken });
    expect(statement).toMatch(new RegExp(`SET LOCAL lock_timeout.*least\\(${waitMs}, .*INSERT.*own_wait`, 's'));
  });

  it.each([
    [true, ['allowed?', 'LIMITED', 'LIMITED']],
    [false, ['allowed?', 'FENCE', 'allowed?', 'FENCE']],
  ])('is limited only if the database allows that (%s)', async (mayLimit, statements) => {
    const sent: string[] = [];
    const client = connection(sent, mayLimit);
    for (let count = 0; count < 2; count += 1) await raiseFence(client, FENCE);
    expect(sent).toEqual(statements);
  });

  it('asks once for all runners of a TypeORM driver', async () => {
    const [sent, driver] = [[], {}];
    for (let count = 0; count < 2; count += 1) await raiseFence(connection(sent, true, driver), FENCE);
    expect(sent).toEqual(['allowed?', 'LIMITED', 'LIMITED']);
  });

  it('ends as the wait for a lock does', async () => {
    const cause = Object.assign(new Error('lock timeout'), { code: '55P03' });
    const checking = raiseFence({ sql: { query: () => Promise.reject(cause) }, isOwnObject: true }, FENCE);
    await expect(checking).rejects.toMatchObject({
      code: 'LOCK_WAIT_TIMEOUT',
      details: { name: FENCE.resource },
      cause,
    });
  });
});

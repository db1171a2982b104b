import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { catchWarnings, FakeClient, FakePostgres, FENCE, planned } from '../test-support/fake-postgres.js';
import { StaleFencingTokenError } from './fence-check.js';
import { duringLoan, lend, newLoan } from './lent-client.js';

const warnings = catchWarnings();

function borrow(members: object = {}, connection: object = {}) {
  const database = new FakePostgres();
  const client = { query: vi.fn<(...args: unknown[]) => Promise<string>>().mockResolvedValue('sent'), ...members };
  const loan = newLoan(Object({ sql: new FakeClient(database), ...connection }), FENCE);
  return { database, client, loan, lent: Object(lend(client, loan)) };
}

const UNFENCED = { isUnfenced: () => true };

describe('a lent client', () => {
  it.each([{}, { isUnfenced: () => false }])('sends a statement at once in its transaction (%#)', (connection) => {
    const { client, lent } = borrow({}, connection);
    void lent.query('WRITE', [1]);
    expect(client.query.mock.calls).toEqual([['WRITE', [1]]]);
  });

  it('cannot be released, and keeps a wrapper of its query to itself', async () => {
    const release = vi.fn<() => void>();
    const { client, lent } = borrow({ release });
    const { query } = client;
    await expect(lent.release()).resolves.toBeUndefined();
    Object.assign(lent, { query: planned, note: 'kept' });
    expect(release).not.toHaveBeenCalled();
    expect([client, lent.query, lent.note]).toEqual([{ query, release, note: 'kept' }, planned, 'kept']);
  });

  it("lends the members that lead to TypeORM's connection, and no others", async () => {
    const [queryRunner, manager, other] = [{ query: planned }, { query: planned }, {}];
    const { client, lent, loan } = borrow({ queryRunner, manager, other });
    Object.assign(queryRunner, { manager: client });
    loan.hasEnded = true;
    for (const member of [lent.queryRunner, lent.manager]) await expect(member.query('')).rejects.toThrow('has ended');
    expect(lent.queryRunner.manager).toBe(lent);
    expect(lent.other).toBe(other);
    expect(borrow().lent.manager).toBeUndefined();
  });

  it.each(['getRepository', 'getTreeRepository'])(
    'lends what %s returns, and asks the manager itself',
    async (name) => {
      const get = vi.fn<(target: string) => object>().mockReturnValue({ query: planned });
      const { client, lent, loan } = borrow({ [name]: get });
      loan.hasEnded = true;
      await expect(lent[name]('notes').query('')).rejects.toThrow('has ended');
      expect([get.mock.contexts[0] === client, get.mock.calls, borrow().lent[name]]).toEqual([
        true,
        [['notes']],
        undefined,
      ]);
    },
  );

  it('refuses a statement after the loan in each form of pg, without a check', async () => {
    const { database, client, lent, loan } = borrow({}, UNFENCED);
    await duringLoan(loan, () => Promise.resolve());
    await expect(lent.query('WRITE')).rejects.toThrow('has ended');
    expect(String(await new Promise((done) => lent.query('WRITE', [], done)))).toContain('has ended');
    expect(String(await new Promise((callback) => lent.query({ callback })))).toContain('has ended');
    expect(() => lent.query({ submit: planned })).toThrow('has ended');
    expect([client.query.mock.calls, database.log]).toEqual([[], []]);
  });

  it('refuses a statement if pg has seen its transaction end, without a check', async () => {
    const { database, lent } = borrow({ getTransactionStatus: () => 'I' }, UNFENCED);
    await expect(lent.query('WRITE')).rejects.toThrow('has ended');
    expect(database.log).toEqual([]);
  });
});

describe('a statement after the end of the fenced transaction', () => {
  it('is sent only while the fence passes', async () => {
    const { database, client, lent } = borrow({}, UNFENCED);
    expect(await lent.query('WRITE')).toBe('sent');
    database.overtake();
    await expect(lent.query('WRITE')).rejects.toThrow(StaleFencingTokenError);
    expect(await new Promise((done) => lent.query('WRITE', done))).toBeInstanceOf(StaleFencingTokenError);
    expect(client.query).toHaveBeenCalledTimes(1);
  });

  it('is not sent if the loan ends during the check', async () => {
    const { lent, loan } = borrow({}, UNFENCED);
    const writing = lent.query('WRITE');
    loan.hasEnded = true;
    await expect(writing).rejects.toThrow('has ended');
  });

  it('can roll back a transaction that has failed', async () => {
    const { database, lent } = borrow({}, UNFENCED);
    database.script['FENCE'] = () => Promise.reject({ code: '25P02' });
    expect(await lent.query('ROLLBACK')).toBe('sent');
  });

  it('is sent at once if it is a cursor', () => {
    const { client, lent } = borrow({}, UNFENCED);
    void lent.query({ submit: planned });
    expect(client.query).toHaveBeenCalledTimes(1);
  });
});

it.each([
  [false, false, []],
  [true, true, []],
  [true, false, ['FENCE_UNUSED_CONNECTION']],
])('a callback that waits (%s) and uses its connection (%s) is warned of %j', async (waits, uses, expected) => {
  const { lent, loan } = borrow();
  await duringLoan(loan, async () => {
    if (waits) await nextTurn();
    if (uses) await lent.query('WRITE');
  });
  expect(warnings()).toEqual(expected);
});

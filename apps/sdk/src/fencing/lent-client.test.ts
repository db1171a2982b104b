import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { catchWarnings, planned } from '../test-support/fake-postgres.js';
import { duringLoan, lend, poolLoan } from './lent-client.js';

const warnings = catchWarnings();

function borrow(members: object = {}) {
  const client = { query: vi.fn<(...args: unknown[]) => Promise<string>>().mockResolvedValue('sent'), ...members };
  const loan = poolLoan();
  return { client, loan, lent: Object(lend(client, loan)) };
}

describe('a lent client', () => {
  it('sends a statement at once', () => {
    const { client, lent } = borrow();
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

  it('refuses a statement after the loan in each form of pg', async () => {
    const { client, lent, loan } = borrow();
    await duringLoan(loan, () => Promise.resolve());
    await expect(lent.query('WRITE')).rejects.toThrow('has ended');
    expect(String(await new Promise((done) => lent.query('WRITE', [], done)))).toContain('has ended');
    expect(String(await new Promise((callback) => lent.query({ callback })))).toContain('has ended');
    expect(() => lent.query({ submit: planned })).toThrow('has ended');
    expect(client.query).not.toHaveBeenCalled();
  });

  it('refuses a statement if pg has seen its transaction end', async () => {
    await expect(borrow({ getTransactionStatus: () => 'I' }).lent.query('WRITE')).rejects.toThrow('has ended');
  });

  it.each([0, 1])(
    'leaves a runner with %i transactions active only in one, after a refusal',
    async (transactionDepth) => {
      const { client, lent, loan } = borrow({ transactionDepth, isTransactionActive: true });
      loan.hasEnded = true;
      await lent.query('WRITE').catch(String);
      expect(client).toMatchObject({ isTransactionActive: true });
      await expect(lent.query('START TRANSACTION')).rejects.toThrow('has ended');
      expect(client).toMatchObject({ isTransactionActive: transactionDepth > 0 });
    },
  );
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

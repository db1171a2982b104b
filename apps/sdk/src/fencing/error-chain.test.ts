import { expect, it } from 'vitest';
import { errorChain, hasSqlState } from './error-chain.js';

it.each([
  ['TypeORM', { driverError: { code: '25P02' } }],
  ['Sequelize', { original: { code: '25P02' } }],
  ['Prisma', { code: 'P2010', meta: { driverAdapterError: { cause: { originalCode: '25P02' } } } }],
])('finds the SQLSTATE in an error of %s', (_, error) => {
  expect([hasSqlState(error, '25P02'), hasSqlState(error, '25P01')]).toEqual([true, false]);
});

it('lists only objects as wrapped errors', () => {
  const error = { cause: 'text', parent: null };
  expect(errorChain(error)).toEqual([error]);
});

it('lists at most 1,000 errors', () => {
  expect(errorChain({ errors: Array.from({ length: 1_000 }, () => ({})) })).toHaveLength(1_000);
});

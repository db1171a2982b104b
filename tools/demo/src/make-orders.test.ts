import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { ORDERS } from './config.js';
import { makeOrders } from './make-orders.js';

it('generates the same orders in every process, each with an id of its own', () => {
  const orders = makeOrders();
  const lines = orders.map((order) => `${Object.values(order).join()}\n`).join('');
  expect(createHash('sha256').update(lines).digest('hex')).toBe(
    'af2d5862bb001f7a36450e75840725322e9baf9994c383b8331b330eda8c162d',
  );
  expect(new Set(orders.map(({ id }) => id)).size).toBe(ORDERS.count);
});

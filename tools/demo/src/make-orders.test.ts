import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { ORDERS } from './config.js';
import { makeOrders } from './make-orders.js';

it('generates the same orders in every process, each with an id of its own', () => {
  const orders = makeOrders();
  const lines = orders.map((order) => `${Object.values(order).join()}\n`).join('');
  expect(createHash('sha256').update(lines).digest('hex')).toBe(
    '56a8d94b0ad3df9d5ca14b2a526bd0b13312a45945249094bfff1bdf07893690',
  );
  expect(new Set(orders.map(({ id }) => id)).size).toBe(ORDERS.count);
});

import { ORDERS } from './config.js';
import { Random } from '../../../test/simulator/world/random.js';

/** `handlingMs` is how long a worker takes for the order. */
export type Order = {
  readonly id: string;
  readonly customer: string;
  readonly sku: string;
  readonly quantity: number;
  readonly amountCents: number;
  readonly handlingMs: number;
};

const CUSTOMERS = 400;
const SKUS = ['anvil', 'bolt', 'crate', 'drill', 'easel', 'flask', 'gasket', 'hinge'] as const;
const MAX_QUANTITY = 12;
const MAX_PRICE_CENTS = 25_000;

/** The orders come from a fixed seed, so the demo and each of its workers generate the same ones. */
export function makeOrders(): readonly Order[] {
  const { seed, count, minHandlingMs, maxHandlingMs } = ORDERS;
  const random = new Random(seed, 'orders');
  return Array.from({ length: count }, (_, at) => {
    const quantity = random.integer(1, MAX_QUANTITY);
    return {
      id: `o-${String(at + 1).padStart(5, '0')}`,
      customer: `c-${String(random.integer(1, CUSTOMERS)).padStart(4, '0')}`,
      sku: random.pick(SKUS),
      quantity,
      amountCents: quantity * random.integer(1, MAX_PRICE_CENTS),
      handlingMs: random.integer(minHandlingMs, maxHandlingMs),
    };
  });
}

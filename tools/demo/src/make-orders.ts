import { ORDERS } from './config.js';
import { seededRandom } from './random.js';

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
  const random = seededRandom(seed);
  const between = (least: number, most: number): number => least + Math.floor(random() * (most - least + 1));
  return Array.from({ length: count }, (_, at) => {
    const quantity = between(1, MAX_QUANTITY);
    return {
      id: `o-${String(at + 1).padStart(5, '0')}`,
      customer: `c-${String(between(1, CUSTOMERS)).padStart(4, '0')}`,
      sku: SKUS[between(0, SKUS.length - 1)] ?? SKUS[0],
      quantity,
      amountCents: quantity * between(1, MAX_PRICE_CENTS),
      handlingMs: between(minHandlingMs, maxHandlingMs),
    };
  });
}

import { seededRandom } from '@latchkey/raft';

const TWO_POW_32 = 2 ** 32;

/**
 * Draws from the core's seeded generator. Each part of the simulation has its own stream, named by `label`, so that
 * an extra draw in one part does not affect the others.
 */
export class Random {
  /** Uniform in [0, 1). */
  readonly next: () => number;

  constructor(seed: number, label: string) {
    this.next = seededRandom(seed, label);
  }

  /** Draws nothing for a probability of 0. */
  chance(probability: number): boolean {
    return probability > 0 && this.next() < probability;
  }

  between(min: number, max: number): number {
    return min + this.next() * (max - min);
  }

  /** Both ends included. */
  integer(min: number, max: number): number {
    return min + Math.floor(this.next() * (max - min + 1));
  }

  /** A natural number below 2^48. */
  bits48(): number {
    return this.integer(0, 2 ** 16 - 1) * TWO_POW_32 + this.integer(0, TWO_POW_32 - 1);
  }

  /** Cut off at ten times the mean. */
  exponential(mean: number): number {
    return Math.min(10, -Math.log(1 - this.next())) * mean;
  }

  /** @throws RangeError for an empty list */
  pick<Element>(elements: readonly Element[]): Element {
    const element = elements[Math.floor(this.next() * elements.length)];
    if (element === undefined) throw new RangeError('nothing to pick from');
    return element;
  }

  shuffled<Element>(elements: readonly Element[]): Element[] {
    return elements
      .map((element) => ({ element, rank: this.next() }))
      .sort((left, right) => left.rank - right.rank)
      .map(({ element }) => element);
  }
}

/** FNV-1a. */
export function hashOf(text: string): number {
  let value = 0x811c9dc5;
  for (let position = 0; position < text.length; position += 1) {
    value = Math.imul(value ^ text.charCodeAt(position), 0x01000193) >>> 0;
  }
  return value;
}

import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';

/** A tester lasts as long as the process, which test files share. */
let isAdded = false;

/**
 * Speeds up `toEqual`, which otherwise makes several objects for each byte. The tester only confirms equality, by Node's stricter
 * rules, so Vitest still judges and describes every difference.
 */
export function compareBytesNatively(): void {
  if (isAdded) return;
  isAdded = true;
  expect.addEqualityTesters([
    (first, second) => (first instanceof Uint8Array && isDeepStrictEqual(first, second) ? true : undefined),
  ]);
}

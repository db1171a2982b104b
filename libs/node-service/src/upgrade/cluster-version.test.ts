import { expect, it } from 'vitest';
import { isTooOld } from './cluster-version.js';

it.each([
  ['0.2.0', 5, false],
  ['0.2.0', 6, true],
  ['0.3.0', 6, false],
  ['0.3.0', 7, true],
  ['0.4.0', 7, false],
])('tells whether build %s must be upgraded for cluster version %i: %s', (build, version, expected) => {
  expect(isTooOld(build, version)).toBe(expected);
});

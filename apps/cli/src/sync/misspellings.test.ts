import { expect, it } from 'vitest';
import { areAlike } from './misspellings.js';

it.each([
  ['port', 80, 'prot', 81, true],
  ['PORT', 80, 'PROT', '80', true],
  ['poolSize', 1, 'pool_size', 'x', true],
  ['poolSize', 1, 'poolSzie', 2, true],
  ['timeout', 5, 'timeoutMs', 5_000, true],
  ['timeout', 5, 'requestTimeout', 5, true],
  ['maxRetries', 9, 'maxRetry', 9, true],
  ['timeout', 30, 'timout', '45s', true],
  ['port', 80, 'supportEmail', 'a@example.com', false],
  ['port', 80, 'reportLimit', 80, false],
  ['port', 80, 'sort', 'name', false],
  ['PORT', '80', 'PORTAL', 'shop', false],
  ['max', 100, 'maxRetries', 3, false],
  ['minPoolSize', 1, 'maxPoolSize', 9, false],
  ['enableFoo', true, 'enableBar', true, false],
  ['host1', 'a', 'host2', 'b', false],
])('%s: %j, replaced by an unused %s: %j, looks misspelt: %s', (...[old, before, path, value, expected]) => {
  expect(areAlike({ namespace: 'a', path: old, value: before }, { namespace: 'a', path, value }, true)).toBe(expected);
});

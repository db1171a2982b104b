import { expect, it } from 'vitest';
import { areAlike, mayBeAnotherWord } from './misspellings.js';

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

it.each([
  ['port', 'sort', 80, true],
  ['port', 'report', 80, true],
  ['db/host', 'db/cost', 80, true],
  ['maxRate', 'maxDate', 5, true],
  ['checkout-eu', 'checkout-us', 80, true],
  ['size', 'side', 5, true],
  ['retries', 'entries', 80, true],
  ['cache/ingress', 'cache/egress', 5, true],
  ['retries', 'ertries', 5, false],
  ['retries', 'retrys', 5, false],
  ['port', 'porr', 80, false],
  ['port', 'oprt', 5, false],
  ['port', 'prt', 5, false],
  ['max', 'maximum', 5, false],
  ['timeout', 'rimeout', 5, false],
])('%s: 80, replaced by %s: %j, may be another word: %s', (old, path, value, expected) => {
  expect(mayBeAnotherWord({ namespace: 'a', path: old, value: 80 }, { namespace: 'a', path, value })).toBe(expected);
});

import { expect, it } from 'vitest';
import { leaseDeadlineMs } from './lease-deadline.js';

it('gives a lease up 20 ms and 1% before its TTL has passed since the renewal was sent', () => {
  expect(leaseDeadlineMs(500, 10_000)).toBe(10_380);
});

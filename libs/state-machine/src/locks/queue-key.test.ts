import { describe, expect, it } from 'vitest';
import { placeOfKey, queueKey, unpaddedQueueKey } from './queue-key.js';
import { lease } from '../test-support/commands.js';

const PLACE = { space: 'locks', name: 'orders/42', leaseId: lease(0xabc) } as const;

describe('key of a place in a queue', () => {
  it('is read back in both spellings: ours, and the one of other etcd clients', () => {
    expect(queueKey(PLACE)).toBe('locks/orders/42/0000000000000abc');
    expect(unpaddedQueueKey(PLACE)).toBe('locks/orders/42/abc');
    expect(placeOfKey(queueKey(PLACE), PLACE.leaseId)).toEqual(PLACE);
    expect(placeOfKey(unpaddedQueueKey(PLACE), PLACE.leaseId)).toEqual(PLACE);
  });

  it('of an election names the election', () => {
    const leaseId = lease(0x1f);
    expect(placeOfKey('elections/scheduler/1f', leaseId)).toEqual({ space: 'elections', name: 'scheduler', leaseId });
  });

  it.each([
    'locks',
    'locks/',
    'locks/abc',
    'locks//abc',
    'lockss/a/abc',
    'config/a/abc',
    'locks/a/',
    'locks/a/abd',
    'locks/a/0abc',
    'locks/a/ABC',
    'locks/a/00000000000000abc',
    'locks/a/0000000000000abc/',
  ])('is not %s', (other) => {
    expect(placeOfKey(other, PLACE.leaseId)).toBeNull();
  });
});

import { describe, expect, it } from 'vitest';
import { entryIdOfKey, queueKey, unpaddedQueueKey } from './queue-key.js';
import { lease } from '../test-support/commands.js';

const ENTRY_ID = { space: 'locks', name: 'orders/42', leaseId: lease(0xabc) } as const;

describe('key of a queue entry', () => {
  it('is read back in both spellings: ours, and the one of other etcd clients', () => {
    expect(queueKey(ENTRY_ID)).toBe('locks/orders/42/0000000000000abc');
    expect(unpaddedQueueKey(ENTRY_ID)).toBe('locks/orders/42/abc');
    expect(entryIdOfKey(queueKey(ENTRY_ID), ENTRY_ID.leaseId)).toEqual(ENTRY_ID);
    expect(entryIdOfKey(unpaddedQueueKey(ENTRY_ID), ENTRY_ID.leaseId)).toEqual(ENTRY_ID);
  });

  it('of an election names the election', () => {
    const leaseId = lease(0x1f);
    expect(entryIdOfKey('elections/scheduler/1f', leaseId)).toEqual({ space: 'elections', name: 'scheduler', leaseId });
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
    expect(entryIdOfKey(other, ENTRY_ID.leaseId)).toBeNull();
  });
});

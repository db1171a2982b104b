import { describe, expect, it } from 'vitest';
import { key, revision } from '../ids.js';
import { StateInvariantViolation } from '../invariant.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import { lease } from '../test-support/commands.js';
import { Queues } from './queues.js';

const recordOf = (number: number, createdAt: number): KeyRecord => ({
  key: key(`locks/orders/${lease(number)}`),
  value: new Uint8Array(0),
  createRevision: revision(createdAt),
  modRevision: revision(createdAt),
  version: 1,
  leaseId: lease(number),
  updatedAtMs: 0,
});

/** Lease n enters in the nth of these revisions. */
function entered(...revisions: number[]): Queues {
  const queues = new Queues();
  for (const [index, createdAt] of revisions.entries())
    queues.follow({ type: 'put', record: recordOf(index + 1, createdAt), previous: null });
  queues.settle();
  return queues;
}

describe('a queue', () => {
  it.each([[[2]], [[2, 3]]])('with the tokens %j has only the first among its holders', (tokens) => {
    const queue = entered(...tokens).queue('locks', 'orders');
    expect(queue?.holders().map(({ record }) => record.createRevision)).toEqual([2]);
  });

  it.each([4, 5])('stops the node rather than let token %i follow token 5', (token) => {
    expect(() => entered(5, token)).toThrow(StateInvariantViolation);
  });

  it('is named in the error if its restored keys have the same token', () => {
    const queues = new Queues();
    for (const number of [1, 2]) queues.enterRestored(recordOf(number, 7), lease(number));
    expect(() => queues.settleRestored().next()).toThrow('in one revision: orders');
  });
});

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { collectWholeHeap } from '../../../../test/support/heap.js';
import { revision } from '../ids.js';
import { keepOutcome, outcomeOf } from './kept-outcome.js';
import { outcomeBytes } from './outcome-bytes.js';
import type { OperationOutcome, Outcome } from '../outcomes.js';
import { arbitraryOutcome } from '../test-support/arbitrary-outcome.js';
import { del, grant, txn } from '../test-support/commands.js';
import { expectSame } from '../test-support/expect-same.js';
import { TestMachine } from '../test-support/test-machine.js';

const SEED = 4_310;
const PROPERTY_RUNS = 300;
const MAX_RESPONSES = 80;
const NESTED = 8;
/** With `NESTED`, this makes a transaction as large as `limits.ts` allows. */
const OPERATIONS_OF_EACH = 119;
const REQUESTS = 300;
const MAX_BYTES_PER_REQUEST = 16 * 1024;

const times = <Element>(count: number, element: Element): Element[] => Array.from({ length: count }, () => element);
const largest = txn([], times(NESTED, txn([], times(OPERATIONS_OF_EACH, del('none')))));

const nothingDeleted: OperationOutcome = { type: 'deleted', revision: revision(7), deletedCount: 0, previous: [] };

function bytesInUse(): number {
  collectWholeHeap();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

describe('answers that are remembered for exactly-once', () => {
  it.each([
    ['an idempotency key', (machine: TestMachine, number: number) => [machine.withKey(`r${number}`, largest)]],
    ['a session', (machine: TestMachine, number: number) => machine.session(1, 0, new Map([[number, largest]]))],
  ])('of %s take little memory, though they answer a thousand operations each', (_origin, request) => {
    const machine = new TestMachine();
    machine.run(grant(1));
    const first = request(machine, 1);
    const before = bytesInUse();
    for (let number = 2; number <= REQUESTS; number += 1) request(machine, number);
    expect((bytesInUse() - before) / REQUESTS).toBeLessThan(MAX_BYTES_PER_REQUEST);
    expectSame(request(machine, 1), first);
  });

  it('equal the original outcome and have the same size, for any number of responses', async () => {
    const responses = fc.oneof(
      { weight: 20, arbitrary: fc.constant(nothingDeleted) },
      {
        weight: 1,
        arbitrary: arbitraryOutcome.filter(
          (outcome) => outcome.type === 'put' || outcome.type === 'deleted' || outcome.type === 'transaction',
        ),
      },
    );
    const outcomes = fc
      .array(responses, { maxLength: MAX_RESPONSES, size: 'max' })
      .map((all): Outcome => ({ type: 'transaction', revision: revision(7), succeeded: true, responses: all }));
    let encodedCount = 0;
    await fc.assert(
      fc.property(outcomes, (outcome) => {
        const kept = keepOutcome(outcome);
        if (kept !== outcome) encodedCount += 1;
        expectSame(outcomeOf(kept), outcome);
        expect(outcomeBytes(outcomeOf(kept))).toBe(outcomeBytes(outcome));
      }),
      { seed: SEED, numRuns: PROPERTY_RUNS },
    );
    expect(encodedCount).toBeGreaterThan(0);
    expect(encodedCount).toBeLessThan(PROPERTY_RUNS);
  });
});

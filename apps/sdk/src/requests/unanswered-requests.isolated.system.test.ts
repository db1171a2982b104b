import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { bytesOfOldObjects, collectWholeHeap } from '../../../../test/support/heap.js';
import type { PendingRequest } from './pending-request.js';
import { UnansweredRequests } from './unanswered-requests.js';

const SEED = 1;
const RUNS = 300;
const MAX_STEPS = 400;

const requestOf = (id: number): PendingRequest => ({
  id,
  rank: id,
  kind: 'read',
  request: { op: 'get', key: 'k' },
  bytes: 0,
  refresh: null,
  session: null,
  deadlineMs: 0,
  sent: false,
  maybeDone: false,
  cancelled: false,
  lastError: null,
  internalErrors: 0,
  earlier: null,
  later: null,
  resolve: () => undefined,
  reject: () => undefined,
});

/** So many at a time, in a client that is busy. */
const IN_FLIGHT = 512;
const ANSWERED = 100_000;
const FEW_BYTES = 4 * 1024 * 1024;

describe('unanswered requests', () => {
  it('are those that were added and not taken out, whichever are answered first', async () => {
    const step = fc.oneof({ weight: 3, arbitrary: fc.constant('add' as const) }, { weight: 2, arbitrary: fc.nat() });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: MAX_STEPS, size: 'max' }), (steps) => {
        const unanswered = new UnansweredRequests();
        const model: PendingRequest[] = [];
        let lastId = 0;
        for (const each of steps) {
          if (each === 'add') {
            const request = requestOf((lastId += 1));
            unanswered.add(request);
            model.push(request);
          } else {
            const [request] = model.splice(each % Math.max(1, model.length), 1);
            if (request === undefined) continue;
            unanswered.delete(request);
            expect(unanswered.has(request.id)).toBe(false);
          }
          expect(unanswered.size).toBe(model.length);
        }
        expect(unanswered.all()).toEqual(model);
        for (const request of model) expect(unanswered.get(request.id)).toBe(request);
      }),
      { seed: SEED, numRuns: RUNS },
    );
  });

  it('keep one that waits for hours while a million others come and go', () => {
    const unanswered = new UnansweredRequests();
    const patient = requestOf(1);
    unanswered.add(patient);
    for (let id = 2; id <= 1_000_000; id += 1) {
      const request = requestOf(id);
      unanswered.add(request);
      unanswered.delete(request);
    }
    expect(unanswered.all()).toEqual([patient]);
    expect(unanswered.get(1)).toBe(patient);
    unanswered.delete(patient);
    expect(unanswered.size).toBe(0);
  });

  it('leave no trace among the old objects of a busy client once they are answered', () => {
    const unanswered = new UnansweredRequests();
    for (let id = 1; id <= IN_FLIGHT; id += 1) unanswered.add(requestOf(id));
    collectWholeHeap();
    const before = bytesOfOldObjects();
    for (let id = IN_FLIGHT + 1; id <= ANSWERED; id += 1) {
      const oldest = unanswered.get(id - IN_FLIGHT);
      if (oldest !== undefined) unanswered.delete(oldest);
      unanswered.add(requestOf(id));
    }
    expect(unanswered.size).toBe(IN_FLIGHT);
    expect(bytesOfOldObjects() - before).toBeLessThan(FEW_BYTES);
  });
});

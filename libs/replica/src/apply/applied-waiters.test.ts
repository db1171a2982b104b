import { logIndex } from '@latchkey/raft';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { AppliedWaiters } from './applied-waiters.js';

const small = fc.integer({ min: 1, max: 6 });
const steps = fc.array(fc.tuple(fc.constantFrom('add', 'add', 'add', 'applied', 'expire', 'failAll'), small, small), {
  minLength: 20,
});

it('ends each wait once: when its index is applied and no sooner, at its deadline, or at a failure', async () => {
  const property = fc.property(steps, (script) => {
    const waiters = new AppliedWaiters();
    const ended: string[] = [];
    let open: { readonly id: number; readonly index: number; readonly deadlineMs: number }[] = [];
    for (const [id, [step, index, timeMs]] of script.entries()) {
      if (step === 'add') {
        open = [...open, { id, index, deadlineMs: timeMs }].sort((one, other) => one.index - other.index);
        waiters.add({
          index: logIndex(index),
          deadlineMs: timeMs,
          resolve: (applied) => ended.push(`${id} applied ${applied}`),
          reject: ({ message }) => ended.push(`${id} ${message}`),
          onTimeout: () => new Error('expire'),
        });
      } else if (step === 'applied') waiters.applied(logIndex(index));
      else if (step === 'expire') waiters.expire(timeMs);
      else waiters.failAll(new Error(step));
      const due = open.filter(
        (each) =>
          ({ add: false, applied: each.index <= index, expire: each.deadlineMs <= timeMs, failAll: true })[step],
      );
      open = open.filter((each) => !due.includes(each));
      expect(ended.splice(0)).toEqual(
        due.map((each) => `${each.id} ${step === 'applied' ? `${step} ${index}` : step}`),
      );
      expect(waiters.size).toBe(open.length);
      expect(waiters.nextDeadlineMs()).toBeLessThanOrEqual(Math.min(...open.map(({ deadlineMs }) => deadlineMs)));
      expect(waiters.nextDeadlineMs()).toBeGreaterThan(step === 'expire' ? timeMs : step === 'failAll' ? 6 : 0);
    }
  });
  await fc.assert(property, { numRuns: 30 });
});

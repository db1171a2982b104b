import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DenseSet } from './dense-set.js';

it('has the members that a Set would have', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.boolean(), fc.nat(4)), { minLength: 10 }), (steps) => {
      const members = Array.from({ length: 5 }, (_, name) => ({ name, index: -1 }));
      const [dense, model] = [new DenseSet<(typeof members)[number]>(), new Set<object>()];
      for (const [isAdded, name] of steps) {
        const member = members[name] ?? expect.unreachable();
        if (!isAdded) for (const set of [dense, model]) set.delete(member);
        else if (!model.has(member)) for (const set of [dense, model]) set.add(member);
        expect(members.map((each) => dense.has(each))).toEqual(members.map((each) => model.has(each)));
        expect([dense.size, new Set(dense)]).toEqual([model.size, model]);
      }
    }),
    { numRuns: 20 },
  );
});

it('visits every member while they are deleted', () => {
  const dense = new DenseSet<{ index: number }>();
  for (let count = 0; count < 3; count += 1) dense.add({ index: -1 });
  for (const member of dense) dense.delete(member);
  expect(dense.size).toBe(0);
});

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { revision } from '../ids.js';
import { prefixRange } from './key-range.js';
import { compact, del, delPrefix, put } from '../test-support/commands.js';
import { TestMachine } from '../test-support/test-machine.js';

const RUNS = 300;
const LIMITS = [0, 1, 3, 100];

const name = fc.constantFrom('a', 'b/1', 'b/2', 'b/3', 'c', 'd');
const command = fc.oneof(
  { weight: 5, arbitrary: name.map((key) => put(key, key)) },
  { weight: 2, arbitrary: name.map((key) => del(key)) },
  { weight: 1, arbitrary: fc.constant(delPrefix('b/')) },
);

it('reads a range at each older revision as it was when that revision was current', async () => {
  await fc.assert(
    fc.property(fc.array(command, { minLength: 1, maxLength: 40 }), fc.nat(), (commands, compacted) => {
      const machine = new TestMachine();
      const asked = (prefix: string, limit: number, at: number | null) =>
        machine.state.range({
          ...{ range: prefixRange(prefix), limit, keysOnly: false },
          revision: at === null ? null : revision(at),
        });
      const seen = new Map<string, unknown>();
      for (const each of commands) {
        machine.run(each);
        for (const prefix of ['', 'b/'])
          for (const limit of LIMITS)
            seen.set(JSON.stringify([prefix, limit, machine.state.revision]), asked(prefix, limit, null));
      }
      const oldest = 2 + (compacted % machine.state.revision);
      if (oldest <= machine.state.revision) machine.run(compact(oldest));
      for (const [question, answer] of seen) {
        const [prefix, limit, at] = JSON.parse(question) as [string, number, number];
        if (at < machine.state.compactRevision) continue;
        expect(asked(prefix, limit, at), question).toEqual(answer);
      }
    }),
    { numRuns: RUNS },
  );
});

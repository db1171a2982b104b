import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BEHAVIOURS, CURRENT_BEHAVIOUR, type Behaviour } from '../migrations/behaviour-flags.js';
import type { Command, CommandBatch } from '../commands.js';
import { MAX_KEY_BYTES } from '../limits.js';
import { StateMachine } from '../state-machine.js';
import { arbitraryBatch } from '../test-support/arbitrary-batch.js';
import { anyCommand, LEASES } from '../test-support/arbitrary-history.js';
import { enter, grant, lease, leave, put } from '../test-support/commands.js';
import { everythingReadable } from '../test-support/everything-readable.js';
import { withPlainRecords } from '../test-support/expect-same.js';
import { BatchGroup, decodeEntry, MAX_GROUP_BYTES } from './batch-group.js';
import { encodeCommandBatch } from './command-batch-codec.js';

const plain = (...commands: Command[]): CommandBatch => ({ origin: { type: 'none' }, commands });
const ofSession = (session: number, sequence: number, command: Command): CommandBatch => ({
  origin: { type: 'session', leaseId: lease(session), acknowledgedThrough: sequence >> 1, sequences: [sequence] },
  commands: [command],
});

const group = new BatchGroup();

function encode(batches: readonly CommandBatch[], behaviour: Behaviour = CURRENT_BEHAVIOUR): Uint8Array {
  for (const batch of batches) expect(group.add(batch)).toBe(true);
  return group.take(behaviour).slice();
}

function apply(machine: StateMachine, batches: readonly CommandBatch[]) {
  let result = machine.beginApply({
    index: machine.lastApplied + 1,
    term: 1,
    proposedAtMs: 1,
    command: encode(batches),
  });
  while (result === null) result = machine.continueApply();
  return result;
}

describe('the encoding of a group of batches', () => {
  it('reads back, and is that of earlier releases for a single batch', async () => {
    await fc.assert(
      fc.property(arbitraryBatch, fc.array(arbitraryBatch, { maxLength: 3 }), (first, others) => {
        fc.pre([first, ...others].every((batch) => encodeCommandBatch(batch).length < MAX_GROUP_BYTES / 5));
        expect(decodeEntry(encode([first, ...others]))).toEqual([first, ...others]);
        expect(encode([first])).toEqual(encodeCommandBatch(first));
      }),
    );
  });

  it('is stable, and malformed under earlier behaviours', () => {
    expect([...encode([plain(), plain()], BEHAVIOURS.plans)]).toEqual([7, 65, 0, 2, 0, 0, 0, 2, 0, 0]);
    expect(decodeEntry(encode([plain(), plain()], BEHAVIOURS.fleet))).toEqual([null]);
  });

  it('keeps the other batches if one is too large, cannot be encoded or cannot be decoded', () => {
    const valid = plain(put('a', '1'));
    group.add(valid);
    expect(group.add(plain(put('a', 'x'.repeat(MAX_GROUP_BYTES))))).toBe(false);
    expect(() => group.add(plain(put('€', '')))).toThrow('a character above 255');
    expect(decodeEntry(encode([plain(put('k'.repeat(MAX_KEY_BYTES + 1), '')), valid]))).toEqual([valid, null, valid]);
  });

  it('confines a changed byte to its batch, and refuses an entry that ends inside one', () => {
    const batches = [plain(put('a', '1')), plain(put('b', 'x'.repeat(200)))] as const;
    const bytes = encode(batches);
    const firstEnd = 3 + encodeCommandBatch(batches[0]).length;
    for (let at = 4; at < firstEnd; at += 1)
      for (const byte of [0, 2, 100, 255]) expect(decodeEntry(bytes.with(at, byte))[1]).toEqual(batches[1]);
    for (let end = 0; end < bytes.length; end += 1)
      expect(decodeEntry(bytes.subarray(0, end))).toEqual([end === firstEnd ? batches[0] : null]);
  });
});

describe('applying a group of batches', () => {
  const anyBatch = fc.oneof(
    fc.array(anyCommand, { maxLength: 3 }).map((commands) => plain(...commands)),
    fc.tuple(fc.constantFrom(...LEASES), fc.integer({ min: 1, max: 8 }), anyCommand).map((each) => ofSession(...each)),
    fc.record({
      origin: fc.record({ type: fc.constant('idempotencyKey' as const), idempotencyKey: fc.constantFrom('a', 'b') }),
      commands: fc.tuple(anyCommand),
    }),
  );

  it.each([0, Infinity])('has the effect of an entry for each, with %d records per step', async (workPerStep) => {
    await fc.assert(
      fc.property(fc.array(anyBatch, { minLength: 1, maxLength: 30, size: 'max' }), (generated) => {
        const batches = [plain(...LEASES.map((number) => grant(number))), ...generated];
        const [grouped, separate] = [new StateMachine({ workPerStep }), new StateMachine()];
        const results = batches.map((batch) => apply(separate, [batch]));
        const lists = (['outcomes', 'revisions', 'grants', 'leaseChanges', 'evictions'] as const).map((name) => [
          name,
          results.flatMap((result): readonly unknown[] => result[name] ?? []),
        ]);
        const expected = { ...Object.fromEntries(lists), outcomesByBatch: results.map(({ outcomes }) => outcomes) };
        expect(withPlainRecords({ evictions: [], ...apply(grouped, batches) })).toEqual(withPlainRecords(expected));
        expect(everythingReadable(grouped)).toEqual({ ...everythingReadable(separate), numbers: expect.anything() });
      }),
    );
  });

  it("counts a release without a session as an eviction, also right after the holder's own batch", () => {
    const batches = [plain(grant(1)), ofSession(1, 1, enter('a', 1)), plain(leave('a', 1))];
    expect(apply(new StateMachine(), batches).evictions).toHaveLength(1);
  });
});

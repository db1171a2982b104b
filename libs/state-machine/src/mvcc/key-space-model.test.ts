import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { holds } from '../apply/comparisons.js';
import type { Comparison } from '../commands.js';
import { key, revision } from '../ids.js';
import { bytes, lease } from '../test-support/commands.js';
import { prefixRange, singleKey } from './key-range.js';
import { emptyContent } from './key-space-content.js';
import { KeySpace } from './key-space.js';
import { chargedBytes } from './stored-record.js';

const NAMES = ['a', 'b', 'c'];
const ALL = prefixRange('');

type Row = { key: string; createRevision: number; modRevision: number; version: number };
type Rows = readonly Row[];

const write = (space: KeySpace, name: string, value = '', leaseNumber = 0): unknown =>
  space.put(key(name), { content: bytes(value), leaseId: leaseNumber === 0 ? null : lease(leaseNumber) }, 0);

/** Keeps the rows of every revision that has been reached. */
class Model {
  readonly past = new Map<number, Rows>([[1, []]]);
  readonly gaps: { after: number; to: number }[] = [];
  revision = 1;
  compacted = 0;

  get rows(): Rows {
    return this.past.get(this.revision) ?? [];
  }

  reach(next: number, rows: Rows): void {
    this.past.set((this.revision = next), rows);
  }

  skipTo(to: number): void {
    this.gaps.push({ after: this.revision, to });
    this.reach(to, this.rows);
  }

  /** @param changes by name, true for a put and false for a deletion */
  commit(changes: ReadonlyMap<string, boolean>): void {
    const modRevision = this.revision + 1;
    const rows = NAMES.flatMap((name): Row[] => {
      const row = this.rows.find((each) => each.key === name);
      if (changes.get(name) !== true) return row === undefined || changes.has(name) ? [] : [row];
      const { createRevision = modRevision, version = 0 } = row ?? {};
      return [{ key: name, createRevision, modRevision, version: version + 1 }];
    });
    if (JSON.stringify(rows) !== JSON.stringify(this.rows)) this.reach(modRevision, rows);
  }
}

const steps = fc.oneof(
  { weight: 4, arbitrary: fc.array(fc.tuple(fc.constantFrom(...NAMES), fc.boolean()), { maxLength: 3 }) },
  fc.record({ skipBy: fc.integer({ min: -1, max: 3 }) }),
  fc.record({ compactAgo: fc.nat(3) }),
);

function take(space: KeySpace, model: Model, step: typeof steps extends fc.Arbitrary<infer Step> ? Step : never): void {
  if (Array.isArray(step)) {
    const [changes, frozen, before] = [new Map(step), space.freeze(), model.rows];
    for (const [name, isPut] of changes) void (isPut ? write(space, name) : space.delete(key(name), 0));
    model.commit(changes);
    expect(space.pendingRevision).toBe(model.revision);
    space.commit(0);
    expect(frozen.rangeNow({ range: ALL, limit: 0, keysOnly: true }).records).toMatchObject(before);
    space.thaw();
  } else if ('skipBy' in step) {
    space.skipTo(revision(model.revision + step.skipBy));
    if (step.skipBy > 0) model.skipTo(model.revision + step.skipBy);
  } else {
    const wanted = [...model.past.keys()].at(-1 - step.compactAgo) ?? 1;
    expect(space.compact(revision(wanted)) === null).toBe(wanted > model.compacted);
    model.compacted = Math.max(model.compacted, wanted);
  }
  space.sweep();
}

function expectPast(space: KeySpace, model: Model): void {
  for (let at = 1; at <= model.revision + 1; at += 1) {
    const rows = at < model.compacted ? undefined : model.past.get(at);
    const refused = { code: at > model.revision ? 'FUTURE_REVISION' : 'COMPACTED' };
    const range = space.range({ range: ALL, limit: 2, keysOnly: false, revision: revision(at) });
    expect([range, space.getAt(key('a'), revision(at))]).toMatchObject(
      rows === undefined
        ? [refused, refused]
        : [
            { records: rows.slice(0, 2), count: rows.length, more: rows.length > 2 },
            rows.find((row) => row.key === 'a') ?? null,
          ],
    );
    if (rows !== undefined) expect(space.recordAt(key('a'), revision(at))).toBe(space.getAt(key('a'), revision(at)));
  }
  expect(space.gaps).toEqual(model.gaps.filter(({ to }) => to > model.compacted));
}

it('a key space gives each write the next revision, and reads as a copy of every revision would', async () => {
  const law = fc.property(fc.array(steps, { minLength: 5, maxLength: 15 }), (plan) => {
    const [space, model] = [KeySpace.empty(), new Model()];
    for (const step of plan) take(space, model, step);
    expectPast(space, model);
    const liveBytes = NAMES.reduce((sum, name) => sum + chargedBytes(space.get(key(name))), 0);
    expect([space.revision, space.liveBytes, space.liveCount(ALL)]).toEqual([
      model.revision,
      liveBytes,
      model.rows.length,
    ]);
  });
  await fc.assert(law, { numRuns: 40 });
});

it('counts writes back over a jump, which is no write', () => {
  const space = KeySpace.empty();
  for (const to of [10, 20]) {
    space.skipTo(revision(to));
    write(space, 'a');
    space.commit(0);
  }
  expect([0, 1, 2, 3].map((count) => space.revisionAgo(count))).toEqual([21, 20, 10, 0]);
});

it('does not make readable again what a restored checkpoint lacks, while it replays an earlier compaction', () => {
  const space = new KeySpace({ ...emptyContent(0), revision: revision(9), readableFrom: revision(7) });
  space.compact(revision(5));
  expect([space.compactRevision, space.getAt(key('a'), revision(6))]).toMatchObject([5, { code: 'COMPACTED' }]);
});

describe('a condition of a transaction', () => {
  const resultsOf = (range: Comparison['range'], fields: Pick<Comparison, 'target' | 'operand'>): string[] => {
    const space = KeySpace.empty();
    write(space, 'a', 'mm', 5);
    write(space, 'b', 'mn');
    space.commit(0);
    return (['less', 'equal', 'greater', 'notEqual'] as const).filter((result) =>
      holds(space, { range, result, ...fields } as Comparison),
    );
  };
  const [LESS, EQUAL, GREATER] = [['less', 'notEqual'], ['equal'], ['greater', 'notEqual']];

  it.each<readonly [string, Comparison['target'], Comparison['operand'], string[]]>([
    ['a', 'value', bytes('mm'), EQUAL],
    ['a', 'value', bytes('m'), GREATER],
    ['a', 'value', bytes('mm\0'), LESS],
    ['a', 'value', bytes('lz'), GREATER],
    ['a', 'value', bytes('n'), LESS],
    ['a', 'lease', lease(4), GREATER],
    ['a', 'lease', lease(5), EQUAL],
    ['a', 'lease', lease(6), LESS],
    ['a', 'lease', null, GREATER],
    ['b', 'lease', null, EQUAL],
    ['a', 'createRevision', 1, GREATER],
    ['a', 'modRevision', 2, EQUAL],
    ['a', 'version', 2, LESS],
    ['none', 'lease', null, EQUAL],
    ['none', 'version', 1, LESS],
    ['none', 'value', bytes(''), []],
  ])('on the key %s orders its %s against %j', (name, target, operand, results) => {
    expect(resultsOf(singleKey(key(name)), { target, operand })).toEqual(results);
  });

  it('on a range holds only if it does for every value, or for zeros if there is none', () => {
    expect(resultsOf(ALL, { target: 'value', operand: bytes('mm') })).toEqual([]);
    expect(resultsOf(ALL, { target: 'value', operand: bytes('m') })).toEqual(GREATER);
    expect(resultsOf({ start: 'a0', end: null }, { target: 'value', operand: bytes('mn') })).toEqual(EQUAL);
    expect(resultsOf({ start: '', end: '\0' }, { target: 'version', operand: 0 })).toEqual(EQUAL);
  });
});

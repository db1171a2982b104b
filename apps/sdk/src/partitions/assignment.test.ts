import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assign, type Assignee, type Assignment } from './assignment.js';

const numbered = (count: number) => Array.from({ length: count }, (_, index) => String(index));
const member = (id: string, settled = true): Assignee => ({ id, settled, max: Infinity, stuck: [] });
const movesBetween = (before: Assignment, after: Assignment) =>
  [...after].flatMap(([id, names]) => names.filter((name) => before.get(id)?.includes(name) !== true)).length;

/** The previous assignment may have unknown members, unknown names and repeats. */
const someNames = fc.array(fc.nat(70).map(String), { maxLength: 40 });
const situations = fc.record({
  names: fc.nat(60).map(numbered),
  members: fc
    .array(
      fc.record({
        settled: fc.boolean(),
        max: fc.oneof(fc.constant(Infinity), fc.nat(20)),
        stuck: fc.oneof(fc.constant<string[]>([]), someNames),
      }),
    )
    .map((list) => list.map((each, index) => ({ ...each, id: `m${index}` }))),
  previous: fc.array(someNames).map((lists) => new Map(lists.map((names, index) => [`m${index}`, names]))),
});

describe('the assignment', () => {
  it('gives each name to one member within its max, balances the settled ones, and is then stable', async () => {
    await fc.assert(
      fc.property(situations, ({ names, members, previous }) => {
        const result = assign(names, members, previous);
        const all = [...result.values()].flat();
        expect(all.toSorted()).toEqual(names.filter((name) => all.includes(name)).sort());
        expect(all.length).toBe(
          Math.min(
            names.length,
            members.reduce((sum, { max }) => sum + max, 0),
          ),
        );
        const shares = members.map((each) => ({ ...each, share: result.get(each.id) ?? [] }));
        for (const { share, max, settled, stuck } of shares) {
          expect(share.length).toBeLessThanOrEqual(max);
          // What it should have taken: from a fuller member, or from one that is stuck on it.
          const due = shares.flatMap((other) =>
            settled && stuck.length === 0 && other.share.length > share.length + 1
              ? other.share
              : other.share.filter((name) => other.stuck.includes(name)),
          );
          expect(due.filter((name) => share.length < max && !stuck.includes(name))).toEqual([]);
        }
        expect(assign(names, members, result)).toEqual(result);
      }),
    );
  });

  it('passes on each failing name that another member can take, fills the members, and is then stable', async () => {
    const failedOn = fc.uniqueArray(
      fc.nat(5).map((index) => `m${index}`),
      { minLength: 1 },
    );
    const record = fc.record({
      failures: fc.integer({ min: 3, max: 9 }),
      failedOn,
      ranMs: fc.nat(0),
      error: fc.constant(''),
    });
    const histories = fc.array(fc.tuple(fc.nat(20).map(String), record)).map((list) => ({ failures: new Map(list) }));
    const limits = fc.array(fc.option(fc.nat(3), { nil: undefined }));
    await fc.assert(
      fc.property(situations, histories, limits, ({ names, previous, ...given }, history, limit) => {
        const members = given.members.map((each, index) => ({ ...each, limit: limit[index] }));
        const result = assign(names, members, previous, history);
        const all = [...result.values()].flat();
        const expected = Math.min(
          names.length,
          members.reduce((sum, { max }) => sum + max, 0),
        );
        expect([all.length, new Set(all).size]).toEqual([expected, expected]);
        const roomy = members.filter(({ id, max }) => Number(result.get(id)?.length) < max);
        for (const [id, share] of result)
          for (const name of share.filter((each) => history.failures.get(each)?.failedOn.at(-1) === id))
            expect(roomy.filter((other) => other.id !== id && !other.stuck.includes(name))).toEqual([]);
        expect(assign(names, members, result, history)).toEqual(result);
      }),
      { numRuns: 500 },
    );
  });

  const groups = fc.tuple(fc.integer({ min: 1, max: 200 }), fc.integer({ min: 1, max: 12 })).map(([count, size]) => {
    const [names, members] = [numbered(count), numbered(size).map((id) => member(id))];
    return { names, members, before: assign(names, members, new Map()) };
  });

  it("moves only a newcomer's share, once it has settled, and only a leaver's share", async () => {
    await fc.assert(
      fc.property(groups, ({ names, members, before }) => {
        const moves = (now: Assignee[]) => movesBetween(before, assign(names, now, before));
        expect(moves([...members, member('new', false)])).toBe(0);
        expect(moves([...members, member('new')])).toBe(Math.floor(names.length / (members.length + 1)));
        expect(moves(members.slice(1))).toBe(members.length > 1 ? before.get('0')?.length : 0);
      }),
    );
  });

  it('moves each name once in a start-first deploy, in either order', async () => {
    await fc.assert(
      fc.property(groups, fc.boolean(), ({ names, members, before }, isReversed) => {
        let [living, current, moves] = [members, before, 0];
        for (const old of isReversed ? members.toReversed() : members) {
          living = [...living.filter((each) => each !== old), member(`new${old.id}`, false)];
          const next = assign(names, living, current);
          [current, moves] = [next, moves + movesBetween(current, next)];
        }
        expect(moves).toBe(names.length);
      }),
    );
  });

  it('balances with the names that are not pinned', () => {
    const previous = new Map([['a', numbered(4)]]);
    expect(
      assign(numbered(4), [member('a'), member('b')], previous, { pinned: new Set(['1', '2', '3']) }).get('b'),
    ).toEqual(['0']);
  });

  it('gives a member with a stuck handler only the names for which no other has room', () => {
    const members = [member('a'), { ...member('b'), stuck: ['1'] }];
    expect(assign(numbered(2), members, new Map([['a', numbered(2)]])).get('b')).toEqual([]);
    expect(assign(numbered(4), members, new Map()).get('b')).toEqual([]);
    expect(assign(numbered(4), members.with(0, { ...member('a'), max: 3 }), new Map()).get('b')).toEqual(['3']);
  });
});

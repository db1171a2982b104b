import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { hashOf, HashTable } from './hash-table.js';
import { KeyMap } from './key-map.js';

const PROPERTY_RUNS = 150;
/** Pairs of keys with the same hash. */
const TWINS = [
  ['tuyfh5h', 'bp077t7'],
  ['85ufj44', 'u3yl3oe'],
];
const KEYS = [...TWINS.flat(), ...Array.from({ length: 300 }, (_, number) => `key/${number}`)];

type Subject = Pick<KeyMap<string, number>, 'get' | 'set' | 'delete'>;

/** Long runs of keys make a table grow and shrink; short ones meet the twins and the cached search. */
const scripts = fc.array(
  fc.record({
    actions: fc.array(fc.constantFrom('get', 'set', 'delete'), { minLength: 1, maxLength: 3 }),
    start: fc.oneof(fc.nat(3), fc.nat(KEYS.length)),
    count: fc.oneof(fc.constant(1), fc.nat(KEYS.length)),
  }),
  { maxLength: 40, size: 'max' },
);

function expectLikeMap<Tested extends Subject>(
  create: () => Tested,
  check: (tested: Tested, model: Map<string, number>) => void,
): void {
  const property = fc.property(scripts, (script) => {
    const run = (subject: Subject): string => {
      const results: unknown[] = [];
      for (const { actions, start, count } of script)
        for (const key of KEYS.slice(start, start + count))
          for (const action of actions)
            if (action === 'set') subject.set(key, results.push(null));
            else results.push(subject[action](key));
      return JSON.stringify([results, KEYS.map((key) => subject.get(key))]);
    };
    const [tested, model] = [create(), new Map<string, number>()];
    expect(run(tested)).toBe(run(model));
    check(tested, model);
  });
  fc.assert(property, { numRuns: PROPERTY_RUNS });
}

describe('hash table', () => {
  it('answers like a Map, also for keys with equal hashes', () => {
    for (const twins of TWINS) expect(new Set(twins.map(hashOf)).size).toBe(1);
    expectLikeMap(
      () => new HashTable<string, number>([]),
      (table, model) => {
        expect(Object.fromEntries(table)).toEqual(Object.fromEntries(model));
        expect([table.size, table.isLopsided]).toEqual([model.size, false]);
      },
    );
  });

  it('keeps its searches short for numbered keys, and for one that comes and goes', () => {
    const table = new HashTable(
      Array.from({ length: 40_000 }, (_, number): [string, number] => [`key/${number}`, number]),
    );
    for (let round = 0; round < 1_000; round += 1) {
      table.get('key/0');
      table.set('lock', round);
      table.delete('lock');
    }
    expect(table.isLopsided).toBe(false);
  });
});

describe('a key map whose shards become hash tables', () => {
  it('answers like a Map', () => {
    expectLikeMap(
      () => new KeyMap<string, number>(4),
      (map, model) => expect(map.isEmpty).toBe(model.size === 0),
    );
  });

  it('gives up the tables in which many keys collide, and loses no key', () => {
    const keys: string[] = [];
    for (let number = 0; keys.length < 2_000; number += 1)
      if ((hashOf(`${number}`) & 0xff) === 0) keys.push(`${number}`);
    const search = vi.spyOn(HashTable.prototype, 'get');
    const map = new KeyMap<string, string>(4);
    for (const key of keys) map.set(key, key);
    expect(search).toHaveBeenCalled();
    search.mockClear();
    expect(keys.map((key) => map.get(key))).toEqual(keys);
    expect(search).not.toHaveBeenCalled();
    search.mockRestore();
  });
});

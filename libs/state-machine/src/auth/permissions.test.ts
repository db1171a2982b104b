import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { key as toKey, type Key } from '../ids.js';
import { prefixRange, singleKey, type KeyRange } from '../mvcc/key-range.js';
import { PERMISSIONS, RESOURCES, type StoredGrant } from './command-types.js';
import { parentQueuesOf } from './parent-queues.js';
import { Permissions, type RangePermission } from './permissions.js';

const SPACES = { config: 'config/', election: 'elections/', lock: 'locks/' };
const WANTED = ['read', 'write', 'lock', 'reveal', 'plan'] as const;
/** Sorted. It has each key at which the grants below begin or end, so a range is covered if its keys here are. */
const KEYS = ['', ...Object.values(SPACES)]
  .flatMap((space) =>
    ['', 'a', 'a\0', 'a/', 'a/x', 'a0', 'ab', 'ab\0', 'ab/', 'ab0', 'ac', 'b', 'b\0', 'b/', 'b0', 'c'].map(
      (key) => space + key,
    ),
  )
  .concat('config0', 'elections0', 'locks0', 'z')
  .sort();

/** The rules of docs/reference/permissions.md, for one key. */
function allows(grants: readonly StoredGrant[], wanted: RangePermission, key: string): boolean {
  return grants.some(({ permission, resource, name }) => {
    const shows = permission === 'reveal' || permission === 'plan' || resource === 'lock' || resource === 'election';
    if (permission !== wanted && !(wanted === 'read' && shows)) return false;
    const stem = name.replace('*', '');
    const below = /[*/]$/.test(name) ? stem : `${name}/`;
    const isPlain = !Object.values(SPACES).some((space) => key.startsWith(space));
    if (resource === 'key') return isPlain && key.startsWith(stem);
    if (resource === 'key-tree') return isPlain && (key === stem || key.startsWith(below));
    return key.startsWith(SPACES[resource] + below);
  });
}

const grantsOf = (
  resource: fc.Arbitrary<StoredGrant['resource']>,
  permission: fc.Arbitrary<StoredGrant['permission']>,
) =>
  fc.array(fc.record({ permission, resource, name: fc.constantFrom('*', 'a', 'a*', 'a/', 'ab', 'b', 'b*') }), {
    maxLength: 4,
  });

it('covers a range exactly if the grants allow every key that it can have', async () => {
  const grants = fc.oneof(
    grantsOf(fc.constantFrom(...RESOURCES), fc.constantFrom(...PERMISSIONS.filter((each) => each !== 'admin'))),
    grantsOf(fc.constantFrom('key', 'config'), fc.constantFrom('read', 'write')),
  );
  const property = fc.property(grants, (given) => {
    const permissions = new Permissions(given);
    const wrong: unknown[] = [];
    for (const [from, start] of KEYS.entries()) {
      const isAllowed = { read: true, write: true, lock: true, reveal: true, plan: true };
      for (let to = from; to < Math.min(from + 5, KEYS.length); to += 1) {
        for (const wanted of WANTED) isAllowed[wanted] &&= allows(given, wanted, KEYS[to] ?? '');
        const range = { start, end: KEYS[to + 1] ?? null };
        const expected = { ...isAllowed, plan: isAllowed.write ? isAllowed.read : isAllowed.plan };
        for (const wanted of WANTED)
          if (permissions.covers(wanted, range) !== expected[wanted]) wrong.push([wanted, range]);
      }
    }
    expect(wrong).toEqual([]);
  });
  await fc.assert(property, { numRuns: 60 });
});

it('covers all keys only for an administrator, or by a grant on each kind of resource', () => {
  const all = RESOURCES.filter((each) => each !== 'key-tree').map(
    (resource) => ({ permission: 'read', resource, name: '*' }) as const,
  );
  const admin = { permission: 'admin', resource: 'key', name: 'a' } as const;
  const covers = (grants: readonly StoredGrant[]): boolean =>
    new Permissions(grants).covers('read', { start: '', end: null });
  const further = { permission: 'read', resource: 'key', name: 'z' } as const;
  expect([all, [further, ...all], [further, admin], all.slice(1), all.slice(0, -1), []].map(covers)).toEqual([
    true,
    true,
    true,
    false,
    false,
    false,
  ]);
});

describe.each(['lock', 'election'] as const)('a wildcard grant on a %s', (resource) => {
  const under = (name: string): Key => toKey(`${resource}s/${name}`);
  const between = (start: string, end: string): KeyRange => ({ start: under(start), end: under(end) });

  it.each<[string, KeyRange, boolean]>([
    ['shard/1*', singleKey(under('shard/1000000000000000')), false],
    ['shard/1*', singleKey(under('shard/1000000000000000.caller-1')), false],
    ['shard/1*', prefixRange(under('shard/1')), false],
    ['shard/1*', between('shard/1/', 'shard/1a'), false],
    ['shard/1*', between('shard/1/', 'shard/11'), false],
    ['shard/1*', between('shard/1x5', 'shard/1x7'), true],
    ['shard/1*', prefixRange(under('shard/1/')), true],
    ['shard/1*', prefixRange(under('shard/12/')), true],
    ['shard/1*', singleKey(under('shard/1x')), true],
    ['shard/1*', singleKey(under('shard/10000000000000000')), true],
    ['shard/1*', singleKey(under('shard/1.a/b')), true],
    ['shard/1*', prefixRange(under('shard/2/')), false],
    ['a\nb/c/12*', prefixRange(under('a\nb/c/12')), false],
    ['shard/x*', prefixRange(under('shard/x')), true],
    ['shard/x1*', prefixRange(under('shard/x1')), true],
    ['shard/*', prefixRange(under('shard/')), true],
    ['1*', prefixRange(under('1')), true],
  ])('%j gives %j by name: %s', (name, range, expected) => {
    const grant = { permission: 'lock', resource, name } as const;
    expect(new Permissions([grant]).coversByName('lock', range)).toBe(expected);
    expect(new Permissions([grant, { ...grant, name: '*' }]).coversByName('lock', range)).toBe(true);
  });

  it.each(['1*', 'shard/x*', 'shard/1*x', 'shard/1'])('%s reaches no queue by accident', (name) => {
    expect(parentQueuesOf({ permission: 'lock', resource, name })).toEqual([]);
  });

  it('takes nothing from the other grants', () => {
    const grants = ['shard/1*', 'other'].map((name) => ({ permission: 'lock', resource, name }) as const);
    expect(new Permissions(grants).coversByName('lock', prefixRange(under('other/')))).toBe(true);
  });
});

it('finds no queue under a wildcard grant on settings', () => {
  const grants = (['config', 'key'] as const).map(
    (resource) => ({ permission: 'read', resource, name: resource === 'key' ? 'configs/a/1*' : 'a/1*' }) as const,
  );
  expect(new Permissions(grants).coversByName('read', prefixRange('configs/a/1'))).toBe(true);
});

it('covers no range without an end by a grant whose name is a number', () => {
  expect(
    new Permissions([{ permission: 'read', resource: 'key', name: '1' }]).covers('read', { start: '1', end: null }),
  ).toBe(false);
});

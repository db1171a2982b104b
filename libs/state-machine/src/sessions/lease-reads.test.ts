import { describe, expect, it } from 'vitest';
import { key } from '../ids.js';
import { StateInvariantViolation } from '../invariant.js';
import { lease } from '../test-support/commands.js';
import { Leases } from './leases.js';

const [LIVE, OTHER] = [lease(1), lease(2)];

function withKeys(): Leases {
  const leases = new Leases();
  leases.grant(LIVE, 500);
  for (const name of ['b', 'c', 'a']) leases.attach(LIVE, key(name));
  return leases;
}

const viewOf = (leases: Leases): string =>
  JSON.stringify([
    leases.visibleSize,
    [...leases.allVisible()],
    [LIVE, OTHER].map((id) => [leases.visible(id), [...(leases.visibleKeysOf(id) ?? ['none'])].sort()]),
  ]);

describe.each<readonly [string, (leases: Leases) => unknown]>([
  ['a grant', (leases) => leases.grant(OTHER, 500)],
  ['an end', (leases) => leases.end(LIVE)],
  ['a checkpoint and a new TTL', (leases) => [leases.setRemaining(LIVE, 5), leases.retime(LIVE, 900)]],
  ['a new and a detached key', (leases) => [leases.attach(LIVE, key('d')), leases.detach(LIVE, key('a'))]],
  [
    'a key that comes and goes',
    (leases) => [leases.attach(LIVE, key('d')), leases.detach(LIVE, key('d')), leases.end(LIVE)],
  ],
  ['a key that the lease does not have', (leases) => [leases.detach(LIVE, key('d')), leases.end(LIVE)]],
])('%s', (_what, change) => {
  it('is hidden from readers until the entry is finished', () => {
    const [leases, atOnce] = [withKeys(), withKeys()];
    leases.freeze();
    for (const each of [leases, atOnce]) change(each);
    expect(viewOf(leases)).toBe(viewOf(withKeys()));
    leases.thaw();
    expect(viewOf(leases)).toBe(viewOf(atOnce));
  });
});

it('describes a lease with its keys in order, whatever the order in which they were attached', () => {
  const leases = withKeys();
  leases.grant(OTHER, 900, true);
  const plain = { leaseId: LIVE, ttlMs: 500, remainingTtlMs: null, keys: ['a', 'b', 'c'] };
  expect([leases.get(LIVE), leases.visible(LIVE), leases.get(lease(3))]).toEqual([plain, plain, null]);
  expect(leases.visibleSize).toBe(2);
  expect(leases.get(OTHER)).toMatchObject({ isHold: true, keys: [] });
});

it('reports the rows of leases that have changed, once', () => {
  const leases = withKeys();
  const terms = { ttlMs: 500, remainingTtlMs: null, isHold: false };
  expect(leases.takeChanges()).toEqual({ leases: [{ leaseId: LIVE, terms }], ended: [], forgotten: [] });
  leases.end(LIVE);
  expect(leases.takeChanges()).toEqual({
    leases: [{ leaseId: LIVE, terms: null }],
    ended: [{ number: 0, element: LIVE }],
    forgotten: [],
  });
  expect([leases.setRemaining(LIVE, 5), leases.nextEndedNumber]).toEqual([false, 1]);
});

it.each<readonly [string, (leases: Leases) => void]>([
  ['a second grant', (leases) => leases.grant(LIVE, 500)],
  ['a new TTL without a lease', (leases) => leases.retime(OTHER, 500)],
  ['a key without a lease', (leases) => leases.attach(OTHER, key('k'))],
])('stops at %s, which no command can cause', (_what, misuse) => {
  expect(() => misuse(withKeys())).toThrow(StateInvariantViolation);
});

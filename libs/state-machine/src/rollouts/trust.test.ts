import { describe, expect, it } from 'vitest';
import type { StoredGrant } from '../auth/command-types.js';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { grant, lease, revoke } from '../test-support/commands.js';
import { APP, joining, reading, starting } from '../test-support/fleet.js';
import { issue, revokeToken, role } from '../test-support/secured-machine.js';
import { CHANGE, READ, StagedFleet } from '../test-support/staged-fleet.js';

const mayRead = (name: string): StoredGrant => ({ ...READ, name });

/** Instance 1 is of the identity `a`, and instance 2 of `b`. */
function secured(): StagedFleet {
  const fleet = new StagedFleet().secure();
  fleet.as('a', ...joining(1));
  fleet.as('b', ...joining(2));
  return fleet;
}

function asked(fleet: StagedFleet): number[] {
  fleet.do(starting(CHANGE, [1]));
  return fleet.inState('asked');
}

describe('a roll-out shows its candidate', () => {
  it.each([
    ['all that it reads', [mayRead('app'), mayRead('base')], [1, 2]],
    ['only the changed layer', [mayRead('app')], [2]],
    ['only the other layer', [mayRead('base')], [2]],
    ['the folder of its path, but not the path', [mayRead('base'), mayRead('app/limits')], [2]],
    ['its path and the folder', [mayRead('base'), mayRead('app/limits*')], [1, 2]],
  ])('to an instance only if it may read all of its settings: %s', (_name, grants, expected) => {
    const fleet = secured();
    fleet.as('a', reading(1, { prefixes: ['config/base/', APP] }));
    fleet.do(role('set', 'a', grants));
    expect(asked(fleet)).toEqual(expected);
  });

  it.each([
    ['has another token that may read', [issue('x', { identity: 'a', roles: ['b'] }), revokeToken('a')], [1, 2]],
    ['has only a token that may not', [issue('x', { identity: 'a', roles: ['none'] }), revokeToken('a')], [2]],
    ['has no token left', [revokeToken('a')], [2]],
    ['uses a token that may not', [issue('x', { identity: 'a', roles: ['b'] }), role('set', 'a', [])], [2]],
  ])('by the token in use, or else by any of the identity, which %s', (_name, commands, expected) => {
    const fleet = secured();
    fleet.run(role('create', 'none', []), ...commands);
    expect(asked(fleet)).toEqual(expected);
  });

  it('to an instance whose session is older than authentication', () => {
    expect(asked(new StagedFleet().join(1).secure())).toEqual([1]);
  });

  it.each([
    [BEHAVIOURS.fleet, [1, 2]],
    [BEHAVIOURS.plans, [2]],
  ])('regardless of grants only before cluster version 7: %i', (behaviour, expected) => {
    const fleet = Object.assign(secured(), { behaviour });
    fleet.do(role('set', 'a', []));
    expect(asked(fleet)).toEqual(expected);
  });
});

describe('a canary with two readers', () => {
  function baking(): StagedFleet {
    const fleet = secured();
    fleet.do(issue('second', { identity: 'a', roles: ['a'] }));
    fleet.as('second', reading(1, { prefixes: ['config/base/', APP] }, 1));
    fleet.bake([1]);
    expect(fleet.canaries).toEqual([1]);
    return fleet;
  }

  it('loses the candidate when one of them may no longer read', () => {
    const fleet = baking();
    fleet.do(role('set', 'a', [mayRead('app')]));
    expect(fleet.canaries).toEqual([2]);
  });

  it('is excused for its silence if one of them has lost its token', () => {
    const fleet = baking();
    fleet.do(revokeToken('second'));
    fleet.do(fleet.advancing({ silentLeaseId: lease(1) }));
    expect([fleet.status, fleet.canaries]).toEqual(['stage', [2]]);
  });

  it('is not excused while its tokens are valid', () => {
    const fleet = baking();
    fleet.do(fleet.advancing({ silentLeaseId: lease(1) }));
    expect(fleet.status).toBe('silent');
  });
});

it('a roll-out that waits for a canary to return outlasts the expiry of a session that takes no part', () => {
  const fleet = new StagedFleet().join(1).bake([1]);
  fleet.run(grant(2), revoke(1));
  const waiting = fleet.rollout;
  expect(waiting).toMatchObject({ canaryCount: 0, abort: null });
  fleet.run(fleet.expiring(2));
  expect(fleet.rollout).toEqual(waiting);
});

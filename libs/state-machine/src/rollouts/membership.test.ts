import { describe, expect, it } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import type { Command } from '../commands.js';
import { grant, lease, revoke } from '../test-support/commands.js';
import { joining, reading, starting } from '../test-support/fleet.js';
import { role } from '../test-support/secured-machine.js';
import { CHANGE, checking, StagedFleet, stillStarting } from '../test-support/staged-fleet.js';
import { MAX_ROLLOUT_PARTS } from './rollouts.js';

const ZONE = [['zone', 'a']] as const;

/** An instance of the service `api` that starts and accepts. */
const deploying = (fleet: StagedFleet, number: number, verdict: 'accepted' | 'unaffected' = 'accepted'): Command[] => [
  ...joining(number, [], 'api'),
  fleet.answering(number, verdict),
];

/** Instances of the service `api`, of which the first few bake as canaries. */
function baking(count: number, canaryCount: number): StagedFleet {
  const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.plans });
  const numbers = Array.from({ length: count }, (_, at) => at + 1);
  fleet.run(...numbers.flatMap((number) => joining(number, [], 'api')), starting(CHANGE, [canaryCount, '100%']));
  fleet.run(...numbers.map((number) => fleet.answering(number, 'accepted')));
  fleet.pass(2);
  return fleet;
}

const summaryOf = (fleet: StagedFleet): string => {
  const vacancyCount = fleet.rollout?.vacancies.reduce((sum, { count }) => sum + count, 0);
  return `${fleet.status} [${fleet.canaries.join()}] ${vacancyCount} vacant`;
};

describe('a reader that opens during a roll-out', () => {
  it('is asked if it reads a changed key, and does not get the candidate', () => {
    const fleet = baking(2, 1);
    fleet.run(...joining(3), grant(4), reading(4, { path: 'other' }), reading(2, {}, 1), reading(3, {}, 1), reading(1));
    expect([summaryOf(fleet), fleet.inState('asked'), fleet.rollout?.joinCount]).toEqual([
      'bake [1] 0 vacant',
      [2, 3],
      3,
    ]);
    expect([...fleet.state.rollouts.running.values()][0]?.participants.get(lease(3))).toMatchObject({
      readerIds: [0, 1],
      joinNumber: 1,
    });
  });

  it('in a canary starts the stage again', () => {
    const fleet = baking(2, 1);
    fleet.do(reading(1, {}, 1));
    expect([fleet.status, fleet.inState('applying')]).toEqual(['stage', [1]]);
  });

  it('is not asked in an older SDK that has answered', () => {
    const fleet = new StagedFleet().join(2).bake([1]);
    fleet.run(reading(1, {}, 1), reading(2, {}, 1));
    expect([fleet.status, fleet.inState('asked')]).toEqual(['bake', []]);
  });

  it('aborts a roll-out that has no room for its instance', () => {
    const fleet = new StagedFleet().join(1);
    fleet.do(
      starting(Object.fromEntries(Array.from({ length: MAX_ROLLOUT_PARTS - 2 }, (_, at) => [`limits/${at}`, null]))),
    );
    fleet.run(...joining(2), reading(2, {}, 1));
    expect(fleet.status).toBe('check');
    fleet.run(...joining(3));
    expect(fleet.rollout?.abort).toMatchObject({ cause: 'silent', detail: 'check', instance: { pid: 3 } });
  });
});

describe('an instance that is no canary and leaves', () => {
  it('aborts the roll-out if it was the last, unless a canary may yet be replaced', () => {
    const checked = new StagedFleet().join(2);
    checked.run(starting(CHANGE), revoke(1));
    expect([checked.status, checked.do(revoke(2)) && checked.status]).toEqual(['check', 'instancesLeft']);
    const fleet = baking(1, 1);
    fleet.run(...joining(2), revoke(1), revoke(2));
    expect(summaryOf(fleet)).toBe('stage [] 1 vacant');
  });

  it('stays in a plan if it has answered or crashed', () => {
    const fleet = new StagedFleet().join(3);
    fleet.run(checking({ isPlan: true }), fleet.reporting(1, 'accepted'), revoke(1), fleet.expiring(2), revoke(3));
    expect(fleet.rollout).toMatchObject({ phase: 'check', instanceCount: 2, acceptedCount: 1 });
  });

  it('does not abort a plan as the last', () => {
    const fleet = new StagedFleet().join(1);
    fleet.run(checking({ isPlan: true }), revoke(1));
    expect(fleet.status).toBe('check');
  });
});

describe('instances that may no longer read', () => {
  it.each([
    ['the check', starting(CHANGE, [1]), 0, 'b', 'check [] 0 vacant'],
    ['a check that has no others', starting(CHANGE, [1]), 0, 'ab', 'instancesLeft [] 0 vacant'],
    ['a plan', checking({ isPlan: true }), 0, 'ab', 'check [] 0 vacant'],
    ['a bake as no canary', starting(CHANGE, [1]), 2, 'b', 'bake [1] 0 vacant'],
    [
      'a bake that has no other labelled instance',
      starting(CHANGE, [1], { labels: ZONE }),
      2,
      'a',
      'instancesLeft [] 0 vacant',
    ],
  ])('leave %s', (_name, start, phaseCount, identities, expected) => {
    const fleet = new StagedFleet().secure();
    fleet.as('a', ...joining(1, ZONE));
    fleet.as('b', ...joining(2));
    fleet.do(start);
    fleet.pass(phaseCount);
    fleet.run(...identities.split('').map((name) => role('set', name, [])));
    expect(summaryOf(fleet)).toBe(expected);
  });
});

describe('a canary that shuts down', () => {
  type Case = [string, number, number, (fleet: StagedFleet) => Command[], string];

  it.each<Case>([
    [
      'is replaced by the newest instance',
      3,
      1,
      (fleet) => [...deploying(fleet, 4), ...deploying(fleet, 5), revoke(1)],
      'stage [5] 0 vacant',
    ],
    ['is not replaced by one that has not answered', 1, 1, () => [...joining(2), revoke(1)], 'stage [] 1 vacant'],
    [
      'is replaced once one accepts',
      2,
      2,
      (fleet) => [revoke(1), revoke(2), ...deploying(fleet, 3)],
      'stage [3] 1 vacant',
    ],
    [
      'is not replaced by an unaffected one',
      1,
      1,
      (fleet) => [...deploying(fleet, 2, 'unaffected'), revoke(1), reading(2)],
      'stage [] 1 vacant',
    ],
    [
      'is not replaced by one that is starting',
      1,
      1,
      (fleet) => [revoke(1), ...stillStarting(2), fleet.answering(2, 'accepted')],
      'stage [] 1 vacant',
    ],
    [
      'is replaced once that has started',
      1,
      1,
      (fleet) => [revoke(1), ...stillStarting(2), fleet.answering(2, 'accepted'), reading(2)],
      'stage [2] 0 vacant',
    ],
    ['is not replaced by another canary', 2, 2, () => [revoke(1), reading(2)], 'stage [2] 1 vacant'],
    [
      'is replaced by an old instance that has started',
      2,
      1,
      () => [reading(2, { revision: 0 }), revoke(1), reading(2)],
      'stage [2] 0 vacant',
    ],
    [
      'is not replaced by an old one once two have gone',
      4,
      1,
      () => [revoke(1), revoke(2), reading(3)],
      'stage [] 1 vacant',
    ],
    [
      'is then still replaced by a new one',
      4,
      1,
      (fleet) => [revoke(1), ...deploying(fleet, 5), revoke(2)],
      'stage [5] 0 vacant',
    ],
    [
      'is then still replaced by a later one',
      4,
      1,
      (fleet) => [revoke(1), revoke(2), ...deploying(fleet, 5)],
      'stage [5] 0 vacant',
    ],
    [
      'does not count once a new one has replaced it',
      4,
      2,
      (fleet) => [...deploying(fleet, 5), revoke(1), revoke(2)],
      'stage [3,5] 0 vacant',
    ],
    [
      'aborts if it was a replacement, and as many of those have gone as remain',
      2,
      2,
      (fleet) => [...deploying(fleet, 3), revoke(1), revoke(3)],
      'instancesLeft [] 0 vacant',
    ],
    [
      'as a replacement goes on while more remain',
      3,
      3,
      (fleet) => [...deploying(fleet, 4), revoke(1), revoke(4)],
      'stage [2,3] 1 vacant',
    ],
  ])('%s', (_name, count, canaryCount, commands, expected) => {
    const fleet = baking(count, canaryCount);
    fleet.run(...commands(fleet));
    expect(summaryOf(fleet)).toBe(expected);
  });

  it('is waited for through a change of roles, and no longer once it is replaced', () => {
    const fleet = new StagedFleet().secure().join(1).bake([1]);
    fleet.run(revoke(1), role('set', 'a', []), ...deploying(fleet, 2));
    expect([fleet.canaries, fleet.rollout?.vacancies]).toEqual([[2], []]);
  });

  it('is replaced by an unaffected instance if it was unaffected itself', () => {
    const fleet = new StagedFleet().join(2);
    fleet.run(
      starting(CHANGE, [1]),
      fleet.reporting(1, 'unaffected'),
      fleet.reporting(2, 'unaffected'),
      fleet.advancing(),
      revoke(1),
    );
    expect(fleet.canaries).toEqual([2]);
  });

  it('is replaced only by an instance of its identity that has the labels', () => {
    const fleet = new StagedFleet().secure();
    fleet.as('a', ...joining(1, ZONE));
    fleet.as('b', ...joining(2, ZONE), ...joining(3, ZONE));
    fleet.bake([1], { labels: ZONE }).do(revoke(1));
    fleet.as('b', reading(2));
    fleet.as('a', ...joining(4, [], 'app-1'), fleet.answering(4, 'accepted'));
    fleet.as('b', ...joining(5, ZONE, 'app-1'), fleet.answering(5, 'accepted'));
    expect(summaryOf(fleet)).toBe('stage [] 1 vacant');
    fleet.do(fleet.advancing());
    expect(fleet.status).toBe('instancesLeft');
  });

  it('leaves a vacancy for each identity, and aborts if one of them has no canary left', () => {
    const fleet = new StagedFleet().secure();
    fleet.as('a', ...joining(1));
    fleet.as('b', ...[2, 3, 4, 5, 6].flatMap((number) => joining(number)));
    fleet.bake(['100%']).run(revoke(1), revoke(2));
    expect(fleet.rollout?.vacancies).toMatchObject([
      { identity: 'a', count: 1 },
      { identity: 'b', count: 1 },
    ]);
    fleet.do(fleet.advancing());
    expect(fleet.rollout?.abort).toMatchObject({ cause: 'instancesLeft', instance: { name: 'app-1' } });
  });

  it('under cluster version 6 aborts if it was the last, and is not waited for otherwise', () => {
    const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.fleet }).join(2).bake([2]);
    fleet.do(revoke(1));
    expect(summaryOf(fleet)).toBe('bake [2] 0 vacant');
    const alone = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.fleet }).join(1).bake([1]);
    alone.do(revoke(1));
    expect(alone.status).toBe('instancesLeft');
  });
});

describe('the end of the wait for replacements', () => {
  it('takes the newest instances of the same service that have started, although they are unaffected', () => {
    const fleet = baking(2, 2);
    fleet.run(revoke(1), revoke(2), ...[3, 5, 4].flatMap((number) => deploying(fleet, number, 'unaffected')));
    fleet.run(
      ...joining(6, [], 'other'),
      fleet.answering(6, 'unaffected'),
      ...joining(7, [], 'api'),
      grant(9),
      reading(9),
      fleet.answering(9, 'unaffected'),
    );
    fleet.run(...stillStarting(8, [], 'api'), fleet.answering(8, 'unaffected'));
    fleet.do(fleet.advancing());
    expect(summaryOf(fleet)).toBe('stage [4,5] 0 vacant');
  });

  it('takes no old instance and no canary, and counts the canaries that no new instance has replaced', () => {
    const fleet = baking(5, 2);
    fleet.run(...deploying(fleet, 6), revoke(1), revoke(2), revoke(3));
    fleet.do(fleet.advancing());
    expect(fleet.rollout?.abort).toMatchObject({ cause: 'instancesLeft', detail: '2' });
  });

  it('takes no instance of another identity, and none that took part from the start', () => {
    const fleet = new StagedFleet().secure();
    fleet.as('a', ...[1, 2, 3].flatMap((number) => joining(number, [], 'api')));
    fleet.run(starting(CHANGE, [2]), fleet.reporting(3, 'unaffected'), fleet.reporting(1, 'accepted'));
    fleet.pass(2);
    fleet.do(revoke(1));
    fleet.as('b', ...deploying(fleet, 4));
    fleet.do(fleet.advancing());
    expect(summaryOf(fleet)).toBe('stage [2] 0 vacant');
  });

  it('takes no instance for a canary whose service is unknown', () => {
    const fleet = new StagedFleet();
    fleet.run(grant(1), reading(1));
    fleet.bake([1]).run(revoke(1), grant(2), reading(2), fleet.answering(2, 'unaffected'));
    fleet.do(fleet.advancing());
    expect(fleet.status).toBe('instancesLeft');
  });

  it('names no instance that is gone in an entry of cluster version 6', () => {
    const fleet = baking(1, 1);
    fleet.do(revoke(1));
    Object.assign(fleet, { behaviour: BEHAVIOURS.fleet }).do(fleet.advancing());
    expect(fleet.rollout?.abort?.instance).toMatchObject({ leaseId: lease(1), name: '' });
  });
});

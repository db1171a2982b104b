import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { grant, revoke } from '../test-support/commands.js';
import { joining, reading, starting } from '../test-support/fleet.js';
import { RowStore } from '../test-support/row-store.js';
import { CHANGE, StagedFleet, stillStarting } from '../test-support/staged-fleet.js';

const ZONE = [['zone', 'a']] as const;

describe('the canaries of a stage', () => {
  it.each([
    [
      [
        ['zone', 'a'],
        ['tier', 'web'],
        ['other', 'x'],
      ],
      true,
    ],
    [[['zone', 'a']], false],
    [
      [
        ['zone', 'b'],
        ['tier', 'web'],
      ],
      false,
    ],
    [
      [
        ['area', 'a'],
        ['tier', 'web'],
      ],
      false,
    ],
  ] as const)('need all labels of the plan: %j', (labels, isChosen) => {
    const fleet = new StagedFleet();
    const wanted = [...ZONE, ['tier', 'web']] as const;
    fleet.run(...joining(1, labels), ...joining(2, wanted), grant(3), reading(3));
    expect(fleet.bake(['100%'], { labels: wanted }).canaries).toEqual(isChosen ? [1, 2] : [2]);
  });

  it('have finished starting, unless none has or the cluster version is 6', () => {
    const canariesOf = (readyCount: number, behaviour: StagedFleet['behaviour'] = BEHAVIOURS.plans): number[] => {
      const fleet = Object.assign(new StagedFleet(), { behaviour }).join(3);
      for (let number = 1; number <= 3 - readyCount; number += 1) fleet.do(reading(number, { revision: 0 }, 1));
      return fleet.bake(['50%']).canaries;
    };
    expect([canariesOf(2), canariesOf(0), canariesOf(2, BEHAVIOURS.fleet)]).toEqual([[2], [1, 2], [1, 2]]);
  });

  it('count those of earlier stages, even one that opens another reader', () => {
    const fleet = new StagedFleet().join(3).bake([1, '67%', 1]);
    fleet.do(reading(1, { revision: 0 }));
    fleet.pass(2);
    expect(fleet.canaries).toEqual([1, 2, 3]);
  });

  it('do not grow in a stage that is smaller than an earlier one', () => {
    const fleet = new StagedFleet().join(5).bake([2, 1]);
    fleet.pass();
    expect([fleet.rollout?.stage, fleet.canaries]).toEqual([2, [1, 2]]);
  });

  it('are the newest instances, then those with the lowest lease, from each service in turn', () => {
    const fleet = new StagedFleet();
    fleet.run(...[3, 1, 2].flatMap((number) => joining(number, [], 'api')), grant(4), reading(4));
    fleet.run(starting(CHANGE, [1, 2, 3, 4, 5]), ...joining(5, [], 'api'), ...joining(6, [], 'api'));
    const added = [1, 2, 3, 4, 5].map(() => {
      fleet.pass();
      const applying = fleet.inState('applying');
      fleet.pass();
      return applying;
    });
    expect(added).toEqual([[6], [4], [5], [1], [2]]);
  });

  it('are instances that the change affects, as long as there are any', () => {
    const fleet = new StagedFleet();
    fleet.run(
      ...[1, 2, 3].flatMap((number) => joining(number, [], 'api')),
      starting(CHANGE, [2]),
      fleet.reporting(1, 'unaffected'),
    );
    fleet.pass();
    expect(fleet.canaries).toEqual([2, 3]);
  });

  it('may be more than are changed in one step', () => {
    const fleet = new StagedFleet({ workPerStep: 100 });
    fleet.run(...Array.from({ length: 1_030 }, (_, at) => [grant(at + 1), reading(at + 1)]).flat());
    fleet.onPause = () => expect(fleet.canaries).toEqual([]);
    fleet.do(starting(CHANGE, ['100%']));
    fleet.pass();
    expect(fleet.rollout).toMatchObject({ instanceCount: 1_030, canaryCount: 1_030 });
  });
});

it('replaces a canary with an affected instance of its service, or else of another, and takes the newest', async () => {
  const instance = fc.record({
    name: fc.constantFrom('api', 'worker'),
    isAffected: fc.boolean(),
    isLabelled: fc.boolean(),
  });
  await fc.assert(
    fc.property(
      fc.array(instance, { minLength: 4, maxLength: 4 }),
      fc.shuffledSubarray([2, 3, 4, 5], { minLength: 4 }),
      (instances, numbers) => {
        // Only under this version may an unaffected instance replace an affected one.
        const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.fleet });
        const others = instances.map((each, at) => ({ ...each, number: numbers[at] ?? 0 }));
        fleet.run(
          ...joining(1, ZONE, 'api'),
          ...others.flatMap(({ number, isLabelled, name }) => joining(number, isLabelled ? ZONE : [], name)),
        );
        fleet.do(starting(CHANGE, [1], { labels: ZONE }));
        fleet.run(
          ...others.map(({ number, isAffected }) => fleet.reporting(number, isAffected ? 'accepted' : 'unaffected')),
        );
        fleet.pass();
        fleet.do(revoke(1));
        const rankOf = ({ isAffected, name, number }: (typeof others)[number]): number =>
          (isAffected ? (name === 'api' ? 0 : 10) : 20) + number;
        const best = others.filter(({ isLabelled }) => isLabelled).sort((one, other) => rankOf(one) - rankOf(other));
        expect(fleet.canaries).toEqual(best.slice(0, 1).map(({ number }) => number));
      },
    ),
    { numRuns: 40 },
  );
});

describe('before the promotion, each identity that has had no canary', () => {
  function identities(): StagedFleet {
    const fleet = new StagedFleet().secure();
    fleet.as('a', ...joining(1), ...joining(2));
    return fleet;
  }

  it('gets one, which has finished starting and is the newest', () => {
    const fleet = identities();
    fleet.as('b', ...stillStarting(3), ...joining(5), ...joining(4), ...joining(6));
    fleet.bake([1]);
    fleet.as('a', ...joining(7));
    fleet.pass();
    expect([fleet.status, fleet.rollout?.stage, fleet.canaries, fleet.stored]).toEqual(['stage', 1, [1, 4], '']);
    fleet.pass(2);
    expect(fleet.stored).toBe('5,1');
  });

  it('gets the same one on a node that has restored a checkpoint, with the same state hash', () => {
    const [plain, restored] = [false, true].map((restores) => {
      const fleet = identities();
      fleet.as('deploy', ...joining(4));
      fleet.as('b', ...joining(3));
      const { state } = fleet.bake([1]);
      if (restores) new RowStore().save(state.takeChanges()).restoreInto(state, { index: state.lastApplied, term: 1 });
      fleet.pass();
      return { canaries: fleet.canaries, hash: state.stateHash };
    });
    expect([plain?.canaries, restored]).toEqual([[1, 3, 4], plain]);
  });

  it('gets none if the change does not affect it, or has no stages', () => {
    for (const stages of [[1], []]) {
      const fleet = identities();
      fleet.as('b', ...joining(3));
      fleet.run(starting(CHANGE, stages), fleet.reporting(3, 'unaffected'));
      fleet.pass(1 + 2 * stages.length);
      expect(fleet.status).toBe('promoted');
    }
  });

  it('gets none under cluster version 6', () => {
    const fleet = Object.assign(identities(), { behaviour: BEHAVIOURS.fleet });
    fleet.as('b', ...joining(3));
    fleet.bake([1]).pass();
    expect(fleet.status).toBe('promoted');
  });
});

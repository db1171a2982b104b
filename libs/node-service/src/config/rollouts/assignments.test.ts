import { atOnce } from '@latchkey/scheduler';
import { contains, type Command, type Need } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { lease } from '../../../../state-machine/src/test-support/commands.js';
import { APP, joining, reading, starting } from '../../../../state-machine/src/test-support/fleet.js';
import { CHANGE, StagedFleet } from '../../../../state-machine/src/test-support/staged-fleet.js';
import { assignmentsOf } from './assignments.js';

const BASE = 'config/base/';

/** @param forbidden a key that the instance may not read */
function assigned({ state }: StagedFleet, number: number, forbidden = '') {
  const may = (need: Need): boolean => need.permission === 'read' && !contains(need.range, forbidden);
  return atOnce(assignmentsOf(state, lease(number), may)).assignments;
}

const shown = (...instance: Parameters<typeof assigned>): string[] =>
  assigned(...instance)
    .flatMap((first) => [first, ...(first.otherLayers ?? [])])
    .map(
      ({ namespace, changes }) =>
        `${namespace}: ${changes.map(({ key, value }) => `${key}=${value && Buffer.from(value).toString()}`).join()}`,
    );

describe('the candidate of a roll-out', () => {
  it('is checked by all, used only by the canaries, and taken back by an abort', () => {
    const fleet = new StagedFleet().join(2);
    const roles = (): string =>
      [1, 2, 3]
        .map((number) => assigned(fleet, number).map(({ role, isAnswered }) => role + (isAnswered ? '' : '?')))
        .join();
    const steps = [
      () => fleet.run(starting(CHANGE, [1]), fleet.reporting(2, 'accepted')),
      () => fleet.pass(),
      () => fleet.pass(),
      () => fleet.run(...joining(3)),
      () => fleet.do(fleet.reporting(3, 'accepted')),
      () => fleet.do(fleet.ending(false)),
    ];
    expect(steps.map((step) => (step(), roles()))).toEqual([
      'check?,check,',
      'canary?,,',
      'canary,,',
      'canary,,check?',
      'canary,,',
      ',,',
    ]);
  });

  it('shows an instance only the keys that it reads, and none unless it may read them all', () => {
    const fleet = new StagedFleet().join(1);
    fleet.do(starting({ 'limits/max': '5', 'limits/min': null, other: '1' }));
    expect(shown(fleet, 1, `${APP}limits/unchanged`)).toEqual(['app: limits/max=5,limits/min=null']);
    for (const name of ['max', 'min']) expect(shown(fleet, 1, `${APP}limits/${name}`)).toEqual([]);
  });

  it('is still assigned to a reader that now reads other keys, so that it can answer', () => {
    const fleet = new StagedFleet().join(1);
    fleet.run(starting(CHANGE), reading(1, { path: 'other' }));
    expect(shown(fleet, 1)).toEqual(['app: ']);
  });

  it('comes with its timeout', () => {
    const fleet = new StagedFleet().join(1);
    fleet.run(starting(CHANGE));
    const expected = {
      id: 1,
      namespace: 'app',
      role: 'check',
      isAnswered: false,
      startRevision: 1,
      readers: [0],
      changes: expect.any(Array),
    };
    expect(assigned(fleet, 1)).toEqual([{ ...expected, timeoutMs: 5_000 }]);
  });
});

describe('the candidate of a plan in several namespaces', () => {
  /** An instance with one reader for each list of layers. */
  function planned(...stacks: string[][]): StagedFleet {
    const fleet = new StagedFleet().join(1);
    const values = {
      'base/limits/max': '5',
      'base/db/host': '1',
      'app/limits/min': '1',
      'app/db/port': '2',
      'mail/limits/max': '9',
    };
    const plan: Command = { ...starting(values, [], { prefix: 'config/' }), type: 'syncPlan', stack: [] };
    const readers = stacks.map((prefixes, id) =>
      reading(1, { prefixes, isLayered: true, path: id === 0 ? 'limits' : 'db' }, id),
    );
    fleet.run(...readers, plan);
    return fleet;
  }

  it('is shown by layer', () => {
    expect(shown(planned([BASE, APP]), 1)).toEqual(['base: limits/max=5', 'app: limits/min=1']);
    expect(shown(planned([BASE], [APP]), 1)).toEqual(['base: limits/max=5', 'app: db/port=2']);
  });

  it('stays in its layer if the instance reads no other that changes', () => {
    expect(shown(planned([BASE, 'config/late/']), 1)).toEqual(['base: limits/max=5']);
  });

  it('is not shown for readers that close while an earlier assignment is put together', () => {
    const fleet = planned([BASE, APP]);
    fleet.do({
      ...starting({ 'app/limits/max': '1', 'base/limits/min': '1' }, [], { prefix: 'config/' }),
      type: 'syncPlan',
      stack: [],
    });
    const steps = assignmentsOf(fleet.state, lease(1), () => true);
    steps.next();
    fleet.do(reading(1, null));
    expect(atOnce(steps).assignments.map(({ id }) => id)).toEqual([1]);
  });

  it.each([`${BASE}limits/other`, `${BASE}limits`, `${APP}db/other`])(
    'is not shown to an instance that may not read %s',
    (forbidden) => {
      const fleet = planned([BASE, APP], [APP]);
      expect([shown(fleet, 1).length, shown(fleet, 1, forbidden)]).toEqual([2, []]);
    },
  );
});

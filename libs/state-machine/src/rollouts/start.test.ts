import { describe, expect, it } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import type { Command } from '../commands.js';
import { SECRET_MARKER } from '../config/secret-values.js';
import { grant, put, text } from '../test-support/commands.js';
import { APP, joining, reading, starting } from '../test-support/fleet.js';
import { auditOf, CHANGE, checking, StagedFleet } from '../test-support/staged-fleet.js';
import { MAX_PLANS_PER_NAMESPACE, MAX_ROLLOUT_PARTS } from './rollouts.js';
import { KEPT_KEYS } from './start.js';

const BASE = 'config/base/';

const settings = (count: number): Record<string, null> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`limits/${at}`, null]));
const jointPlan = (stack: readonly string[] = []): Command => ({
  ...starting({ 'app/limits/max': '5', 'base/limits/min': null }, [], { prefix: 'config/' }),
  type: 'syncPlan',
  stack,
});

/** The readers that the newest roll-out asks, by instance. */
function askedOf({ state }: StagedFleet): Record<number, readonly number[]> {
  const participants = [...state.rollouts.running.values()].at(-1)?.participants ?? [];
  return Object.fromEntries(Array.from(participants, ([id, { readerIds }]) => [Number.parseInt(id, 16), readerIds]));
}

describe('a start', () => {
  it('stores nothing, and gives the candidate to nobody before the check has ended', () => {
    const fleet = new StagedFleet().join(2);
    expect(fleet.do(starting(CHANGE, [1]))).toEqual({ type: 'rolloutChanged', id: 1, revision: 1 });
    expect([fleet.stored, fleet.canaries, fleet.inState('asked')]).toEqual(['', [], [1, 2]]);
    expect(fleet.rollout).toMatchObject({ phase: 'check', isPlan: false, isStrict: false, author: 'deploy' });
  });

  it('in a folder belongs to the namespace, and outside a namespace is refused', () => {
    const fleet = new StagedFleet().join(1);
    expect(fleet.do(starting(CHANGE, [], { prefix: 'config/' }))).toMatchObject({ code: 'MALFORMED' });
    fleet.do(starting({ max: '5' }, [], { prefix: `${APP}limits/` }));
    expect(fleet.rollout).toMatchObject({ prefix: APP, keys: ['limits/max'] });
    fleet.pass();
    expect(fleet.stored).toBe('5');
  });

  it('without writes starts nothing', () => {
    const fleet = new StagedFleet().join(1);
    expect([fleet.do(starting({})), fleet.rollout]).toMatchObject([{ id: 0 }, undefined]);
  });

  it('needs only one instance with the labels', () => {
    const fleet = new StagedFleet().join(1);
    fleet.run(...joining(2, [['zone', 'a']]));
    expect(fleet.do(starting(CHANGE, [1], { labels: [['zone', 'a']] }))).toMatchObject({ id: 1 });
  });

  it('asks the readers of an instance in the order of their ids, whichever opened first', () => {
    const fleet = new StagedFleet();
    fleet.run(grant(1), ...[2, 10, 1].map((id) => reading(1, {}, id)), reading(1, { path: 'db' }, 3));
    fleet.do(starting(CHANGE));
    expect(askedOf(fleet)).toEqual({ 1: [1, 2, 10] });
  });

  it('puts the number of its instances into the state hash', () => {
    const hashes = ['limits', 'unused'].map((path) => {
      const fleet = new StagedFleet().join(1);
      fleet.run(grant(2), reading(2, { path }), starting(CHANGE));
      return fleet.state.stateHash;
    });
    expect(hashes[0]).not.toBe(hashes[1]);
  });

  it('is refused if all roll-outs would have too many keys and instances, but plans count apart', () => {
    const fleet = new StagedFleet().join(2);
    fleet.do(reading(1, { prefixes: [BASE] }, 1));
    fleet.do(starting(settings(MAX_ROLLOUT_PARTS - 4)));
    expect(fleet.do(starting(settings(2), [], { prefix: BASE }))).toMatchObject({ code: 'ROLLOUTS_FULL' });
    expect(fleet.do(starting(settings(1), [], { prefix: BASE }))).toMatchObject({ id: 2 });
    expect(fleet.do(checking({ isPlan: true }))).toMatchObject({ id: 3 });
  });
});

describe('a change that no instance reads', () => {
  it.each([
    [{}, false, undefined, ''],
    [{ isPlan: true }, false, 'check', ''],
    [{ ifRunning: true }, true, 'promoted', '5,1'],
    [{ ifRunning: true, isStrict: true }, false, 'promoted', '5,1'],
    [{ ifRunning: true, isStrict: true }, true, 'warning', ''],
  ])('with %o, and a reader of other keys: %s', (options, hasReader, status, stored) => {
    const fleet = new StagedFleet();
    if (hasReader) fleet.run(grant(1), reading(1, { path: 'db' }));
    fleet.do(checking(options));
    expect([fleet.status, fleet.stored]).toEqual([status, stored]);
    expect(fleet.rollout?.findings?.unused ?? []).toEqual(hasReader ? Object.keys(CHANGE) : []);
  });
});

describe('a plan of several namespaces', () => {
  it.each([
    [[], { 1: [0], 2: [0], 3: [0] }],
    [[BASE, APP], { 2: [0] }],
  ])('asks the readers of the layers %o, and never stores', (stack, asked) => {
    const fleet = new StagedFleet().join(3);
    fleet.run(reading(2, { prefixes: [BASE, APP] }), reading(3, { prefixes: [BASE] }), jointPlan(stack));
    expect(askedOf(fleet)).toEqual(asked);
    expect([fleet.rollout?.isPlan, fleet.stored]).toEqual([true, '']);
  });

  it('is not limited as the plans of one namespace are', () => {
    const fleet = new StagedFleet();
    for (let id = 1; id <= MAX_PLANS_PER_NAMESPACE + 1; id += 1) expect(fleet.do(jointPlan())).toMatchObject({ id });
  });
});

describe('the record of a roll-out', () => {
  const triedOf = ({ rollout }: StagedFleet) =>
    rollout?.tried.map(({ name, before, after }) => [name, before && text(before), after && text(after)]);

  it('names the identity that started it, whichever author the command claims', () => {
    const fleet = new StagedFleet().join(1).secure();
    fleet.as('deploy', starting(CHANGE, [], { author: 'someone' }));
    expect(fleet.rollout).toMatchObject({ author: 'deploy', isAuthenticated: true });
  });

  it('has the first keys, and the number of all', () => {
    const fleet = new StagedFleet().join(1);
    fleet.do(starting(settings(KEPT_KEYS + 1)));
    expect(fleet.rollout).toMatchObject({ keys: Object.keys(settings(KEPT_KEYS)), keyCount: KEPT_KEYS + 1 });
  });

  it('has the old and new values, but no ciphertext', () => {
    const [fleet, marker] = [new StagedFleet().join(1), SECRET_MARKER];
    fleet.run(put(`${APP}limits/a`, `${marker}old`), put(`${APP}limits/b`, 'x'.repeat(40)));
    fleet.do(starting({ 'limits/a': `${marker}new`, 'limits/b': null, 'limits/c': '3' }));
    expect(triedOf(fleet)).toEqual([
      ['limits/a', marker, marker],
      ['limits/b', 'x'.repeat(40), null],
      ['limits/c', null, '3'],
    ]);
  });

  it('has only the values that fit into 8 KiB', () => {
    const fleet = new StagedFleet().join(1);
    fleet.do(put(`${APP}limits/a`, 'x'.repeat(4_000)));
    fleet.do(starting({ 'limits/a': 'y'.repeat(4_191), 'limits/b': '22', 'limits/c': '1', 'limits/d': '1' }));
    expect(fleet.rollout?.tried.map(({ name }) => name)).toEqual(['limits/a', 'limits/c']);
  });

  it.each([
    [BEHAVIOURS.fleet, starting(CHANGE), 0],
    [BEHAVIOURS.plans, starting(CHANGE), 2],
    [BEHAVIOURS.plans, checking({ isPlan: true }), 0],
  ])('has values from cluster version 7 on, unless it is a plan: %i', (behaviour, command, count) => {
    const fleet = Object.assign(new StagedFleet(), { behaviour }).join(1);
    fleet.do(command);
    expect(fleet.rollout?.tried).toHaveLength(count);
  });
});

it('the audit log has the keys of a start, and those of a plan under each namespace', () => {
  const fleet = new StagedFleet().join(1).secure();
  fleet.as('deploy', starting(CHANGE), jointPlan());
  expect(auditOf(fleet)).toEqual([
    'deploy rollout.start app 1: set limits/max, set limits/min',
    'deploy config.plan app set limits/max',
    'deploy config.plan base delete limits/min',
  ]);
});

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BEHAVIOURS, CURRENT_BEHAVIOUR, type Behaviour } from '../migrations/behaviour-flags.js';
import { versionOfCommand } from '../command-table.js';
import type { Command } from '../commands.js';
import { key } from '../ids.js';
import type { StateMachine } from '../state-machine.js';
import { del, delPrefix, enter, lease, leave, put, revoke, text } from '../test-support/commands.js';
import { APP, Fleet, joining, reading, starting } from '../test-support/fleet.js';
import { RowStore } from '../test-support/row-store.js';
import { MAX_READERS_PER_SESSION } from './readers.js';
import { MAX_PLANS_PER_NAMESPACE, MAX_RUNNING_PLANS, MAX_RUNNING_ROLLOUTS } from './rollouts.js';

const CHANGE = { 'limits/max': '5', 'limits/min': '1' };
const valueOf = ({ state }: Fleet, name = 'limits/max') => {
  const record = state.get(key(APP + name));
  return record && text(record.value);
};
const schema = (step: 'announce' | 'activate', prefix: string, candidateRevision = 0): Command => ({
  type: 'configSchema',
  step,
  prefix: APP + prefix,
  schema: '{}',
  candidateRevision,
});

/** A fleet whose roll-out is in its first bake phase. */
function baking(
  count: number,
  stages: (number | string)[] = [1, '100%'],
  behaviour: Behaviour = CURRENT_BEHAVIOUR,
): Fleet {
  const fleet = Object.assign(new Fleet(), { behaviour }).join(count);
  fleet.do(starting(CHANGE, stages));
  fleet.pass(2);
  return fleet;
}

describe('the start of a roll-out', () => {
  it.each([
    [{ path: '' }, true],
    [{ path: 'limits/' }, true],
    [{ path: 'limits/max' }, true],
    [{ path: 'limits/max/soft', isLayered: true }, true],
    [{ path: 'limits/max/soft' }, false],
    [{ path: 'limits/ma' }, false],
    [{ path: 'limit' }, false],
    [{ prefixes: ['config/base/'] }, false],
    [{ prefixes: ['config/base/', APP] }, true],
  ])('asks a reader of %o: %s', (report, isAsked) => {
    const fleet = new Fleet().join(1);
    fleet.do(reading(1, report));
    expect(fleet.do(starting(CHANGE))).toMatchObject(isAsked ? { id: 1 } : { code: 'NO_INSTANCES' });
  });

  it('is refused beside another in the namespace, without a labelled instance, and as the write itself would be', () => {
    const fleet = new Fleet().join(1);
    expect(fleet.do(starting(CHANGE, [1], { labels: [['zone', 'a']] }))).toMatchObject({
      code: 'NO_LABELLED_INSTANCES',
    });
    expect(fleet.do(starting(CHANGE, [], { lock: { name: 'l', fencingToken: 9 } }))).toMatchObject({
      code: 'LOCK_NOT_HELD',
    });
    fleet.do(starting(CHANGE));
    expect(fleet.do(starting({ 'limits/other': '1' }))).toMatchObject({ code: 'ROLLOUT_RUNNING', revisionDetail: 1 });
  });

  it('needs cluster version 6 also with a schema verdict', () => {
    const checked: Command = { type: 'schemaChecked', schemaRevision: 0, verdict: 'valid', command: starting(CHANGE) };
    expect(versionOfCommand(checked)).toBe(BEHAVIOURS.fleet);
  });

  it('has limits on plans, which leave room for roll-outs', () => {
    const fleet = new Fleet().join(1);
    const planning = (prefix: string): Command => ({
      ...starting(CHANGE, [], { prefix }),
      type: 'checkStart',
      isPlan: true,
      isStrict: false,
      ifRunning: false,
    });
    for (let count = 0; count < MAX_PLANS_PER_NAMESPACE; count += 1) fleet.do(planning(APP));
    expect(fleet.do(planning(APP))).toMatchObject({ code: 'PLANS_FULL' });
    for (let count = MAX_PLANS_PER_NAMESPACE; count < MAX_RUNNING_PLANS; count += 1)
      expect(fleet.do(planning(`config/n${count}/`))).toMatchObject({ id: count + 1 });
    expect(fleet.do(planning('config/other/'))).toMatchObject({ code: 'PLANS_FULL' });
    expect(fleet.do(starting(CHANGE))).toMatchObject({ id: MAX_RUNNING_PLANS + 1 });
  });

  it('has limits on readers and on running roll-outs', () => {
    const fleet = new Fleet().join(1);
    const prefixOf = (index: number) => `config/n${index}/`;
    for (let id = 1; id < MAX_READERS_PER_SESSION; id += 1) fleet.do(reading(1, { prefixes: [prefixOf(id)] }, id));
    expect(fleet.do(reading(1, {}, MAX_READERS_PER_SESSION))).toMatchObject({ code: 'READERS_FULL' });
    for (let id = 1; id <= MAX_RUNNING_ROLLOUTS; id += 1) fleet.do(starting(CHANGE, [], { prefix: prefixOf(id) }));
    expect(fleet.do(starting(CHANGE))).toMatchObject({ code: 'ROLLOUTS_FULL' });
  });
});

describe('a roll-out', () => {
  it('adds canaries stage by stage, and writes only at its end, under one revision', () => {
    const fleet = new Fleet().join(5);
    fleet.do(starting(CHANGE, [1, '50%', '100%']));
    const seen = [];
    for (let phase = 0; phase < 6; phase += 1) {
      fleet.pass();
      seen.push(`${fleet.rollout?.phase} ${fleet.rollout?.canaryCount} ${valueOf(fleet)}`);
    }
    expect(seen).toEqual([1, 3, 5].flatMap((count) => [`stage ${count} null`, `bake ${count} null`]));
    fleet.pass();
    expect(fleet.rollout).toMatchObject({ phase: 'promoted', revision: 2 });
    expect([valueOf(fleet), valueOf(fleet, 'limits/min'), fleet.state.revision]).toEqual(['5', '1', 2]);
    expect(fleet.state.configHistory.versions(key(`${APP}limits/max`))).toMatchObject([
      { author: 'deploy', comment: 'why' },
    ]);
  });

  it('takes only labelled instances in its first stage', () => {
    const fleet = new Fleet().join(2);
    fleet.run(...joining(3, [['zone', 'a']]), starting(CHANGE, [2, 2], { labels: [['zone', 'a']] }));
    fleet.pass();
    expect(fleet.inState('applying')).toEqual([3]);
    fleet.pass(2);
    expect(fleet.inState('applying')).toEqual([1]);
  });

  it('takes canaries that the change affects first, from each service in turn', () => {
    const fleet = new Fleet();
    for (const [index, name] of ['cron', 'api', 'api', 'api', 'worker', 'worker'].entries())
      fleet.run(...joining(index + 1, [], name));
    fleet.do(starting(CHANGE, [1, 2, 5]));
    fleet.do(fleet.reporting(1, 'unaffected'));
    fleet.pass(3);
    expect([fleet.inState('canary'), fleet.inState('applying')]).toEqual([[2], [5]]);
    fleet.do(revoke(5));
    expect(fleet.inState('applying')).toEqual([6]);
    fleet.pass(2);
    expect(fleet.inState('applying')).toEqual([1, 3, 4]);
  });

  it('ignores a leader that is early, late or deposed', () => {
    const fleet = new Fleet().join(2);
    fleet.run(starting(CHANGE, [1]), fleet.reporting(1, 'accepted'), fleet.advancing());
    expect(fleet.rollout?.phase).toBe('check');
    fleet.do(fleet.advancing({ silentLeaseId: lease(1) }));
    fleet.pass(2);
    fleet.run(fleet.advancing({ step: 1 }), fleet.advancing({ leaderTerm: 7 }));
    expect(fleet.rollout?.phase).toBe('bake');
  });

  it('leaves out an instance that starts later, under cluster version 6', () => {
    const fleet = baking(1, [1, '100%'], BEHAVIOURS.fleet);
    fleet.run(...joining(2), fleet.reporting(2, 'rejected'));
    fleet.pass();
    expect(fleet.rollout).toMatchObject({ phase: 'stage', instanceCount: 1, canaryCount: 1 });
  });

  it.each<[string, (fleet: Fleet) => Command[]]>([
    ['unhealthy', (fleet) => [fleet.reporting(1, 'unhealthy')]],
    ['applyFailed', (fleet) => [fleet.reporting(1, 'applyFailed')]],
    ['silent', (fleet) => [fleet.advancing({ silentLeaseId: lease(1) })]],
    ['sessionExpired', (fleet) => [fleet.expiring(1)]],
    ['instancesLeft', () => [revoke(2), revoke(1)]],
    ['overwritten', () => [put(`${APP}limits/min`, '2'), del(`${APP}limits/min`)]],
    ['schemaChanged', () => [schema('announce', 'lim'), schema('activate', 'lim', 1)]],
    ['operator', (fleet) => [fleet.ending(false)]],
  ])('aborts as %s, and can then no longer be promoted', (cause, commands) => {
    const fleet = baking(2);
    fleet.run(...commands(fleet));
    fleet.do(fleet.advancing());
    expect(fleet.rollout).toMatchObject({ phase: 'aborted', abort: { cause } });
    expect(fleet.do(fleet.ending(true))).toMatchObject({ code: 'ROLLOUT_ABORTED' });
    expect(valueOf(fleet)).toBeNull();
  });

  it('goes on after writes and schemas of other keys, and the crash of an instance that is no canary', () => {
    const fleet = baking(2);
    fleet.run(put(`${APP}limits/other`, '1'), delPrefix('config/other/'), fleet.expiring(2));
    fleet.run(schema('announce', 'db/'), schema('activate', 'db/', 1));
    expect(fleet.rollout).toMatchObject({ phase: 'bake', instanceCount: 1 });
  });

  it('aborts when an instance crashes before it has answered the check', () => {
    const fleet = new Fleet().join(2);
    fleet.run(starting(CHANGE), fleet.reporting(1, 'accepted'), fleet.expiring(2));
    expect(fleet.rollout?.abort).toMatchObject({ cause: 'sessionExpired', instance: { name: 'app-2', pid: 2 } });
  });

  it.each([BEHAVIOURS.fleet, BEHAVIOURS.plans])(
    'replaces a canary that closes and bakes again, but not through the whole fleet (version %i)',
    (behaviour) => {
      const fleet = baking(6, [1, '100%'], behaviour);
      fleet.do(reading(1, null));
      expect([fleet.rollout?.phase, fleet.inState('applying')]).toEqual(['stage', [2]]);
      fleet.do(revoke(2));
      expect(fleet.inState('applying')).toEqual([]);
      if (behaviour === BEHAVIOURS.plans) fleet.do(fleet.advancing());
      expect(fleet.rollout?.abort).toMatchObject({ cause: 'instancesLeft', detail: '2', instance: { name: 'app-2' } });
    },
  );

  it.each([BEHAVIOURS.fleet, BEHAVIOURS.plans])(
    'is not promoted by the survivors when half of its canaries have shut down (version %i)',
    (behaviour) => {
      const fleet = baking(6, ['100%'], behaviour);
      fleet.run(revoke(1), revoke(2));
      // The wait for replacements ends, and then the stage.
      if (behaviour === BEHAVIOURS.plans) fleet.pass(2);
      expect(fleet.rollout?.phase).toBe('bake');
      fleet.do(revoke(3));
      fleet.do(fleet.advancing());
      expect([fleet.rollout?.abort?.cause, valueOf(fleet)]).toEqual(['instancesLeft', null]);
    },
  );

  it('is promoted by an operator only after the check, and withdraws a schema that never saw its values', () => {
    const fleet = new Fleet().join(1);
    fleet.run(starting(CHANGE, [1, '100%']), schema('announce', ''));
    expect(fleet.do(fleet.ending(true))).toMatchObject({ code: 'ROLLOUT_UNCHECKED' });
    fleet.pass();
    expect(fleet.do(fleet.ending(true))).toMatchObject({ type: 'rolloutChanged' });
    expect(fleet.do(fleet.ending(false))).toMatchObject({ code: 'ROLLOUT_PROMOTED' });
    expect(fleet.do(schema('activate', '', 1))).toMatchObject({ code: 'BASIS_CHANGED' });
  });

  it('is not promoted once its lock is lost', () => {
    const fleet = new Fleet().join(1);
    fleet.run(
      enter('deploy', 1),
      starting(CHANGE, [], { lock: { name: 'deploy', fencingToken: 2 } }),
      leave('deploy', 1),
    );
    fleet.pass();
    expect([fleet.rollout?.abort?.cause, valueOf(fleet)]).toEqual(['lockLost', null]);
  });

  it('stays listed among the last 20 of its namespace, and counts against the quota', () => {
    const fleet = new Fleet().join(1);
    const before = fleet.state.dataBytes;
    fleet.do(starting({ 'limits/max': 'x'.repeat(10_000) }));
    expect(fleet.state.dataBytes - before).toBeGreaterThan(10_000);
    for (let count = 0; count < 24; count += 1) fleet.run(fleet.ending(false), starting(CHANGE));
    expect([...fleet.state.rollouts.all.keys()]).toEqual(Array.from({ length: 20 }, (_, index) => 6 + index));
    expect(fleet.state.dataBytes - before).toBeLessThan(10_000);
  });
});

describe('any history of a fleet', () => {
  const visible = ({ rollouts }: StateMachine) =>
    structuredClone({ all: [...rollouts.all], running: new Map(rollouts.running) });
  const actions: Record<string, (fleet: Fleet, number: number) => Command[]> = {
    join: (_fleet, number) => joining(number, number % 2 === 0 ? [['zone', 'a']] : []),
    second: (_fleet, number) => [reading(number, { path: '' }, 1)],
    close: (_fleet, number) => [reading(number, null)],
    revoke: (_fleet, number) => [revoke(number)],
    expire: (fleet, number) => [fleet.expiring(number)],
    start: (_fleet, number) => [
      starting(CHANGE, [1, '60%'].slice(number % 3), number > 6 ? { labels: [['zone', 'a']] } : {}),
    ],
    reject: (fleet, number) => [fleet.reporting(number, 'rejected', 'no')],
    write: (_fleet, number) => [put(`${APP}limits/${number === 1 ? 'max' : number}`, '9')],
    pass: (fleet) => [
      ...fleet.inState('asked').map((number) => fleet.reporting(number, 'accepted')),
      ...fleet.inState('applying').map((number) => fleet.reporting(number, 'applied')),
      fleet.advancing(),
    ],
  };
  const step = fc.tuple(
    fc.constantFrom(...Object.keys(actions), 'start', 'pass', 'pass', 'pass', 'pass'),
    fc.integer({ min: 1, max: 8 }),
  );

  it('gives the same state after checkpoints and in steps, and hides an unfinished entry', async () => {
    const outcomes = new Set<string | undefined>();
    await fc.assert(
      fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), (steps) => {
        const plain = new Fleet().join(4);
        const stepped = new Fleet({ workPerStep: 0 }).join(4);
        const rows = new RowStore();
        for (const [action, number] of steps) {
          const before = visible(plain.state);
          const commands = actions[action]?.(plain, number) ?? [];
          let atPause = before;
          stepped.onPause = () => (atPause = visible(stepped.state));
          expect(stepped.run(...commands).outcomes).toEqual(plain.run(...commands).outcomes);
          expect(atPause).toEqual(before);
          rows
            .save(stepped.state.takeChanges())
            .restoreInto(stepped.state, { index: stepped.state.lastApplied, term: 1 });
          expect(visible(stepped.state)).toEqual(visible(plain.state));
          expect([stepped.state.stateHash, stepped.state.dataBytes]).toEqual([
            plain.state.stateHash,
            plain.state.dataBytes,
          ]);
          outcomes.add(plain.rollout?.abort?.cause ?? plain.rollout?.phase);
        }
      }),
      { numRuns: 25 },
    );
    expect([...outcomes]).toEqual(expect.arrayContaining(['bake', 'promoted', 'rejected', 'sessionExpired']));
  });
});

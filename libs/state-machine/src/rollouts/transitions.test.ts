import { atOnce } from '@latchkey/scheduler/steps';
import { describe, expect, it } from 'vitest';
import type { ApplyContext } from '../apply/apply-context.js';
import { UNPACED } from '../apply/steps.js';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { MAX_LOGINS_PER_IDENTITY } from '../auth/command-types.js';
import type { Command } from '../commands.js';
import { key } from '../ids.js';
import { del, delPrefix, enter, grant, lease, leave, put, revoke } from '../test-support/commands.js';
import { APP, joining, reading, starting } from '../test-support/fleet.js';
import { issue, login, revokeToken, role } from '../test-support/secured-machine.js';
import { auditOf, CHANGE, checking, READ, StagedFleet } from '../test-support/staged-fleet.js';
import type { Entry } from './canary-choice.js';
import { ASKED } from './rollout.js';
import { inBatches } from './transitions.js';

const MAX = `${APP}limits/max`;
const change = (values: Record<string, string | null>): Command => ({ ...starting(values), type: 'configChange' });
const schema = (
  step: 'announce' | 'activate' | 'withdraw' | 'remove',
  prefix: string,
  candidateRevision = 1,
): Command => ({
  type: 'configSchema',
  step,
  prefix: APP + prefix,
  schema: '{}',
  candidateRevision,
});
const between = (start: string, end: string | null): Command => ({ ...delPrefix(''), range: { start, end } });

describe('a promotion', () => {
  it('stores and deletes under one revision, and no pause shows a part of it', () => {
    const fleet = new StagedFleet({ workPerStep: 0 }).join(1);
    fleet.run(change({ 'limits/min': '0' }), starting({ 'limits/max': '5', 'limits/min': null }, [1]));
    fleet.pass(2);
    const seen = new Set<string>();
    fleet.onPause = () => void seen.add(`${fleet.status} ${fleet.stored}`);
    expect(fleet.run(fleet.advancing()).revisions).toMatchObject([{ events: [{ type: 'put' }, { type: 'delete' }] }]);
    expect([...seen, `${fleet.status} ${fleet.stored}`]).toEqual(['bake 0', 'promoted 5']);
  });

  it('withdraws only the announced schemas that cover a value of it', () => {
    const fleet = new StagedFleet().join(1);
    fleet.run(
      starting({ 'limits/max': '5', 'limits/min': null }),
      ...['limits/max', 'limits/min'].map((each) => schema('announce', each)),
    );
    fleet.pass();
    expect(fleet.state.configSchemas.all()).toMatchObject([{ prefix: `${APP}limits/min` }]);
  });

  it.each([true, false])('under a lock that is still held: %s', (isHeld) => {
    const fleet = new StagedFleet().join(1);
    fleet.do(enter('deploy', 1));
    fleet.bake([1], { lock: { name: 'deploy', fencingToken: 2 } });
    if (!isHeld) fleet.do(leave('deploy', 1));
    expect(fleet.do(fleet.ending(true))).toMatchObject(isHeld ? { id: 1 } : { code: 'ROLLOUT_ABORTED' });
    expect([fleet.rollout?.abort, fleet.stored]).toEqual(
      isHeld ? [null, '5,1'] : [{ cause: 'lockLost', detail: 'deploy', instance: null }, ''],
    );
  });

  it('of a sync claims its keys', () => {
    const fleet = new StagedFleet().join(1);
    const { plan, writes, ...start } = starting({ 'limits/max': '5' });
    const stamp = { form: 'file', fingerprint: 'print', isExclusive: false } as const;
    fleet.do({
      ...{ ...start, source: 'git', formerSource: 'git', layers: [], checkedRevision: 1, rollout: plan },
      type: 'syncCommit',
      writes: writes.map((write) => ({ ...write, stamp })),
      namespaces: [{ prefix: APP, fileName: 'app.yaml', comment: '', serial: 0, marks: [] }],
    });
    fleet.pass();
    expect(fleet.state.syncRecords.get(APP)?.claims.get('limits/max')).toMatchObject([
      { source: 'git', author: 'deploy', stamp, revision: 2 },
    ]);
  });

  it.each([
    [
      'by itself',
      (fleet: StagedFleet) => fleet.advancing(),
      null,
      ['(cluster) rollout.promote app 1', '(cluster) config.change app set limits/max, delete limits/min'],
    ],
    [
      'by hand',
      (fleet: StagedFleet) => fleet.ending(true),
      'admin',
      ['admin rollout.promote app 1', 'admin config.change app set limits/max'],
    ],
  ])('%s is audited, and the history names its author', (_name, command, endedBy, lines) => {
    const fleet = new StagedFleet().secure().join(1);
    fleet.as('deploy', starting({ 'limits/max': '5', 'limits/min': null }, [1]));
    fleet.pass(2);
    fleet.apply({ type: 'none', ...(endedBy !== null && { credential: 't:admin' }) }, [command(fleet)]);
    expect([fleet.rollout?.endedBy, auditOf(fleet).slice(1)]).toEqual([endedBy, lines]);
    expect(fleet.state.configHistory.versions(key(MAX))).toMatchObject([{ author: 'deploy' }]);
  });
});

describe('an operator', () => {
  it('can abort during the check, and repeat that', () => {
    const fleet = new StagedFleet().join(1);
    const aborting = { ...fleet.ending(false), comment: 'too risky' } as Command;
    expect(fleet.run(starting(CHANGE), aborting, aborting).outcomes).toMatchObject([{ id: 1 }, { id: 1 }, { id: 1 }]);
    expect([fleet.rollout, auditOf(fleet)]).toMatchObject([
      { endedBy: '', abort: { cause: 'operator', detail: 'too risky' } },
      [],
    ]);
  });

  it('ends no plan, and no roll-out of another namespace', () => {
    const fleet = new StagedFleet().join(1).bake([1]);
    const endings = [{ prefix: 'config/other/' }, { id: 2 }, { id: 3 }].map((more) => ({
      ...fleet.ending(true),
      ...more,
    }));
    fleet.do(checking({ isPlan: true }));
    expect(fleet.run(...endings).outcomes).toMatchObject(endings.map(() => ({ code: 'ROLLOUT_NOT_FOUND' })));
  });
});

describe('the end of a check', () => {
  const UNUSED = { unused: ['limits/max'] };

  it.each([
    [{ isStrict: true }, UNUSED, 'warning'],
    [{ isStrict: true }, {}, 'promoted'],
    [{ isStrict: false }, UNUSED, 'promoted'],
    [{ isPlan: true }, {}, 'aborted'],
  ])('with %j and the findings %j is %s', (options, findings, status) => {
    const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.plans }).join(1);
    fleet.do(checking(options));
    fleet.run(fleet.answering(1, 'accepted', [0], findings), fleet.advancing());
    expect([fleet.status, fleet.stored, fleet.rollout?.findings]).toMatchObject([
      status,
      status === 'promoted' ? '5,1' : '',
      findings,
    ]);
  });

  it('comes before the first stage, and again before the promotion', () => {
    const statuses = [0, 2].map((phaseCount) => {
      const fleet = new StagedFleet().join(1);
      fleet.do(checking({ isStrict: true }, [1, 2]));
      fleet.pass(phaseCount);
      fleet.run(
        ...joining(2),
        reading(2, { path: '' }),
        fleet.answering(2, 'accepted', [0], { defaulted: ['limits/max'] }),
      );
      fleet.pass(5);
      return [fleet.status, fleet.rollout?.stage];
    });
    expect(statuses).toEqual([
      ['warning', 0],
      ['warning', 2],
    ]);
  });

  it.each([true, false])('notices a later layer that now hides a key, if it is strict: %s', (isStrict) => {
    const fleet = new StagedFleet().join(1);
    fleet.run(
      reading(1, { prefixes: [APP, 'config/late/'], isLayered: true }),
      checking({ isStrict }),
      put('config/late/limits/min', '2'),
    );
    fleet.pass();
    expect(fleet.rollout).toMatchObject(
      isStrict ? { abort: { cause: 'overwritten', detail: 'limits/min' } } : { phase: 'promoted' },
    );
  });

  it('aborts if no instance with the labels is left', () => {
    const fleet = new StagedFleet().join(1);
    fleet.run(...joining(2, [['zone', 'a']]), starting(CHANGE, [1], { labels: [['zone', 'a']] }), revoke(2));
    fleet.pass();
    expect(fleet.status).toBe('instancesLeft');
  });

  it('has no findings under cluster version 6', () => {
    const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.fleet }).join(1).bake([1]);
    expect(fleet.rollout?.findings).toBeNull();
  });
});

describe('another command during a roll-out', () => {
  const checked = (command: Command): Command =>
    ({ type: 'schemaChecked', schemaRevision: 0, verdict: 'valid', command }) as Command;

  it.each<[string, Command[], string | null]>([
    ['a put of its key', [put(MAX, '9')], 'overwritten limits/max'],
    ['a deletion of a key that only it has', [del(MAX)], 'overwritten limits/max'],
    ['a change that deletes such a key', [change({ other: '1', 'limits/min': null })], 'overwritten limits/min'],
    ['a checked change that does', [checked(change({ 'limits/min': null }))], 'overwritten limits/min'],
    ['a deletion of all settings', [delPrefix('config/')], 'overwritten limits/max'],
    ['a deletion of its folder', [delPrefix(`${APP}limits/mi`)], 'overwritten limits/min'],
    ['a deletion from its key on', [between(`${APP}limits/min`, null)], 'overwritten limits/min'],
    ['a deletion up to its key', [between('config/', MAX)], null],
    ['a deletion after its keys', [between(`${APP}m`, null), del(`${APP}other`), delPrefix('plain')], null],
    ['a refused deletion', [del(MAX, { expected: 9 })], null],
    ['a put below its key', [put(`${MAX}/soft`, '1')], null],
    [
      'a put in another namespace, or outside the settings',
      [put('config/other/limits/max', '1'), put('plain/app/limits/max', '1')],
      null,
    ],
    ['a schema that is announced and withdrawn', [schema('announce', 'limits'), schema('withdraw', 'limits')], null],
    [
      'a schema that becomes active',
      [schema('announce', 'limits/max'), schema('activate', 'limits/max')],
      'schemaChanged limits/max',
    ],
    ['a schema that is removed', [schema('announce', 'limits'), schema('remove', 'limits')], 'schemaChanged limits'],
    ['the removal of a schema that does not exist', [schema('remove', 'limits')], null],
    [
      'a schema of another namespace',
      ['announce', 'remove'].map((step) => ({ ...schema('announce', ''), step, prefix: 'config/other/' }) as Command),
      null,
    ],
    ['a schema of a key that it deletes', [schema('announce', 'limits/old'), schema('activate', 'limits/old')], null],
  ])('%s', (_name, commands, expected) => {
    const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.plans }).join(1);
    fleet.run(starting({ ...CHANGE, 'limits/old': null }, [1]), checking({ isPlan: true }));
    fleet.run(...commands);
    const [rollout, plan] = fleet.state.rollouts.all.values();
    expect([rollout?.abort && `${rollout.abort.cause} ${rollout.abort.detail}`, plan?.phase]).toEqual([
      expected,
      'check',
    ]);
  });

  it('aborts it by deleting a stored key, and only that counts under cluster version 6', () => {
    const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.fleet }).join(1);
    fleet.do(put(MAX, '1'));
    fleet.bake([1]).do(del(`${APP}limits/min`));
    expect(fleet.status).toBe('bake');
    fleet.do(del(MAX));
    expect(fleet.status).toBe('overwritten');
  });

  it('does not abort it by deleting a range without its keys, even one with a key of a plan', () => {
    const fleet = new StagedFleet().join(1);
    fleet.run(
      checking({ isStrict: true }, [], { 'limits/max': '5', undefined: '1' }),
      checking({ isPlan: true }, [], { 'limits/max/soft': '1' }),
    );
    fleet.do(delPrefix(`${MAX}/`));
    expect(fleet.state.rollouts.running.size).toBe(2);
  });

  it.each([put(`${MAX}/soft`, '1'), del(`${MAX}/soft`)])('aborts a strict one by a $type below its key', (command) => {
    const fleet = new StagedFleet().join(1);
    fleet.run(checking({ isStrict: true }), command);
    expect(fleet.rollout?.abort).toMatchObject({ cause: 'overwritten', detail: 'limits/max/soft' });
  });

  it('does not abort one that starts after it in the same entry', () => {
    const fleet = new StagedFleet().join(1);
    fleet.run(put(MAX, '1'), starting(CHANGE), grant(2));
    expect(fleet.status).toBe('check');
  });
});

describe('a loss of rights', () => {
  /** Instance 1 is the canary. */
  function secured(): StagedFleet {
    const fleet = new StagedFleet().secure();
    fleet.as('a', ...joining(1));
    fleet.as('b', ...joining(2));
    fleet.as('deploy', starting(CHANGE, [1]));
    fleet.pass(2);
    return fleet;
  }

  it.each([revokeToken('deploy'), role('set', 'deploy', [READ])])('by the author aborts: $type', (command) => {
    const fleet = secured();
    fleet.do(command);
    expect([fleet.status, auditOf(fleet).at(-1)]).toEqual([
      'authorRevoked',
      '(cluster) rollout.abort app 1: authorRevoked',
    ]);
  });

  it('by a token that expires aborts at the end of the phase', () => {
    const fleet = secured();
    fleet.run(issue('brief', { identity: 'deploy', roles: ['deploy'], ttlMs: 1 }), revokeToken('deploy'));
    fleet.do(grant(9));
    expect(fleet.status).toBe('bake');
    fleet.pass();
    expect([fleet.status, fleet.stored]).toEqual(['authorRevoked', '']);
  });

  it('by a login aborts if it is revoked, but not if it expires and room is needed', () => {
    const fleet = new StagedFleet().secure();
    fleet.as('a', ...joining(1));
    fleet.do(login('job', { roles: ['deploy'], ttlMs: 2 }));
    fleet.as('job', starting(CHANGE, [1]));
    fleet.pass(2);
    fleet.run(
      ...Array.from({ length: MAX_LOGINS_PER_IDENTITY - 1 }, (_, index) => login(`${index}`, { roles: [], ttlMs: 1 })),
    );
    fleet.run(login('later', { roles: [] }), role('create', 'other'));
    expect([fleet.status, fleet.state.auth.logins.all.size]).toEqual(['bake', 2]);
    fleet.do(revokeToken('job'));
    expect(fleet.status).toContain('authorRevoked');
  });

  it('by the token of a canary does not hide that it has shut down', () => {
    const fleet = secured();
    fleet.run(issue('other', { identity: 'a', roles: ['a'] }), revokeToken('a'), revoke(1));
    expect([fleet.rollout?.closedCount, fleet.canaries]).toEqual([1, []]);
  });

  it('by a canary takes the candidate from it at once', () => {
    const fleet = secured();
    fleet.do(role('set', 'a', []));
    expect([fleet.status, fleet.canaries]).toEqual(['stage', [2]]);
  });

  it.each([
    ['its silence', (fleet: StagedFleet) => fleet.advancing({ silentLeaseId: lease(1) })],
    ['the expiry of its session', (fleet: StagedFleet) => fleet.expiring(1)],
  ])('by the token of a canary excuses %s', (_name, command) => {
    const fleet = secured();
    fleet.run(issue('other', { identity: 'a', roles: ['a'] }), revokeToken('a'));
    expect(fleet.canaries).toEqual([1]);
    fleet.do(command(fleet));
    expect([fleet.status, fleet.canaries]).toEqual(['stage', [2]]);
  });
});

it('changes each of many participants once, because each change goes into the state hash', () => {
  const entries = Array.from({ length: 2_500 }, (_, at): Entry => [lease(at + 1), { ...ASKED, readerIds: [] }]);
  const changed: string[] = [];
  atOnce(inBatches({ pace: UNPACED } as ApplyContext, entries, (some) => changed.push(...some.map(([id]) => id))));
  expect(changed).toEqual(entries.map(([id]) => id));
});

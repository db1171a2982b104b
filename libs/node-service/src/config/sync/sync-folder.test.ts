import { MAX_CHANGE_BYTES, type Grant } from '@latchkey/contracts';
import { key, type Command } from '@latchkey/state-machine';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { lease, revoke } from '../../../../state-machine/src/test-support/commands.js';
import { NO_LEADER } from '../../leases/lessor/test-support/local-log.js';
import { ADMIN_TOKEN, errorOf } from '../../test-support/lone-node.js';
import { wireError } from '../../wire/wire-error.js';
import { ValidatingProposer } from '../commit/validating-proposer.js';
import { filesOf, OLD, Site, type Folder, type Options } from './test-support/site.js';

const NEW = { base: { host: 2 }, app: { user: 2 } };
const NOTHING = { revision: 0, objections: [] };
const SESSION = { type: 'session', leaseId: lease(9), acknowledgedThrough: 0 } as const;
const MISMATCH = { code: 'REVISION_MISMATCH' };

/** Three values that leave this many bytes of one change unused. */
const filling = (freeBytes: number): object =>
  Object.fromEntries(['a', 'b', 'c'].map((name) => [name, 'x'.repeat((MAX_CHANGE_BYTES - freeBytes) / 3 - 3)]));

/** Lets the world change after a sync has compared its files, just before its first commit is proposed. */
function beforeCommit(happening: () => Promise<unknown>): void {
  const { propose } = ValidatingProposer.prototype;
  const spy = vi.spyOn(ValidatingProposer.prototype, 'propose');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: ValidatingProposer, commands: readonly Command[], ...rest) {
    if (commands[0]?.type === 'syncCommit') {
      spy.mockRestore();
      await happening();
    }
    return propose.call(this, commands, ...rest);
  });
}

describe('the plan of a folder', () => {
  it('lists the changes in the order of their keys, and stores nothing', async () => {
    const site = await Site.synced();
    const { revision } = site.reader;
    const plan = await site.plan({ ...OLD, app: { user: 2, zone: 3, area: 4 } });
    const changes = [{ key: 'area', before: null }, { key: 'user', before: Uint8Array.of(0x31) }, { key: 'zone' }];
    expect(plan).toMatchObject({ files: [{ changes: [] }, { revision, changes }], isAtomic: true, answers: null });
    expect(site.reader.revision).toBe(revision);
  });

  it('has the markers by which the CLI of 1.0 knows a current node', async () => {
    const site = await new Site().start();
    await site.edit('app/user', 1);
    const files = [{ isRecorded: true }, { isRecorded: false }];
    const markers = { hasRecords: true, isAtomic: true, recordsSteps: true, answers: { inexact: [] } };
    expect(await site.plan(OLD, { check: true })).toMatchObject({ ...markers, files });
  });

  it('refuses to ask an SDK that would check only one of several namespaces', async () => {
    const site = await Site.synced();
    await site.serve(1, 'base', 'app');
    const instance = { name: 'shop', host: 'host', pid: 1, version: '0.5.0', labels: [] };
    await site.settle(site.propose({ type: 'instanceRegister', leaseId: lease(1), instance }));
    const refusal = { code: 'UPGRADE_REQUIRED', message: expect.stringContaining('SDK before 0.6') };
    expect(await errorOf(site.plan(NEW, { check: true }))).toMatchObject(refusal);
    expect(await errorOf(site.plan({ app: NEW.app }, { check: true }))).toBeNull();
  });

  it('asks the instances only on request, and only if no file has an error', async () => {
    const site = await Site.synced();
    await site.serve(1, 'base', 'app');
    await site.call({ op: 'configSetSchema', namespace: 'app', prefix: '', schema: Buffer.from('{"maximum":2}') });
    const refused = await site.plan({ ...NEW, app: { user: 3 } }, { check: true });
    expect(refused).toMatchObject({ files: [{ keyCount: 1 }, { error: { code: 'SCHEMA_VIOLATION' } }], answers: null });
    expect((await site.plan(NEW, { check: false })).answers).toBeNull();
    expect(site.asked).toEqual([]);
    expect((await site.plan(NEW, { check: true })).answers).toMatchObject({ instances: [{ lease: lease(1) }] });
  });

  it('fails as a whole for an error that is not the fault of a file', async () => {
    const site = await Site.synced();
    await site.edit('app/password', 'hidden', true);
    const rehearse = vi.spyOn(ValidatingProposer.prototype, 'rehearse');
    onTestFinished(() => rehearse.mockRestore());
    rehearse.mockRejectedValue(wireError('OVERLOADED', 'too many values wait'));
    expect(await errorOf(site.plan(NEW))).toMatchObject({ code: 'OVERLOADED' });
    rehearse.mockRejectedValue(NO_LEADER);
    expect(await errorOf(site.plan(NEW))).toMatchObject({ code: 'UNAVAILABLE' });
  });

  it('passes on the warnings of a file, and names a hand edit that breaks its schema', async () => {
    const site = await Site.synced();
    await site.edit('app/user', 9);
    const schema = Buffer.from('{"properties":{"user":{"maximum":5}}}');
    const flags = filesOf({ flags: { flags: {}, unknown: 1 } }).map((file) => ({ ...file, format: 'flagd' as const }));
    const { files } = await site.plan(
      {},
      { files: [...flags, ...filesOf({ app: OLD.app }).map((file) => ({ ...file, schema }))] },
    );
    expect(files).toMatchObject([
      { warnings: [{ code: 'FILE', keys: [] }] },
      { notes: [{ code: 'EDIT_BREAKS_SCHEMA' }] },
    ]);
  });

  it('has a basis that does not change between releases, because another node may get the sync', async () => {
    const site = await Site.synced({ app: { z: 1, a: 1, gone: 1 } });
    for (const name of ['z', 'a']) await site.edit(`app/${name}`, 9);
    for (const number of [2, 1]) await site.serve(number, 'app');
    expect((await site.plan({ app: { z: 2, a: 2 } }, { overwrite: true })).basis).toEqual({
      changes: '5e9fdc76c8e20fff92c2f34c517fdff9914b115db79e96c3661bab97b63607c6',
      scene: 'b48606e94aa0afd2b51bd787e174a5055775ea0409744f745772ef9e9910eb09',
    });
  });

  it('names a file that has left the folder once', async () => {
    const site = await Site.synced({ ...OLD, mail: { port: 1 } });
    const { files } = await site.plan(OLD, { folder: Object.keys(OLD) });
    expect(files).toMatchObject([{ vanished: [{ namespace: 'mail' }] }, { vanished: [] }]);
  });
});

describe('a sync of a folder', () => {
  it('stores all files under one revision, and lists the check in each changed namespace', async () => {
    const site = await Site.synced({ ...OLD, mail: { port: 1 } });
    const revision = site.reader.revision + 1;
    expect(await site.sync({ ...NEW, mail: { port: 1 } }, { timeoutMs: 1_234 })).toEqual({ revision, objections: [] });
    const records = ['base/host', 'app/user'].map((path) => site.reader.get(key(`config/${path}`)));
    expect([site.values, ...records.map((each) => each?.modRevision)]).toEqual(['2 2', revision, revision]);
    const checks = [...site.reader.rollouts.all.values()].map(({ plan }) => plan.timeoutMs);
    expect(checks).toEqual([10_000, 10_000, 10_000, 1_234, 1_234]);
  });

  it('proposes nothing for files that are stored and recorded', async () => {
    const site = await Site.synced();
    const { lastApplied } = site.reader;
    expect([await site.sync(OLD), site.reader.lastApplied]).toEqual([NOTHING, lastApplied]);
  });

  it('records a value that a person has set first', async () => {
    const site = await Site.synced();
    await site.edit('app/user', 2);
    const folder = { ...OLD, app: NEW.app };
    expect((await site.plan(folder)).files).toMatchObject([{ isRecorded: true }, { isRecorded: false }]);
    await site.sync(folder);
    expect((await site.plan(folder)).files).toMatchObject([{ isRecorded: true }, { isRecorded: true }]);
  });

  it('records a namespace whose history was purged before the cluster kept records', async () => {
    const site = await new Site().start({ minClusterVersion: 7, maxClusterVersion: 7 });
    await site.edit('app/user', 1);
    await site.call({ op: 'configPurge', namespace: 'app' });
    await site.start();
    expect((await site.plan({ app: {} })).files).toMatchObject([{ isRecorded: false }]);
  });

  it('stores no file if one has an error', async () => {
    const site = await Site.synced();
    const files = filesOf(NEW).map((file, at) => (at === 1 ? { ...file, content: Buffer.from('{') } : file));
    const error = await errorOf(site.sync({}, { files }));
    expect([error, site.values]).toMatchObject([{ code: 'INVALID_ARGUMENT' }, '1 1']);
  });

  it('reads its files only once if it has to try again', async () => {
    const site = await Site.synced();
    const files = filesOf(NEW);
    beforeCommit(() => {
      for (const { content } of files) content.fill('{');
      return site.disturb('app');
    });
    await site.sync({}, { files });
    expect(site.values).toBe('2 2');
  });

  it('refuses values that do not fit one change', async () => {
    const site = await Site.synced();
    expect((await site.plan({ ...OLD, large: filling(50) })).isAtomic).toBe(true);
    const folder = { ...NEW, large: filling(50) };
    expect(await site.plan(folder, { check: true })).toMatchObject({ isAtomic: false, answers: null });
    expect([await errorOf(site.sync(folder)), site.values]).toMatchObject([MISMATCH, '1 1']);
  });

  it('stores the values together if only their records do not fit beside them', async () => {
    const site = await Site.synced();
    const name = 'n'.repeat(400);
    await site.edit(`app/${name}`, 1);
    const [revision, entryCount] = [site.reader.revision + 1, site.reader.lastApplied + 2];
    const folder = { app: { user: 2, [name]: 1 }, large: filling(200) };
    expect([await site.sync(folder), site.values]).toEqual([{ revision, objections: [] }, '1 2']);
    expect(site.reader.syncRecords.get('config/app/')?.claims.has(name)).toBe(true);
    expect(site.reader.lastApplied).toBe(entryCount);
  });

  it('has the result of its first attempt when it is repeated, also after a later edit', async () => {
    const site = await Site.synced();
    await site.call({ op: 'leaseGrant', id: SESSION.leaseId, ttlMs: 60_000 });
    const store = await site.planned(NEW, { origin: SESSION });
    const result = await store();
    await site.edit('app/user', 9);
    expect([await store(), site.values]).toEqual([result, '2 9']);
  });
});

describe('a sync whose plan no longer holds', () => {
  type Case = [string, Folder, (site: Site) => Promise<unknown>];

  it.each<Case>([
    ['an edit of a key that it changes', NEW, (site) => site.edit('app/user', 9)],
    ['a sync of a key that it changes', NEW, (site) => site.sync({ app: { user: 9 } })],
    ['a sync of a key that it would now delete', NEW, (site) => site.sync({ app: { user: 1, added: 1 } })],
    ['an edit that makes a change needless', NEW, (site) => site.edit('app/user', 2)],
    [
      'an edit that makes one of two changes needless',
      { app: { user: 2, added: 1 } },
      (site) => site.edit('app/user', 2),
    ],
    ['an edit of the only key that it changes', { ...OLD, app: NEW.app }, (site) => site.edit('app/user', 9)],
    ['an edit that it would have to record', { ...OLD, app: NEW.app }, (site) => site.edit('app/user', 2)],
  ])('stores nothing after %s', async (_name, folder, happen) => {
    const site = await Site.synced();
    const store = await site.planned(folder, { check: true });
    await happen(site);
    const { revision } = site.reader;
    expect([await errorOf(store()), site.reader.revision]).toMatchObject([MISMATCH, revision]);
  });

  it('has nothing to do after a sync of the same files', async () => {
    const site = await Site.synced();
    const store = await site.planned(NEW);
    await site.sync(NEW);
    expect(await store()).toEqual(NOTHING);
  });

  it('overwrites only the edits that its plan has shown', async () => {
    const site = await Site.synced();
    const store = await site.planned(NEW, { overwrite: true });
    await site.edit('app/user', 9);
    expect([await errorOf(store()), site.values]).toMatchObject([MISMATCH, '1 9']);
    await site.sync(NEW, { overwrite: true });
    expect(site.values).toBe('2 2');
  });

  it('goes on after an edit that it keeps', async () => {
    const site = await Site.synced({ ...OLD, app: { user: 1, kept: 1 } });
    const store = await site.planned({ ...NEW, app: { user: 2, kept: 1 } });
    await site.edit('app/kept', 9);
    await store();
    expect([site.values, site.setting('app/kept')]).toEqual(['2 2', '9']);
  });
});

describe('a sync and hand edits', () => {
  it('stores no file if one has a conflict, even as planned', async () => {
    const site = await Site.synced();
    await site.edit('app/user', 9);
    expect([await errorOf(site.sync(NEW)), site.values]).toMatchObject([MISMATCH, '1 9']);
  });

  it('does not hide an edit of an earlier layer, also one that comes just before its commit', async () => {
    const site = await Site.synced({ ...OLD, common: { limit: 1 } });
    await site.serve(1, 'common', 'app');
    beforeCommit(() => site.write('common/limit', 9));
    const folder = { ...NEW, app: { user: 2, limit: 2 } };
    expect([await errorOf(site.sync(folder)), site.values]).toMatchObject([MISMATCH, '1 1']);
    expect((await site.plan(folder)).hidden).toMatchObject([{ kind: 'edit', by: ['app/limit'] }]);
  });

  it('may hide a layer that no sync has written', async () => {
    const site = await Site.synced();
    await site.serve(1, 'manual', 'app');
    await site.edit('manual/limit', 9);
    const folder = { ...NEW, app: { user: 2, limit: 2 } };
    expect((await site.plan(folder)).hidden).toMatchObject([{ kind: 'unsynced', by: ['app/limit'] }]);
    await site.sync(folder);
    expect(site.values).toBe('2 2');
  });

  it('is not refused for an edit that was hidden already', async () => {
    const folder = { base: { host: 1, user: 1 }, app: { user: 1 } };
    const site = await Site.synced(folder);
    await site.edit('base/user', 9);
    await site.serve(1, 'base', 'app');
    const changed = { ...folder, base: { host: 2, user: 1 } };
    expect((await site.plan(changed)).hidden).toMatchObject([{ kind: 'edit', by: [] }]);
    await site.sync(changed);
    expect(site.values).toBe('2 1');
  });
});

describe('the instances', () => {
  async function served(): Promise<Site> {
    const site = await Site.synced({ ...OLD, mail: { port: 1 } });
    await site.serve(1, 'early', 'app', 'late');
    await site.serve(2, 'base');
    return site;
  }

  it.each<[string, (site: Site) => Promise<unknown>, boolean]>([
    ['nothing', async () => undefined, false],
    ['a write to a layer that they do not read', (site) => site.edit('mail/other', 1), false],
    ['a new reader of an unchanged file', (site) => site.serve(3, 'mail'), false],
    ['a new reader', (site) => site.serve(3, 'app'), true],
    [
      'a reader that replaces another',
      (site) => site.serve(3, 'base').then(() => site.settle(site.propose(revoke(2)))),
      true,
    ],
    ['a write to their first layer', (site) => site.edit('early/other', 1), true],
    ['a write to their last layer', (site) => site.edit('late/other', 1), true],
  ])('are asked again only if their answers may differ: %s', async (_name, happen, isAsked) => {
    const site = await served();
    const store = await site.planned({ ...NEW, mail: { port: 1 } });
    await happen(site);
    await store();
    expect([site.asked.length > 0, site.values]).toEqual([isAsked, '2 2']);
  });

  it.each(['rejected', 'silent'] as const)('stop the sync if one has %s', async (verdict) => {
    const site = await served();
    const store = await site.planned(NEW, { timeoutMs: 500 });
    await site.serve(3, 'app');
    site.verdicts.set(3, verdict);
    expect([await store(), site.values]).toMatchObject([{ revision: 0, objections: [{ verdict }] }, '1 1']);
  });

  it('are asked again if a layer changes one of the keys just before the commit', async () => {
    const site = await served();
    beforeCommit(() => site.write('late/user', 9));
    site.verdicts.set(1, 'rejected');
    expect([await site.sync(NEW), site.values]).toMatchObject([{ objections: [{ lease: lease(1) }] }, '1 1']);
  });

  it('are not asked a second time about the same settings', async () => {
    const site = await served();
    const store = await site.planned({ ...NEW, mail: { port: 2 } });
    await site.edit('late/other', 1);
    beforeCommit(() => site.disturb('mail'));
    await store();
    expect([site.asked.toSorted((a, b) => a - b), site.values]).toEqual([[1, 2], '2 2']);
  });
});

describe('a token that may write only one namespace', () => {
  const GRANTS: Grant[] = [
    { permission: 'read', resource: 'config', name: '*' },
    { permission: 'write', resource: 'config', name: 'app' },
  ];

  async function secured() {
    const site = await Site.synced(OLD, { bootstrapToken: ADMIN_TOKEN });
    return { site, principal: await site.issue('deploy', GRANTS) };
  }

  it('syncs a folder whose other files are unchanged, and can repeat that', async () => {
    const { site, principal } = await secured();
    await site.call({ op: 'leaseGrant', id: SESSION.leaseId, ttlMs: 60_000 }, { principal });
    // The new names put the records of both files out of date.
    const files = filesOf({ ...OLD, app: NEW.app }).map((file) => ({ ...file, fileName: `new-${file.fileName}` }));
    const store = await site.planned({}, { files, principal, origin: SESSION });
    const result = await store();
    expect([site.values, await store()]).toEqual(['1 2', result]);
  });

  it('is told that its plan no longer holds', async () => {
    const { site, principal } = await secured();
    const store = await site.planned({ ...OLD, app: NEW.app }, { principal });
    await site.edit('app/user', 9);
    expect(await errorOf(store())).toMatchObject({ ...MISMATCH, message: expect.stringMatching(/base.*app/) });
  });

  it.each<[string, Folder, Options]>([
    ['change', NEW, {}],
    ['adopt', { base: { host: 1, manual: 1 }, app: NEW.app }, {}],
    ['take over', { ...OLD, app: NEW.app }, { source: 'new', takeOver: '' }],
  ])('stores nothing if it would %s a key of another', async (_name, folder, options) => {
    const { site, principal } = await secured();
    await site.edit('base/manual', 1);
    const error = await errorOf(site.sync(folder, { ...options, principal }));
    expect([error, site.values]).toMatchObject([
      { code: 'PERMISSION_DENIED', message: expect.stringContaining('base') },
      '1 1',
    ]);
  });
});

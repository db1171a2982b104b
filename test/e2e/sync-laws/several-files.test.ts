import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { SyncLock } from '../../../apps/cli/src/sync/sync-lock.js';
import { exitsWith, useStages, type Stage } from './stage.js';

const newStage = useStages();
const LAYERS = ['base', 'orders'];

describe('taking back a commit of two files', () => {
  const OLD = { host: 'old', user: 'old' };
  const NEW = { host: 'new', user: 'new', added: 1 };

  async function committed(stage: Stage, flags: readonly string[] = []) {
    await exitsWith(0, stage.sync({ 'base.yaml': 'host: old', 'orders.yaml': 'user: old' }, { source: 'shop' }));
    const service = await stage.serve('shop', LAYERS);
    const files = { 'base.yaml': 'host: new', 'orders.yaml': 'user: new\nadded: 1' };
    await exitsWith(0, stage.sync(files, { source: 'shop', flags }));
    return { service, files, revision: (await stage.config('base').get('host'))?.revision ?? 0 };
  }

  it('a rollback over two commits advises the same rollback of the rest', async () => {
    await using stage = newStage();
    const { service, revision } = await committed(stage);
    await exitsWith(0, stage.sync({ 'base.yaml': 'host: last', 'orders.yaml': 'user: last' }, { source: 'shop' }));
    const text = await exitsWith(5, stage.command(`rollback base --to ${revision - 1}`, LAYERS));
    await exitsWith(0, stage.command(`rollback base --to ${revision - 1} --partial`, LAYERS));
    const [, advice = ''] = /also changed orders.*latchkey config ([^.]*)/.exec(text) ?? [];
    await exitsWith(0, stage.command(`${advice.replace('<namespace>', 'orders')} --wait`, LAYERS));
    expect(service.value).toEqual(OLD);
  });

  it.each(['undo base --strict', 'undo base/host', 'rollback base --to %', 'rollback base/host --to %'])(
    '%s is refused, and its advice does the whole job',
    async (line) => {
      await using stage = newStage();
      const { service, revision } = await committed(stage);
      const text = await exitsWith(5, stage.command(line.replace('%', `${revision - 1}`), LAYERS));
      expect(await stage.config('base').get('host')).toMatchObject({ revision });
      const [, advice] = /also changed orders.*latchkey config ([^.]*)/.exec(text) ?? [];
      expect(advice, text).toBe(`undo base --revision ${revision} --all`);
      await exitsWith(0, stage.command(`${advice} --wait`, LAYERS));
      expect(service.value).toEqual(OLD);
      expect(await exitsWith(0, stage.command(`${advice}`, LAYERS))).toContain('no changes');
    },
  );

  it('--all is one change, which a sync keeps and an undo of its revision reverts', async () => {
    await using stage = newStage();
    const { service, files } = await committed(stage);
    expect(await exitsWith(0, stage.command('undo base --all --dry-run', LAYERS))).toContain('- orders/added = 1');
    await exitsWith(0, stage.command('undo base --all --wait', LAYERS));
    expect(await exitsWith(0, stage.sync(files, { source: 'shop' }))).toMatch(/user stays "old".*undo of revision/);
    const undo = await stage.config('base').get('host');
    await exitsWith(0, stage.command(`undo orders --all --wait --revision ${undo?.revision}`, LAYERS));
    expect(service.applied).toEqual([OLD, NEW, OLD, NEW]);
  });

  it('--all writes nothing without a permission, over a later edit, or after a purge', async () => {
    await using stage = newStage();
    const { revision } = await committed(stage);
    expect(await exitsWith(5, stage.command('undo base --dry-run', ['base']))).toContain(
      'changed settings that this token may not read',
    );
    await exitsWith(9, stage.command('undo base --all', ['base']));
    await stage.config('orders').set('user', 'incident');
    for (const line of ['undo base --all', `undo base --all --revision ${revision}`])
      expect(await exitsWith(5, stage.command(line, LAYERS))).toContain('orders/user has changed since');
    await stage.config('orders').purgeHistory();
    expect((await stage.command('undo base --all', LAYERS)).text).toContain('history of orders was cut');
    expect(await stage.config('base').get('host')).toMatchObject({ revision });
  });

  it.each(['user', 'added'])('--all says how to go on after later edits of %s', async (key) => {
    await using stage = newStage();
    const { service } = await committed(stage);
    for (const value of ['first', 'second']) await stage.config('orders').set(key, value);
    const text = await exitsWith(5, stage.command('undo base --all', LAYERS));
    const [, before, flag] = /back to revision (\d+), and repeat this with (--revision \d+)/.exec(text) ?? [];
    await exitsWith(0, stage.command(`rollback orders/${key} --to ${before}`, LAYERS));
    await exitsWith(0, stage.command(`undo base --all --wait ${flag}`, LAYERS));
    expect(service.value).toEqual(OLD);
  });
});

it.each([false, true])('tells both repositories of a switch in a later layer (narrow tokens: %s)', async (isNarrow) => {
  await using stage = newStage();
  const folders = Object.entries({ platform: { 'base.yaml': 'checkout: true' }, shop: { 'orders.yaml': 'max: 1' } });
  for (const [source, files] of folders) await exitsWith(0, stage.sync(files, { source }));
  await stage.serve('shop', LAYERS);
  await stage.byHand('orders', (config) => config.set('checkout', false, { comment: 'incident 7' }));
  const flags = ['--exit-code', '--all-layers'];
  for (const [source, files] of folders) {
    const text = await exitsWith(0, stage.plan(files, { source, isNarrow, flags: ['--exit-code'] }));
    expect(text).toContain('warning: orders/checkout is in no file, and overrides base/checkout for shop');
    expect(text.includes('incident 7')).toBe(!isNarrow || source === 'shop');
    await exitsWith(12, stage.plan(files, { source, isNarrow, flags }));
  }
  await exitsWith(0, stage.sync({ 'orders.yaml': 'checkout: false' }, { source: 'shop' }));
  const text = await exitsWith(
    0,
    stage.plan({ 'base.yaml': 'checkout: true' }, { source: 'platform', isNarrow, flags }),
  );
  expect(text).toMatch(/no effect.*base\/checkout \(by orders\)/);
});

it('names a changed field of a whole value that a later layer overrides', async () => {
  await using stage = newStage();
  await stage.serve('shop', LAYERS);
  const files = { 'base.yaml': 'rate: {normal: 1, /login: 2}', 'orders.yaml': 'rate: {normal: 3}' };
  expect(await exitsWith(0, stage.plan(files))).toContain('overridden: base/rate/normal (by orders)\n');
});

it('tells two folders of one source how to part', async () => {
  await using stage = newStage();
  const [one, other] = [{ 'base.yaml': 'a: 1' }, { 'orders.yaml': 'b: 1' }];
  for (const files of [one, other]) await exitsWith(0, stage.sync(files, { source: 'shop' }));
  expect(await exitsWith(12, stage.plan(one, { source: 'shop', flags: ['--exit-code', '--markdown'] }))).toMatch(
    /A source stands for one folder.*--take-over shop.*--allow-empty/,
  );
  await exitsWith(0, stage.sync(other, { source: 'other', flags: ['--take-over', `${stage.prefix}shop`] }));
  await exitsWith(0, stage.plan(one, { source: 'shop', flags: ['--exit-code'] }));
});

it('says who still reads the namespace of a renamed file', async () => {
  const call = { source: 'shop' };
  await using stage = newStage();
  await exitsWith(0, stage.sync({ 'orders.yaml': 'max: 1' }, call));
  await stage.serve('shop', ['orders']);
  for (const command of ['plan', 'sync', 'plan'] as const)
    expect(await exitsWith(0, stage[command]({ 'sales.yaml': 'max: 2' }, call))).toMatch(
      /warning: .*shop still reads the namespace orders/,
    );
});

it('shows the changes of 105 files in a comment, and counts the unchanged ones', async () => {
  await using stage = newStage();
  const files = Object.fromEntries(Array.from({ length: 105 }, (_, at) => [`n${at}.json`, '{"max": 1}']));
  const call = { flags: ['--markdown'] };
  expect((await exitsWith(0, stage.plan(files, call))).match(/\+ max = 1/g)).toHaveLength(105);
  const text = await exitsWith(0, stage.sync(files));
  // Scripts for 0.6 read each namespace's revision from this text.
  expect(text.match(/1 key of \S+ \(revision \d+\)/g)).toHaveLength(105);
  expect(await exitsWith(0, stage.plan({ ...files, 'n50.json': '{"max": 2}' }, call))).toContain(
    '```diff\nn50.json: 1 change\n~ max = 1 -> 2\n104 other files: no changes\n```',
  );
});

it('does not take supportEmail for a misspelling of port', async () => {
  await using stage = newStage();
  await exitsWith(0, stage.sync({ 'orders.yaml': 'port: 81' }));
  await stage.serve('shop', ['orders'], z.object({ port: z.int().default(80) }));
  await exitsWith(10, stage.sync({ 'orders.yaml': 'prot: 81' }));
  expect(await exitsWith(0, stage.sync({ 'orders.yaml': 'supportEmail: help@example.com' }))).toContain('falls back');
});

it('refuses a misspelling that sends a service without a validator to a lower layer, as 0.6 does', async () => {
  await using stage = newStage();
  const base = { 'base.yaml': 'hostname: dev' };
  await exitsWith(0, stage.sync({ ...base, 'prod.yaml': 'hostname: live' }));
  await stage.serve('shop', ['base', 'prod']);
  expect(await exitsWith(10, stage.sync({ ...base, 'prod.yaml': 'hostnmae: live' }))).toContain('misspelling');
});

it.each(['sort: 5', 'report: 80', 'part: 5'])('only warns when %s replaces port', async (yaml) => {
  await using stage = newStage();
  await exitsWith(0, stage.sync({ 'orders.yaml': 'port: 80' }));
  await stage.serve('shop', ['orders'], z.object({ port: z.int().default(1) }));
  expect(await exitsWith(0, stage.sync({ 'orders.yaml': yaml }))).toMatch(/warning: shop falls back for port, and/);
});

describe('the lock of a sync', () => {
  async function queued(stage: Stage, namespaces: readonly string[]) {
    const lock = new SyncLock(namespaces);
    const client = await stage.connect(lock.labels);
    const aheadCount = async (): Promise<number> => (await lock.poll(client)).filter(({ isAhead }) => isAhead).length;
    return { aheadCount, atFirst: await aheadCount() };
  }

  it('goes by arrival, also behind an older CLI whose clock is a year fast', async () => {
    await using stage = newStage();
    const older = await stage.connect({ 'latchkey/sync': `00${Date.now() + 365 * 86_400_000}-0a1b2c3d/base` });
    const syncs = [await queued(stage, LAYERS), await queued(stage, ['base']), await queued(stage, ['mail'])];
    expect(syncs.map(({ atFirst }) => atFirst)).toEqual([1, 2, 0]);
    await older.close();
    expect(await Promise.all(syncs.map(({ aheadCount }) => aheadCount()))).toEqual([0, 1, 0]);
  });

  it('has one holder among syncs that start together', async () => {
    await using stage = newStage();
    const syncs = await Promise.all(Array.from({ length: 5 }, () => queued(stage, LAYERS)));
    const counts = await Promise.all(syncs.map(({ aheadCount }) => aheadCount()));
    expect(new Set(counts)).toEqual(new Set([0, 1, 2, 3, 4]));
    expect(syncs.filter(({ atFirst }, at) => atFirst === 0 && counts[at] !== 0)).toEqual([]);
  });
});

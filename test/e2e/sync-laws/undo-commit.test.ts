// Law: `undo --all` gives the services what they had before one sync, however it was stored and whatever part is undone already.
import { describe, expect, it } from 'vitest';
import { exitsWith, useStages, type Stage } from './stage.js';

const newStage = useStages();
const LAYERS = ['base', 'mail', 'orders'];
const ROLLOUT = ['--rollout', '100%', '--bake', '1ms', '--allow-steps'];
const OLD = { host: 'old', user: 'old', sender: 'shop', gone: 1, up: 1, down: 1 };
const FIRST = {
  'base.yaml': 'host: old\nup: 1',
  'orders.yaml': 'user: old\ngone: 1\ndown: 1',
  'mail.yaml': 'sender: x',
};
const GOOD = { ...FIRST, 'mail.yaml': 'sender: shop' };
/** Two keys change places, so a roll-out writes one namespace twice. */
const BAD = { ...GOOD, 'base.yaml': 'host: new\ndown: 2', 'orders.yaml': 'user: new\nup: 2' };

async function committed(stage: Stage, flags: readonly string[]) {
  await exitsWith(0, stage.sync(FIRST));
  await exitsWith(0, stage.sync(GOOD, { flags }));
  const service = await stage.serve('shop', LAYERS);
  await exitsWith(0, stage.sync(BAD, { flags }));
  const run = (line: string, code: number = 0): Promise<string> => exitsWith(code, stage.command(line, LAYERS));
  return { service, run, revision: (await stage.config('base').get('host'))?.revision ?? 0 };
}

describe.concurrent.each([
  ['at once', []],
  ['in steps', ROLLOUT],
])('a commit that was stored %s', (_, flags) => {
  it.each(['base', 'orders'])('goes back in one change from %s, and stays back on a rerun', async (namespace) => {
    await using stage = newStage();
    const { service, run } = await committed(stage, flags);
    const offer = await run(`undo ${namespace} --dry-run`, 5);
    expect(offer).toMatch(namespace === 'base' ? /also changed .*orders/ : /also changed .*base/);
    const { length } = service.applied;
    expect(offer + (await run(`undo ${namespace} --all --wait`))).not.toContain('mail');
    expect(await run(`undo ${namespace} --all --wait`)).toContain('is undone already');
    expect(service.applied.slice(length)).toEqual([OLD]);
  });

  it.each(['base', 'base/host', 'orders', 'base orders'])('is finished after undo of %s', async (paths) => {
    await using stage = newStage();
    const { service, run } = await committed(stage, flags);
    for (const path of paths.split(' ')) await run(`undo ${path} --partial --wait`);
    await run('undo base --all --wait');
    expect(service.value).toEqual(OLD);
  });

  it.each(['undo base -m incident', 'rollback base --to %'])('asks which change is meant after %s', async (line) => {
    await using stage = newStage();
    const { service, run, revision } = await committed(stage, flags);
    await run(line.replace('%', `${revision - 1}`) + ' --partial');
    const [advice] = /--revision \d+/.exec(await run('undo base --all', 5)) ?? [];
    await run(`undo base --all --wait ${advice}`);
    expect(service.value).toEqual(OLD);
  });

  it('is finished after an undo with the comment of the dashboard', async () => {
    await using stage = newStage();
    const { service, run, revision } = await committed(stage, flags);
    await stage.config('base').set('host', 'old', { comment: `undo revision ${revision}` });
    await run('undo base --all --wait');
    expect(service.value).toEqual(OLD);
  });

  it('answers a repeated request as at first, and keeps what was written since', async () => {
    await using stage = newStage();
    const { revision } = await committed(stage, flags);
    const send = (): Promise<unknown> => stage.post('base/-/undo', { revision, all: true }, 'once');
    const first = await send();
    expect(first).toMatchObject({ changes: { length: 7 } });
    expect(await send()).toEqual(first);
    await stage.config('orders').set('user', 'later');
    expect(await send()).toEqual(first);
    expect(await stage.config('orders').get('user')).toMatchObject({ value: 'later' });
  });
});

it('undoes nothing if a purge has erased a step', async () => {
  await using stage = newStage();
  await exitsWith(0, stage.sync({ 'base.yaml': 'a: 1', 'orders.yaml': 'b: 1\nc: 1' }));
  await exitsWith(0, stage.sync({ 'base.yaml': 'a: 2', 'orders.yaml': 'b: 1' }, { flags: ROLLOUT }));
  await stage.config('orders').purgeHistory();
  expect((await stage.command('undo base --all', LAYERS)).text).toMatch(/history of orders .*nothing was undone/);
});

it('undoes nothing if the record of a step is gone', async () => {
  await using stage = newStage();
  await stage.syncFile('base', 'a: 1', { step: { run: 'second', index: 1 } });
  expect((await stage.command('undo base --all', LAYERS)).text).toContain('not all steps of that sync');
});

it('lists the steps of a sync that is too large to undo at once', async () => {
  await using stage = newStage();
  for (const letter of 'ab') {
    const json = JSON.stringify({ text: letter.repeat(500_000) });
    await exitsWith(
      0,
      stage.sync(Object.fromEntries(LAYERS.map((name) => [`${name}.json`, json])), { flags: ['--allow-steps'] }),
    );
  }
  expect((await stage.command('undo base --all', LAYERS)).text).toMatch(/nothing was undone.*orders \(revision/);
});

it('names the steps of a sync that stopped before the undone one', async () => {
  await using stage = newStage();
  await exitsWith(0, stage.sync({ 'base.yaml': 'a: 1', 'orders.yaml': 'b: 1' }));
  const { revision } = await stage.syncFile('base', 'a: 2', {
    step: { run: 'cut', index: 0, next: `${stage.prefix}orders` },
  });
  await exitsWith(0, stage.sync({ 'base.yaml': 'a: 2', 'orders.yaml': 'b: 2' }, { flags: ROLLOUT }));
  const undo = (): Promise<string> => exitsWith(0, stage.command('undo orders --all --dry-run', LAYERS));
  expect((await stage.command('undo base --dry-run', LAYERS)).text).toContain('this sync stopped before orders');
  expect(await undo()).toContain(`stopped after it wrote base (revision ${revision})`);
  await exitsWith(0, stage.sync({ 'base.yaml': 'a: 2', 'orders.yaml': 'b: 3' }));
  expect(await undo()).not.toContain('base');
});

it.each(['undo orders', 'set orders/gone 7'])('reports a deleted key that is back after %s', async (line) => {
  await using stage = newStage();
  const [files, flags] = [{ 'orders.yaml': 'a: 1' }, ['--exit-code', '--undone-deletions']];
  await stage.config('orders').set('never', 1);
  for (const each of [{ 'orders.yaml': 'a: 1\ngone: 1' }, files]) await exitsWith(0, stage.sync(each));
  await exitsWith(0, stage.command(line, LAYERS));
  expect(await exitsWith(0, stage.plan(files, { flags: ['--exit-code', '--markdown'] }))).toMatch(
    /and keeps 1 hand edit.*warning: orders\/gone is stored again, although a sync deleted it/s,
  );
  await exitsWith(12, stage.plan(files, { flags }));
  await exitsWith(0, stage.sync(files, { flags: ['--overwrite', `${stage.prefix}orders/gone`] }));
  await exitsWith(0, stage.plan(files, { flags }));
});

it('undoes all of a sync only once its roll-out has ended', async () => {
  await using stage = newStage();
  const run = (line: string, code = 0): Promise<string> => exitsWith(code, stage.command(line, LAYERS));
  for (const value of [0, 1])
    await exitsWith(0, stage.sync({ 'base.yaml': `a: ${value}`, 'orders.yaml': `b: ${value}` }));
  const service = await stage.serve('shop', ['base', 'orders']);
  await stage.syncFile('base', 'a: 2', { step: { run: 'slow', index: 0, next: `${stage.prefix}orders` } });
  const { rollout } = await stage.syncFile('orders', 'b: 2', {
    step: { run: 'slow', index: 1 },
    rollout: { stages: ['100%'], bakeMs: 600_000 },
  });
  for (const namespace of ['base', 'orders'])
    expect(await run(`undo ${namespace} --all`, 5)).toContain('latchkey rollout abort orders');
  await rollout?.abort();
  await run('undo base --all --wait');
  await expect.poll(() => service.value).toEqual({ a: 1, b: 1 });
});

it.each(['max: 0', 'max: 100\nextra: 1'])('does not take back the commit that reverts %j', async (bad) => {
  await using stage = newStage();
  for (const text of ['max: 100', bad, 'max: 100']) await exitsWith(0, stage.sync({ 'base.yaml': text }));
  for (const line of ['undo base', 'undo base --all'])
    expect(await exitsWith(5, stage.command(line, ['base']))).toContain('took back an earlier one');
});

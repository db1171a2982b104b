// Law: whatever has happened since a commit, its undo gives the services what they had before it, or says why not.
import { expect, it } from 'vitest';
import { Random } from '../../simulator/world/random.js';
import { exitsWith, useStages, type Stage } from './stage.js';

const newStage = useStages();
const LAYERS = ['base', 'mail', 'orders'];
const run = (stage: Stage, line: string, code = 0) => exitsWith(code, stage.command(line, LAYERS));

it.each([1, 2, 3, 4, 5, 6, 7, 8])('goes by the values, and not by who wrote them last (seed %i)', async (seed) => {
  await using stage = newStage();
  const random = new Random(seed, 'edits');
  const sync = (host: number, user: number) =>
    exitsWith(
      0,
      stage.sync({ 'base.yaml': `host: ${host}`, 'orders.yaml': `user: ${user}` }, { flags: ['--overwrite'] }),
    );
  await sync(1, 1);
  await sync(2, 2);
  const orders = stage.config('orders');
  const undoOrders = async () =>
    run(
      stage,
      `undo orders --partial --revision ${(await orders.history('user')).findLast((each, at, all) => each.value !== all[at - 1]?.value)?.revision}`,
    );
  for (let count = 0; count < 5; count += 1) {
    const value = random.pick([1, 2, 3]);
    await random.pick([() => orders.set('user', value), undoOrders, () => sync(2, value)])();
    const user = (await orders.get('user'))?.value;
    await run(stage, 'undo base --dry-run', user === 1 ? 0 : 5);
    await run(stage, 'undo base --all --dry-run', user === 3 ? 5 : 0);
  }
  const isEdited = (await orders.get('user'))?.value === 3;
  await run(stage, 'undo base --all', isEdited ? 5 : 0);
  expect((await stage.serve('shop', LAYERS)).value).toEqual(isEdited ? { host: 2, user: 3 } : { host: 1, user: 1 });
});

it('takes no earlier commit for the one that is rolling out, from any namespace of its source', async () => {
  await using stage = newStage();
  await exitsWith(0, stage.sync({ 'base.yaml': 'a: 0', 'orders.yaml': 'b: 0' }, { source: 'shop' }));
  await exitsWith(0, stage.sync({ 'base.yaml': 'a: 0', 'orders.yaml': 'b: 1' }, { source: 'shop' }));
  await exitsWith(0, stage.sync({ 'mail.yaml': 'c: 1' }, { source: 'other' }));
  await stage.serve('shop', LAYERS);
  const files = { 'base.yaml': 'a: 2', 'orders.yaml': 'b: 2' };
  const syncing = stage.sync(files, { source: 'shop', flags: ['--rollout', '100%', '--bake', '10m', '--allow-steps'] });
  await expect
    .poll(async () => (await stage.command('undo base --all --dry-run', LAYERS)).text)
    .toContain('still rolling');
  const [flag] = /--revision \d+/.exec(await run(stage, 'undo orders --all', 5)) ?? [];
  expect(await run(stage, `undo orders --all --dry-run ${flag}`)).toContain('orders/b = 1 -> 0');
  await run(stage, 'undo mail --all --dry-run');
  await stage.config('base').set('a', 9);
  await exitsWith(10, syncing);
});

it.each([
  ['db/password', 'edited', true],
  ['db', { password: 'real' }, true],
  ['db/password/next', 'edited', true],
  ['db', { host: 'other' }, false],
])('names a newer edit of base/%s = %j if a restored key hides it: %s', async (key, value, isHidden) => {
  await using stage = newStage();
  for (const rest of ['db: { password: dev }', ''])
    await exitsWith(0, stage.sync({ 'base.yaml': 'a: 1', 'orders.yaml': `b: 1\n${rest}` }));
  await stage.serve('shop', LAYERS);
  await stage.config('base').set(key, value);
  expect(await exitsWith(0, stage.command('undo orders --dry-run', ['orders']))).not.toContain('base/');
  for (const line of ['undo orders --dry-run', 'undo orders --all'])
    expect((await run(stage, line)).includes(`hides the newer edit of base/${key}`)).toBe(isHidden);
});

it('restores no key that would hide a secret', async () => {
  await using stage = newStage();
  for (const rest of ['db: { password: dev }', ''])
    await exitsWith(0, stage.sync({ 'base.yaml': 'a: 1', 'orders.yaml': `b: 1\n${rest}` }));
  await stage.serve('shop', LAYERS);
  await stage.config('base').set('db/password', 'real', { secret: true });
  for (const line of ['undo orders --dry-run', 'undo orders --all'])
    expect(await run(stage, line, 2)).toContain('would hide a secret');
});

it('leaves a secret that it does not name', async () => {
  await using stage = newStage();
  await stage.config('base').set('key', 'dev');
  await stage.config('base').set('key', 'real', { secret: true });
  for (const line of ['undo base --dry-run', 'undo base --all'])
    expect(await exitsWith(2, stage.command(line, ['base']))).toContain('includes the secret base/key');
});

it('does not advise dropping a later sync or undo as if it were a hand edit', async () => {
  await using stage = newStage();
  for (const [a, b] of [
    [1, 1],
    [2, 2],
    [3, 2],
  ])
    await exitsWith(0, stage.sync({ 'base.yaml': `a: ${a}`, 'orders.yaml': `b: ${b}` }));
  const text = await run(stage, 'undo orders --all', 5);
  const [, advice = ''] = /A later sync wrote it.*latchkey config (.*)/.exec(text) ?? [];
  expect(text).not.toContain('roll the key back');
  await run(stage, advice);
  expect(await stage.config('base').get('a')).toMatchObject({ value: 2 });
  await run(stage, 'undo orders --all');
  expect(await run(stage, 'undo base --all', 5)).toContain('An undo wrote it');
});

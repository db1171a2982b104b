// What a service gets from a sync: between its steps, and beside hand edits.
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { exitsWith, useStages, type Files } from './stage.js';

const newStage = useStages();
const LAYERS = ['base', 'orders'];
const PADDING = JSON.stringify(
  Object.fromEntries(Array.from({ length: 18 }, (_, at) => [`k${at}`, 'x'.repeat(50_000)])),
);
const ROLLOUT = ['--rollout', '100%', '--bake', '1ms'];
const LARGE = { 'a.json': PADDING, 'b.json': PADDING };

it.each<[string, string, number, readonly string[], Files]>([
  ['a roll-out is refused if it moves a map and changes it', '{max: 200}', 10, ROLLOUT, {}],
  ['a roll-out may move a map', '{min: 2, max: 100}', 0, ROLLOUT, {}],
  ['a roll-out may move a map and change it, if no service sees a mix', '{min: 2, max: 200}', 0, ROLLOUT, {}],
  ['a large sync is refused if it moves a map and changes it', '{max: 200}', 10, [], LARGE],
  ['a large sync in steps may move a map', '{min: 2, max: 100}', 0, ['--allow-steps'], LARGE],
  ['a large sync in steps changes a map that moves only once', '{min: 2, max: 200}', 0, ['--allow-steps'], LARGE],
])('%s', async (_, moved, code, flags, more) => {
  await using stage = newStage();
  await exitsWith(0, stage.sync({ 'base.yaml': 'a: 1\nlimits: {min: 2, max: 100}', 'orders.yaml': 'b: 1' }));
  const { applied } = await stage.serve('orders', LAYERS);
  const files = { ...more, 'base.yaml': 'a: 1', 'orders.yaml': `b: 1\nlimits: ${moved}` };
  const text = await exitsWith(code, stage.sync(files, { flags }));
  expect(text.includes(more === LARGE ? 'too large to store' : 'orders would see half of this commit')).toBe(
    code !== 0,
  );
  expect((await stage.config('base').get('limits/min')) === null).toBe(code === 0);
  expect(new Set(applied.map((each) => JSON.stringify(each))).size).toBe(moved === '{min: 2, max: 200}' ? 2 : 1);
});

describe.each<[string, readonly string[], Files]>([
  ['a roll-out', [...ROLLOUT, '--allow-steps'], {}],
  ['a large sync', ['--allow-steps'], LARGE],
])('%s', (_name, flags, more) => {
  it('takes the order that the service accepts, and stores nothing if there is none', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'base.yaml': 'min: 1\nhost: 1', 'orders.yaml': 'max: 2\nuser: 1' }));
    const fields = z.object({ min: z.int(), max: z.int(), host: z.int(), user: z.int() });
    const schema = fields.refine(({ min, max, host, user }) => min <= max && host === user);
    const orders = await stage.serve('orders', LAYERS, schema);
    const sync = (user: number) =>
      stage.sync({ ...more, 'base.yaml': `min: 5\nhost: ${user}`, 'orders.yaml': `max: 6\nuser: ${user}` }, { flags });
    expect(await exitsWith(10, sync(2))).toContain('nothing was written');
    expect(orders.applied).toHaveLength(1);
    await exitsWith(0, sync(1));
    const seen = new Set(orders.applied.map(({ min, max }) => JSON.stringify([min, max])));
    expect([...seen]).toEqual(['[1,2]', '[1,6]', '[5,6]']);
  });
});

it('keeps a hand revert that comes with another edit', async () => {
  await using stage = newStage();
  const orders = await stage.serve('orders', LAYERS);
  for (const max of [1, 2]) await exitsWith(0, stage.sync({ 'base.yaml': `max: ${max}\nmin: 0` }));
  await stage.byHand('base', (config) => config.import('max: 1\nmin: 1', { format: 'yaml' }));
  await exitsWith(0, stage.sync({ 'base.yaml': 'max: 2\nmin: 0\nother: 1' }));
  await exitsWith(10, stage.sync({ 'base.yaml': 'max: 3\nmin: 0\nother: 1' }));
  expect(orders.value).toEqual({ max: 1, min: 1, other: 1 });
});

it('stores a value that a later layer hides, and says so', async () => {
  await using stage = newStage();
  const orders = await stage.serve('orders', LAYERS);
  await exitsWith(0, stage.sync({ 'base.yaml': 'max: 1' }));
  await stage.byHand('orders', (config) => config.set('max', 9));
  const files = { 'base.yaml': 'max: 2' };
  expect(await exitsWith(0, stage.sync(files))).toMatch(/no effect on any running instance.*base\/max \(by orders\)/);
  await stage.byHand('orders', (config) => config.delete('max'));
  expect(orders.value).toEqual({ max: 2 });
});

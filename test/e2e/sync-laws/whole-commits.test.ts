// Law: a sync stores no half of a commit, and shows none to a service, unless it has --allow-steps.
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { exitsWith, useStages, type Files, type Stage } from './stage.js';

const newStage = useStages();
const LAYERS = ['base', 'orders'];
const ROLLOUT = ['--rollout', '100%', '--bake', '1ms'];
const OLD = { 'base.yaml': 'db: {host: old}', 'orders.yaml': 'db: {user: old}' };
const NEW = { 'base.yaml': 'db: {host: new}', 'orders.yaml': 'db: {user: new}' };
const LARGE = JSON.stringify(Object.fromEntries(Array.from({ length: 18 }, (_, at) => [`k${at}`, 'x'.repeat(50_000)])));
const PADDING = { 'a.json': LARGE, 'b.json': LARGE };

const stored = (stage: Stage): Promise<unknown> =>
  Promise.all(['a', 'b', ...LAYERS].map(async (name) => (await stage.config(name).getAll()).map((each) => each.value)));

/** Returns the distinct values that a live object has applied, as text. */
async function follow(stage: Stage, layers: readonly string[], path: string): Promise<Set<string>> {
  const [client, seen] = [await stage.connect({}), new Set<string>()];
  const apply = (value: unknown): void => void seen.add(JSON.stringify(value));
  await client.layers(layers.map((each) => stage.prefix + each)).live(path, { apply });
  return seen;
}

/** Returns the refusals of a sync, once the plan has foretold them. */
async function refusalsOf(stage: Stage, files: Files, flags: readonly string[]): Promise<readonly string[]> {
  const planned = await stage.plan(files, { flags: ['--json', ...flags.filter((each) => !/bake|ms$/.test(each))] });
  const synced = await stage.sync(files, { flags: ['--json', ...flags] });
  const { refusals } = JSON.parse(synced.stdout);
  const code = refusals.length === 0 ? 0 : 10;
  expect([planned.code, synced.code, JSON.parse(planned.stdout).refusals]).toEqual([code, code, refusals]);
  return refusals;
}

describe('a commit that is too large for one change', () => {
  it.each([[[]], [['--force']]])('is refused: %j', async (flags) => {
    await using stage = newStage();
    await exitsWith(0, stage.sync(OLD));
    const { applied } = await stage.serve('shop', LAYERS);
    const refusals = await refusalsOf(stage, { ...NEW, ...PADDING }, flags);
    expect(applied).toEqual([{ db: { host: 'old', user: 'old' } }]);
    expect(await stored(stage)).toEqual([[], [], ['old'], ['old']]);
    expect(refusals).toEqual([expect.stringMatching(/at most 10000 keys.*Split the commit, or add --allow-steps$/)]);
  });

  it('is refused without a running service, and stored with --allow-steps', async () => {
    await using stage = newStage();
    expect(await refusalsOf(stage, PADDING, [])).toHaveLength(1);
    expect(await stored(stage)).toEqual([[], [], [], []]);
    expect(await refusalsOf(stage, PADDING, ['--allow-steps'])).toEqual([]);
    expect(await stored(stage)).toMatchObject([{ length: 18 }, { length: 18 }, [], []]);
    for (const files of [PADDING, { ...PADDING, 'a.json': LARGE.replaceAll('x', 'y') }])
      expect(await refusalsOf(stage, files, [])).toEqual([]);
  });

  it('is judged only by what services see if it has --rollout', async () => {
    await using stage = newStage();
    await stage.serve('shop', LAYERS);
    expect(await refusalsOf(stage, { ...NEW, ...PADDING }, ROLLOUT)).toEqual([
      expect.stringMatching(/^shop would see.*Split the commit, or add --allow-steps$/),
    ]);
    expect(await refusalsOf(stage, PADDING, ROLLOUT)).toEqual([]);
  });
});

describe('a roll-out', () => {
  it('is refused if a service would see half of the commit', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync(OLD));
    const { applied } = await stage.serve('shop', LAYERS);
    await stage.serve('billing', ['mail', ...LAYERS]);
    await stage.serve('audit', ['base']);
    const refusals = await refusalsOf(stage, { ...NEW, 'a.yaml': 'x: 1' }, ROLLOUT);
    expect(applied).toEqual([{ db: { host: 'old', user: 'old' } }]);
    expect(await stored(stage)).toEqual([[], [], ['old'], ['old']]);
    expect(refusals).toEqual([
      'billing, shop would see half of this commit, because a roll-out stores base.yaml, orders.yaml one after the other. ' +
        'Split the commit, sync without --rollout, or add --allow-steps',
    ]);
  });

  it.each(['--allow-steps', '--force'])('shows half of the commit with %s', async (flag) => {
    await using stage = newStage();
    await exitsWith(0, stage.sync(OLD));
    const seen = await follow(stage, LAYERS, 'db');
    expect(await refusalsOf(stage, NEW, [...ROLLOUT, flag])).toEqual([]);
    expect([...seen][1]).toBe('{"host":"new","user":"old"}');
    expect(await stored(stage)).toEqual([[], [], ['new'], ['new']]);
  });

  it('is refused despite --force if an instance rejects the commit', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync(OLD));
    await stage.serve('shop', LAYERS, z.object({ db: z.looseObject({ user: z.literal('old') }) }));
    expect(await refusalsOf(stage, NEW, [...ROLLOUT, '--force'])).toEqual(['not every instance accepts the change']);
    expect(await stored(stage)).toEqual([[], [], ['old'], ['old']]);
  });

  it.each(['db', 'db/'])('is refused for a reader of %s', async (path) => {
    await using stage = newStage();
    await exitsWith(0, stage.sync(OLD));
    const seen = await follow(stage, LAYERS, path);
    expect([(await refusalsOf(stage, NEW, ROLLOUT)).length, seen.size]).toEqual([1, 1]);
  });

  it('counts a secret that the commit overwrites as a change', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'base.yaml': OLD['base.yaml'] }));
    await stage.config('orders').set('db/user', 'old', { secret: true });
    const { applied } = await stage.serve('shop', LAYERS);
    const refusals = await refusalsOf(stage, NEW, [...ROLLOUT, '--overwrite', `${stage.prefix}orders/db/user`]);
    expect(applied).toEqual([{ db: { host: 'old', user: 'old' } }]);
    expect(refusals).toEqual([expect.stringContaining('shop would see half')]);
  });

  it('passes if no one live object reads two of the changes', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync(OLD));
    const seen = [
      await follow(stage, ['base'], ''),
      await follow(stage, ['orders'], ''),
      await follow(stage, LAYERS, 'db/host'),
      await follow(stage, LAYERS, 'db/user'),
    ];
    expect(await refusalsOf(stage, NEW, ROLLOUT)).toEqual([]);
    expect(seen.map(({ size }) => size)).toEqual([2, 2, 2, 2]);
  });

  it.each([
    ['two values change places', 'b: 1\nc: 1', 'a: 1\nc: 2', 1],
    ['a value moves, and one file changes another', 'c: 1', 'a: 1\nb: 2\nc: 2', 2],
    ['a later layer hides the change of one file', 'a: 1\nc: 9', 'b: 2\nc: 2', 2],
  ])('passes if %s', async (_, base, orders, valueCount) => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'base.yaml': 'a: 1\nc: 1', 'orders.yaml': 'b: 1\nc: 2' }));
    const seen = await follow(stage, LAYERS, '');
    expect(await refusalsOf(stage, { 'base.yaml': base, 'orders.yaml': orders }, ROLLOUT)).toEqual([]);
    expect(seen.size).toBe(valueCount);
  });
});

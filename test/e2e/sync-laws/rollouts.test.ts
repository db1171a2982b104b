// The laws of `config sync` while a roll-out bakes. The tests end each roll-out themselves.
import { setTimeout as delay } from 'node:timers/promises';
import type { Rollout } from '@latchkey/sdk';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { exitsWith, useStages, type Answer, type Files, type Stage } from './stage.js';

const newStage = useStages();
const LAYERS = ['base', 'orders'];
const [PLATFORM, SHOP] = [{ source: 'platform' }, { source: 'shop', isNarrow: true }];
const PATIENCE = { timeout: 60_000 };

async function bake(stage: Stage, files: Files, namespace = 'base'): Promise<[Rollout, Promise<Answer>]> {
  const ended = stage.sync(files, { ...PLATFORM, flags: ['--rollout', '100%', '--bake', '10m'] });
  const rollout = await vi.waitUntil(async () => {
    const found = await stage.config(namespace).getRollout();
    return (await found?.status())?.phase === 'bake' && found;
  }, PATIENCE);
  return [rollout, ended];
}

describe("beside another source's roll-out", () => {
  it.each([
    ['drops', 'x: 1', 0, 1],
    ['changes', 'x: 1\nk: 2', 10, 2],
  ])('a sync waits before it shares a key that the roll-out %s', async (_, text, code, k) => {
    await using stage = newStage();
    await stage.sync({ 'base.yaml': 'x: 1\nk: 1' }, PLATFORM);
    const orders = await stage.serve('orders', LAYERS);
    const [rollout, ended] = await bake(stage, { 'base.yaml': text });
    expect(await stage.sync({ 'base.yaml': 'x: 1' }, SHOP)).toMatchObject({ code: 0 });
    const files = { 'base.yaml': 'x: 1\nk: 1' };
    const adoption = stage.syncFile('base', files['base.yaml'], { source: 'hasty', adopt: true });
    await expect(adoption).rejects.toThrow(/roll-out/);
    expect((await stage.plan(files, SHOP)).text).toContain('a sync would first wait for roll-out');
    const sharing = stage.sync(files, SHOP);
    expect(await Promise.race([sharing, delay(300, 'waiting')])).toBe('waiting');
    await rollout.promote();
    expect([await ended, await sharing]).toMatchObject([{ code: 0 }, { code }]);
    expect(orders.value).toEqual({ x: 1, k });
  });

  it.each([
    ['aborts one that adds a key which its file lacks', 'k: 1\nstays: 1\nn: 2', 'aborted'],
    ['aborts one that changes a key which it takes', 'k: 2\nstays: 1', 'aborted'],
    ['leaves one that changes a key which stays', 'k: 1\nstays: 2', 'bake'],
    ['leaves one that drops a key which stays', 'k: 1', 'bake'],
  ])('a take-over %s', async (_, text, phase) => {
    await using stage = newStage();
    await stage.sync({ 'base.yaml': 'k: 1\nstays: 1' }, PLATFORM);
    await stage.serve('orders', LAYERS);
    const [rollout, ended] = await bake(stage, { 'base.yaml': text });
    const flags = ['--take-over', `${stage.prefix}platform`];
    expect(await stage.sync({ 'base.yaml': 'k: 1' }, { ...SHOP, flags })).toMatchObject({ code: 0 });
    expect(await rollout.status()).toMatchObject({ phase });
    if (phase === 'bake') await rollout.promote();
    await ended;
  });
});

describe('a plain sync', () => {
  it.each([
    ['leaves it running', 'k: 1\non: false', { k: 7, on: false }, 'bake'],
    ['aborts it by writing its key', 'k: 0\non: true', { k: 0, on: true }, 'aborted'],
  ])("does not wait for a person's roll-out, and %s", async (_, text, value, phase) => {
    await using stage = newStage();
    await stage.sync({ 'base.yaml': 'k: 1\non: true' });
    const orders = await stage.serve('orders', LAYERS);
    const rollout = await stage.config('base').rollout([{ key: 'k', value: 7 }], { stages: [1], bakeMs: 600_000 });
    await expect.poll(() => orders.value, PATIENCE).toMatchObject({ k: 7 });
    const files = { 'base.yaml': text };
    expect((await stage.plan(files, { flags: ['--rollout', '1'] })).text).toContain('would first wait');
    expect((await stage.plan(files)).text).not.toContain('would first wait');
    expect(await exitsWith(0, stage.sync(files))).toContain('a sync does not wait for roll-out');
    await expect.poll(() => orders.value, PATIENCE).toEqual(value);
    expect(await rollout.status()).toMatchObject({ phase });
  });

  it("waits for a sync's roll-out only if it would store one of its keys", async () => {
    await using stage = newStage();
    await stage.sync({ 'base.yaml': 'k: 1' }, PLATFORM);
    const orders = await stage.serve('orders', LAYERS);
    const [rollout, ended] = await bake(stage, { 'base.yaml': 'k: 2' });
    // The next commit has the value that is being tried, and would give it to every instance.
    expect((await stage.plan({ 'base.yaml': 'k: 2\nn: 1' }, PLATFORM)).text).toContain('would first wait');
    expect((await stage.plan({ 'base.yaml': 'on: false' }, SHOP)).text).not.toContain('would first wait');
    await exitsWith(0, stage.sync({ 'base.yaml': 'on: false' }, SHOP));
    await rollout.promote();
    await exitsWith(0, ended);
    expect(orders.value).toEqual({ k: 2, on: false });
  });

  it('passes over a silent instance when it writes file by file', async () => {
    await using stage = newStage();
    const [client, hang] = [await stage.connect({}), new Promise<never>(() => undefined)];
    const validate = z.looseObject({}).refine(async (value) => !('on' in value) || hang);
    const live = await client.config(`${stage.prefix}base`).live('', { validate, hookTimeoutMs: 600_000 });
    live.on('error', () => undefined);
    const large = JSON.stringify(
      Object.fromEntries(Array.from({ length: 18 }, (_, at) => [`k${at}`, 'x'.repeat(50_000)])),
    );
    const files = { 'a.json': large, 'b.json': large, 'base.yaml': 'on: false' };
    const { stdout, ...answer } = await stage.sync(files, { flags: ['--json', '--allow-steps'] });
    expect(answer.code, answer.text.slice(-500)).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ atomic: false, written: { length: 3 } });
    expect(await stage.config('base').get('on')).toMatchObject({ value: false });
    live.close();
  });
});

describe('a hand edit during a roll-out', () => {
  it.each([
    ['a deleted key of a later layer', 'm: {k: 1}', 'orders', { key: 'm/k', delete: true }],
    ['a deleted field of a later layer', 'm: {k: 1, a/b: 1}', 'orders', { key: 'm/k', delete: true }],
    ['null in a later layer', 'proxy: {port: 1}', 'orders', { key: 'proxy', value: null }],
    ['a value above its key', 'cache: {ttl: 1}', 'base', { key: 'cache', value: false }],
  ] as const)('aborts one that would undo %s', async (_, added, namespace, write) => {
    await using stage = newStage();
    const files = { 'base.yaml': 'x: 1', 'orders.yaml': 'm: {k: 1}' };
    await stage.sync(files, PLATFORM);
    await stage.serve('orders', LAYERS);
    const [rollout, ended] = await bake(stage, { ...files, 'base.yaml': `x: 2\n${added}` });
    await stage.config(namespace).apply([write]);
    await expect.poll(() => rollout.status(), PATIENCE).toMatchObject({ phase: 'aborted' });
    expect(await ended).toMatchObject({ code: 10, text: expect.stringContaining(`${namespace}/${write.key} was`) });
  });

  it("leaves it running if it only ends a person's own override", async () => {
    await using stage = newStage();
    await stage.sync({ 'base.yaml': 'x: 1\nk: 1' }, PLATFORM);
    await stage.config('orders').set('k', 9);
    await stage.serve('orders', LAYERS);
    const [rollout, ended] = await bake(stage, { 'base.yaml': 'x: 2\nk: 2' });
    await stage.byHand('orders', (config) => config.delete('k'));
    await rollout.promote();
    expect(await ended).toMatchObject({ code: 0 });
  });

  it('stops a later step that would undo a deletion', async () => {
    await using stage = newStage();
    const files = { 'audit.yaml': 'x: 1', 'base.yaml': 'x: 1', 'orders.yaml': 'k: 1' };
    await stage.sync(files, PLATFORM);
    await stage.serve('audit', ['audit']);
    const orders = await stage.serve('orders', LAYERS);
    const [rollout, ended] = await bake(stage, { ...files, 'audit.yaml': 'x: 2', 'base.yaml': 'x: 1\nk: 1' }, 'audit');
    await stage.byHand('orders', (config) => config.delete('k'));
    await rollout.promote();
    expect([await ended, orders.value]).toMatchObject([{ code: 5 }, { x: 1 }]);
    expect(orders.value).not.toHaveProperty('k');
  });
});

it('plans the steps of a roll-out as the sync does', async () => {
  await using stage = newStage();
  await stage.serve('orders', LAYERS, z.object({ cache: z.object({ ttl: z.int(), host: z.string() }).optional() }));
  const call = { flags: ['--rollout', '1,100%', '--allow-steps'] };
  const files = { 'base.yaml': 'cache: {ttl: 60}', 'orders.yaml': 'cache: {host: c1}' };
  const refused = { code: 10, text: expect.stringContaining('not a step towards it') };
  expect([await stage.plan(files, call), await stage.sync(files, call)]).toMatchObject([refused, refused]);
  expect(await stage.plan({ 'base.yaml': 'cache: {ttl: 60, host: c0}', 'orders.yaml': 'x: 1' }, call)).toMatchObject({
    code: 0,
  });
  expect(await stage.plan(files, { flags: ['--rollout', '200%'] })).toMatchObject({ code: 2 });
});

it('lists a sync without stages as a promoted check of each namespace that it changes', async () => {
  await using stage = newStage();
  await stage.sync({ 'base.yaml': 'x: 1', 'orders.yaml': 'y: 1', 'mail.yaml': 'z: 1' });
  await stage.serve('orders', LAYERS);
  const files = { 'base.yaml': 'x: 2', 'orders.yaml': 'y: 2', 'mail.yaml': 'z: 1' };
  const { stdout } = await stage.sync(files, { flags: ['--json', '-m', 'second', '--instance-timeout', '20s'] });
  const [{ revision }] = JSON.parse(stdout).written;
  expect(await stage.config('mail').rollouts()).toMatchObject([{ phase: 'promoted', instanceCount: 0 }]);
  for (const [namespace, key] of Object.entries({ base: 'x', orders: 'y' })) {
    const rollout = await stage.config(namespace).getRollout();
    const check = { phase: 'promoted', stages: [], timeoutMs: 20_000, instanceCount: 1, acceptedCount: 1 };
    expect(await rollout?.status()).toMatchObject({ ...check, revision, comment: expect.stringContaining('second') });
    expect(await rollout?.changes()).toMatchObject({ changes: [{ key, before: 1, after: 2 }] });
    const audit = await stage.auditLog();
    expect(audit).toMatch(new RegExp(`rollout.start[^}]*"${rollout?.id}: set ${key}"`));
    expect(audit).toMatch(new RegExp(`rollout.promote[^}]*"${rollout?.id}"`));
  }
});

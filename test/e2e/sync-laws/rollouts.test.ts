// The laws of `config sync` while a roll-out bakes. The tests end each roll-out themselves.
import { setTimeout as delay } from 'node:timers/promises';
import type { Rollout } from '@latchkey/sdk';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { useStages, type Answer, type Files, type Stage } from './stage.js';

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
  const call = { flags: ['--rollout', '1,100%'] };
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

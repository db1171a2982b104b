import 'reflect-metadata';
import type { ConfigValidator, ConfigWarning, ConfigWrite } from '@latchkey/sdk';
import { Expose, Type } from 'class-transformer';
import { IsInt, ValidateNested } from 'class-validator';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { Fleet, gate } from './fleet.js';

const codes = ({ warnings = [] }: { readonly warnings?: readonly ConfigWarning[] }): string[] =>
  warnings.map(({ code, keys }) => `${code} ${keys.join()}`);
const set = (key: string, value: unknown): ConfigWrite => ({ key, value });

describe('the warnings of every write', () => {
  it('tell of keys below that keep a flag on, which replace deletes and strict refuses', async () => {
    const fleet = await Fleet.start();
    const { config } = fleet;
    await fleet.finish(config.import('flag: {state: ENABLED, rule: 1}', { format: 'yaml' }));
    const live = await fleet.finish(config.live('flag'));
    const off = { state: 'DISABLED' };
    await expect(fleet.finish(config.set('flag', off, { strict: true }))).rejects.toMatchObject({
      code: 'STRICT_REFUSED',
      details: { warnings: [{ code: 'SHADOWED' }] },
    });
    expect(await fleet.finish(config.get('flag'))).toBeNull();
    for (const write of [
      () => config.set('flag', { state: 'ENABLED' }),
      () => config.delete('flag'),
      () => config.set('flag', off, { force: true }),
      () => config.rollout([set('flag', off)], { stages: [], force: true }),
    ])
      expect(codes(await fleet.finish<Parameters<typeof codes>[0]>(write()))).toEqual(['SHADOWED flag']);
    await fleet.pass(1_000);
    expect(codes(await fleet.finish(config.set('flag', { state: 'ENABLED', rule: 1 })))).toEqual([]);
    expect(codes(await fleet.finish(config.set('flag', off, { replace: true, strict: true })))).toEqual([]);
    await fleet.pass();
    expect(live.value).toEqual(off);
  });

  it('tell of a later layer only if every instance has it', async () => {
    const fleet = await Fleet.start();
    await fleet.set(7, 'limits/max', 'team');
    await fleet.add({ layers: ['app', 'team'] });
    expect(codes(await fleet.finish(fleet.config.set('limits/max', 2, { force: true })))).toEqual([
      'SHADOWED limits/max',
    ]);
    expect(codes(await fleet.finish(fleet.config.set('limits/min', 2)))).toEqual([]);
    await fleet.finish(fleet.operator.config('team').rollout([set('limits/min', 9)], { stages: [1] }));
    expect(codes(await fleet.finish(fleet.config.set('limits/min', 3)))).toEqual(['SHADOWED limits/min']);
    await fleet.add();
    expect(codes(await fleet.finish(fleet.config.set('limits/max', 3)))).toEqual([]);
  });

  it('tell of a stored value of the file that an instance rejects, until the file corrects it', async () => {
    const fleet = await Fleet.start();
    await fleet.add();
    await fleet.set(0);
    const importing = async (text: string) => {
      const { warningDetails: warnings = [] } = await fleet.finish(fleet.config.import(text, { format: 'yaml' }));
      return codes({ warnings });
    };
    expect(await importing('{limits: {max: 0}, other: 1}')).toEqual(['STILL_REJECTED limits/max']);
    expect(await importing('{limits: {max: 2}, other: 1}')).toEqual([]);
  });

  it.each([true, false])(
    'abort a strict roll-out that a layer has come to hide from every instance (%s)',
    async (isFromAll) => {
      const fleet = await Fleet.start();
      await fleet.add({ layers: ['app', 'team'] });
      if (!isFromAll) await fleet.add();
      const rollout = await fleet.roll(2, { strict: true, bakeMs: 2_000 });
      await fleet.set(7, 'limits/max', 'team');
      expect((await fleet.ended(rollout)).abort?.cause).toBe(isFromAll ? 'overwritten' : undefined);
    },
  );

  it.each<[string, (fleet: Fleet, toRevision: number) => Promise<unknown>]>([
    ['import', ({ config }) => config.import('limits: {max: 1}', { format: 'yaml' })],
    ['checked import', ({ config }) => config.import('limits: {max: 1}', { format: 'yaml', rollout: { stages: [] } })],
    ['rollback', ({ config }, toRevision) => config.rollbackAll({ toRevision })],
    [
      'checked rollback of a key',
      ({ config }, toRevision) => config.rollback('limits/max', { toRevision, rollout: { stages: [] } }),
    ],
    ['deletion of a new key', ({ config }) => config.delete('limits/new')],
    ['pruning import', ({ config }) => config.import('limits: {max: 1}', { format: 'yaml', prune: true })],
  ])('a %s that changes nothing aborts the roll-out of a key that it names', async (name, revert) => {
    const fleet = await Fleet.start();
    const { live } = await fleet.add();
    const key = /new|pruning/.test(name) ? 'limits/new' : 'limits/max';
    const toRevision = live.revision;
    const rollout = await fleet.finish(fleet.config.rollout([set(key, 9999)], { stages: [1], bakeMs: 2_000 }));
    await fleet.pass(500);
    expect(JSON.stringify(await fleet.finish(revert(fleet, toRevision)))).toMatch(/ROLLOUT_RUNNING.*has aborted it/);
    expect(await fleet.ended(rollout)).toMatchObject({ abort: { cause: 'overwritten' } });
    expect(live.value).toEqual({ max: 1 });
    expect((await fleet.finish(rollout.changes())).changes).toMatchObject([{ key, after: 9999 }]);
    await fleet.finish(fleet.config.purgeHistory());
    expect(await fleet.finish(rollout.changes())).toEqual({ changes: [], omittedKeys: [key] });
  });
});

class Http {
  @IsInt() rate = 5;
}
class Limits {
  @IsInt() max = 10;
  @ValidateNested() @Type(() => Http) http = new Http();
  @Expose({ name: 'pool_size' }) poolSize?: number;
  undecorated = 1;
}
const Schema = z.object({
  max: z.int().default(10),
  http: z.object({ rate: z.int().default(5) }).default({ rate: 5 }),
  pool_size: z.int().optional(),
  undecorated: z.int().optional(),
});

describe.each<[string, ConfigValidator<object>]>([
  ['a class', Limits],
  ['a schema', Schema],
  [
    'a schema with opaque defaults',
    Schema.extend({ url: z.any().default(() => new URL('http://a.example')), call: z.any().default(() => () => 1) }),
  ],
  ['a schema with a random default', Schema.extend({ id: z.number().default(Math.random) })],
])('the findings of %s', (_, validate) => {
  it.each<[readonly ConfigWrite[], readonly string[]]>([
    [[set('limits/max', 2), set('limits/pool_size', 2), set('limits/undecorated', 2)], []],
    [
      [{ key: 'limits/max', delete: true }, set('limits/maximum', 2)],
      ['UNUSED limits/maximum', 'DEFAULTED limits/max'],
    ],
    [[set('limits/http', { rat: 1 })], ['UNUSED limits/http/rat', 'DEFAULTED limits/http/rate']],
    [[set('limits/max', 2), set('limts/max', 2)], ['UNUSED limts/max']],
  ])('for %j are %j, in the plan and in the check', async (writes, expected) => {
    const fleet = await Fleet.start();
    await fleet.set({ rate: 6 }, 'limits/http');
    await fleet.finish(fleet.config.live('limits', { validate }));
    expect(codes(await fleet.finish(fleet.config.plan(writes)))).toEqual(expected);
    const status = await fleet.ended(await fleet.finish(fleet.config.rollout(writes, { stages: [], strict: true })));
    expect([codes(status), status.abort?.cause]).toEqual([expected, expected.length === 0 ? undefined : 'warning']);
  });
});

describe('a plan', () => {
  it('does not take a converted key for an unused one', async () => {
    const fleet = await Fleet.start();
    const validate = z
      .object({ max: z.int(), url: z.url().optional() })
      .transform(({ max, url }) => ({ limit: max, href: url }));
    await fleet.finish(fleet.config.live('limits', { validate }));
    const writes = [set('limits/max', 2), set('limits/url', 'http://a.example'), set('limits/mx', 2)];
    expect(codes(await fleet.finish(fleet.config.plan(writes)))).toEqual(['UNUSED limits/mx']);
    expect(codes(await fleet.finish(fleet.config.plan([set('limits/max', 1)])))).toEqual(['NO_EFFECT limits/max']);
  });

  it('follows a renamed field to its default', async () => {
    const fleet = await Fleet.start();
    await fleet.set('a', 'limits/note');
    const validate = z
      .object({ max: z.int().default(5), note: z.string().optional() })
      .transform(({ max, note }) => ({ limit: max, text: note }));
    await fleet.finish(fleet.config.live('limits', { validate }));
    const planning = async (write: ConfigWrite) => codes(await fleet.finish(fleet.config.plan([write])));
    expect(await planning({ key: 'limits/max', delete: true })).toEqual(['DEFAULTED limits/max']);
    expect(await planning({ key: 'limits/note', delete: true })).toEqual([]);
    expect(await planning(set('limits/max', 5))).toEqual([]);
  });

  it('looks into a Map of classes', async () => {
    class Pools {
      @ValidateNested({ each: true }) @Type(() => Http) @Reflect.metadata('design:type', Map) pools = new Map<
        string,
        Http
      >();
    }
    const fleet = await Fleet.start();
    await fleet.finish(fleet.config.live('web', { validate: Pools }));
    const plan = await fleet.finish(fleet.config.plan([set('web/pools/a/rate', 1), set('web/pools/b/rat', 1)]));
    expect(codes(plan)).toEqual(['UNUSED web/pools/b/rat']);
  });

  const upstream = (url: string, weight?: number) => ({ url, ...(weight && { weight }) });
  it.each<[string, unknown, readonly string[]]>([
    ['level', 'debgu', ['DEFAULTED limits/level']],
    ['level', 'info', []],
    ['seconds', '10s', []],
    ['port', '80', []],
    ['upstreams', [upstream('a', 2), upstream('b'), upstream('c')], ['DEFAULTED limits/upstreams/1/weight']],
    ['upstreams', [upstream('b'), upstream('c')], ['DEFAULTED limits/upstreams/0/weight']],
    ['upstreams', [upstream('new'), upstream('a', 2), upstream('b', 3), upstream('c')], []],
    ['upstreams', [upstream('c')], []],
  ])('for %s = %j finds %j', async (key, value, expected) => {
    const fleet = await Fleet.start();
    const stored = {
      level: 'warn',
      seconds: '5s',
      port: 1,
      upstreams: [upstream('a', 2), upstream('b', 3), upstream('c')],
    };
    for (const [name, each] of Object.entries(stored)) await fleet.set(each, `limits/${name}`);
    const validate = z.object({
      level: z.enum(['info', 'warn', 'debug']).catch('info'),
      seconds: z.string().transform(Number.parseFloat).default(10),
      port: z.coerce.number().catch(80),
      upstreams: z.array(z.object({ url: z.string(), weight: z.int().default(1) })),
    });
    await fleet.finish(fleet.config.live('limits', { validate }));
    expect(codes(await fleet.finish(fleet.config.plan([set(`limits/${key}`, value)])))).toEqual(expected);
  });

  it('reports a field whose name is longer than any key', async () => {
    const fleet = await Fleet.start();
    await fleet.add({ layers: ['app', 'team'], validate: z.object({ max: z.int(), http: z.object({}).optional() }) });
    const plan = await fleet.finish(fleet.config.plan([set('limits/http', { ['é'.repeat(600)]: 1 })]));
    expect(codes(plan)).toEqual([`UNUSED limits/http/${'é'.repeat(250)}`]);
  });

  it('collects every verdict beside a roll-out, and leaves no trace', async () => {
    const fleet = await Fleet.start();
    let isPlanning = false;
    const hangingAt = (value: number) =>
      z.object({ max: z.int() }).refine(async ({ max }) => (isPlanning && max === value ? gate().passed : true));
    await fleet.add();
    await fleet.add({ validate: z.object({ max: z.int().max(5) }) });
    await fleet.add({ validate: hangingAt(6), hookTimeoutMs: 60_000 });
    // It passes the change, and is then too slow with the stored value.
    await fleet.add({ validate: hangingAt(1) });
    await fleet.finish((await fleet.finish(fleet.cluster.connect())).config('app').live('other'));
    const rollout = await fleet.roll(2);
    isPlanning = true;
    const plan = await fleet.finish(fleet.config.plan([set('limits/max', 6)], { timeoutMs: 2_000 }));
    isPlanning = false;
    expect(plan.instances.map(({ verdict }) => verdict).toSorted()).toEqual([
      'accepted',
      'rejected',
      'silent',
      'unaffected',
      'validated',
    ]);
    expect(plan).toMatchObject({
      accepted: false,
      warnings: [{ code: 'ROLLOUT_RUNNING', message: expect.stringContaining('would abort') }],
    });
    expect(await fleet.finish(fleet.config.rollouts())).toMatchObject([{ id: rollout.id, phase: 'bake' }]);
    expect(await fleet.finish(fleet.config.get('limits/max'))).toMatchObject({ value: 1 });
  });
});

it('a check that is stored but not applied fails when the caller waits for that', async () => {
  const fleet = await Fleet.start();
  const first = await fleet.finish(fleet.config.rollout([set('limits/max', 2)], { stages: [], ifRunning: true }));
  expect(await fleet.finish(first.done({ applied: true }))).toMatchObject({ phase: 'promoted', instanceCount: 0 });
  await fleet.add({ apply: ({ max }) => (max > 2 ? Promise.reject(new Error('no room')) : null) });
  const check = await fleet.roll(3, { stages: [] });
  await expect(fleet.finish(check.done({ applied: true }))).rejects.toMatchObject({ problem: 'rejected' });
});

it('the deletion of a section says that its keys remain', async () => {
  const fleet = await Fleet.start();
  await fleet.set(5);
  const { warnings } = await fleet.finish(fleet.config.delete('limits', { comment: 'tidy' }));
  expect(warnings).toMatchObject([{ message: 'keys below limits remain (limits/max); delete each by its own key' }]);
});

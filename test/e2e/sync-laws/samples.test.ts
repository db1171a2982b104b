// Cases in which release 0.5.0 broke a law of `config sync`.
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { exitsWith, useStages } from './stage.js';

const newStage = useStages();
const LAYERS = ['base', 'orders'];
const [PLATFORM, SHOP] = [{ source: 'platform' }, { source: 'shop' }];

describe('all or nothing', () => {
  it('writes neither of two files that drop a required key together', async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'base.yaml': 'max: 1\nhost: old', 'orders.yaml': 'max: 2\nuser: old' }));
    const orders = await stage.serve('orders', LAYERS, z.looseObject({ max: z.int() }));
    const files = { 'base.yaml': 'host: new', 'orders.yaml': 'user: new' };
    await exitsWith(10, stage.plan(files));
    await exitsWith(10, stage.sync(files));
    await exitsWith(10, stage.sync(files, { flags: ['--rollout', '100%', '--bake', '10ms', '--allow-steps'] }));
    expect(orders.applied).toEqual([{ max: 2, host: 'old', user: 'old' }]);
  });

  it('accepts two files that are valid only together', async () => {
    await using stage = newStage();
    const schema = z.object({ cache: z.object({ ttl: z.int(), host: z.string() }).optional() });
    const orders = await stage.serve('orders', LAYERS, schema);
    await exitsWith(0, stage.sync({ 'base.yaml': 'cache: {ttl: 60}', 'orders.yaml': 'cache: {host: c1}' }));
    expect(orders.applied).toEqual([{}, { cache: { ttl: 60, host: 'c1' } }]);
  });
});

describe('the files decide, not their past', () => {
  it('splits a map again once its name with a slash is gone', async () => {
    await using stage = newStage();
    const orders = await stage.serve('orders', LAYERS);
    for (const rate of ['{normal: 5}', '{normal: 5, /login: 1}', '{normal: 5}'])
      await exitsWith(0, stage.sync({ 'base.yaml': 'rate: {normal: 10, burst: 30}', 'orders.yaml': `rate: ${rate}` }));
    expect(orders.value).toEqual({ rate: { normal: 5, burst: 30 } });
  });

  it('corrects the case of a name in an .env file', async () => {
    await using stage = newStage();
    const orders = await stage.serve('orders', LAYERS);
    for (const name of ['db_host', 'DB_HOST']) await exitsWith(0, stage.sync({ 'orders.env': `${name}=db1` }));
    expect(orders.value).toEqual({ DB_HOST: 'db1' });
  });

  it('changes the order of a whole value', async () => {
    await using stage = newStage();
    const orders = await stage.serve('orders', LAYERS);
    await exitsWith(0, stage.sync({ 'orders.yaml': 'routes: {/**: open, /staff/**: closed}' }));
    const files = { 'orders.yaml': 'routes: {/staff/**: closed, /**: open}' };
    expect(await exitsWith(12, stage.plan(files, { flags: ['--exit-code'] }))).not.toMatch(
      /no changes|unaffected|stays/,
    );
    await exitsWith(0, stage.sync(files));
    expect(Object.keys(orders.value['routes'] ?? {})).toEqual(['/staff/**', '/**']);
  });
});

describe('a sync changes only what its source owns', () => {
  it("keeps the keys of another repository's file of the same name", async () => {
    await using stage = newStage();
    const orders = await stage.serve('orders', LAYERS);
    await exitsWith(0, stage.sync({ 'base.yaml': 'region: eu' }, PLATFORM));
    await exitsWith(0, stage.sync({ 'base.yaml': 'currency: EUR' }, SHOP));
    await exitsWith(0, stage.sync({ 'base.yaml': 'region: us' }, PLATFORM));
    expect(orders.value).toEqual({ region: 'us', currency: 'EUR' });
  });

  it("leaves another source's roll-out running", async () => {
    await using stage = newStage();
    const orders = await stage.serve('orders', LAYERS);
    await exitsWith(0, stage.sync({ 'base.yaml': 'currency: EUR' }, SHOP));
    const flags = ['--rollout', '100%', '--bake', '1h'];
    const job = stage.sync({ 'base.yaml': 'region: eu' }, { ...PLATFORM, flags });
    await expect.poll(() => orders.value).toMatchObject({ region: 'eu' });
    await exitsWith(0, stage.sync({ 'base.yaml': 'currency: EUR' }, { ...SHOP, isNarrow: true }));
    await (await stage.config('base').getRollout())?.promote();
    await exitsWith(0, job);
    expect(orders.value).toEqual({ region: 'eu', currency: 'EUR' });
  });

  it.each([false, true])(
    "overrides another source's default, but no switch or secret (narrow token: %s)",
    async (isNarrow) => {
      await using stage = newStage();
      const orders = await stage.serve('orders', LAYERS);
      await exitsWith(0, stage.sync({ 'base.yaml': 'checkout: true\nmax: 1' }, PLATFORM));
      await stage.byHand('base', (config) => config.set('checkout', false));
      await stage.byHand('base', (config) => config.set('db/password', 'hunter2', { secret: true }));
      const call = { ...SHOP, isNarrow };
      for (const text of ['checkout: true', 'db: {password: placeholder}'])
        for (const command of ['plan', 'sync'] as const)
          expect(await exitsWith(10, stage[command]({ 'orders.yaml': text }, call))).not.toContain('hunter2');
      await exitsWith(0, stage.sync({ 'orders.yaml': 'max: 2' }, call));
      expect(orders.value).toEqual({ checkout: false, db: { password: 'hunter2' }, max: 2 });
    },
  );

  it('keeps a hand edit that has the comment of a sync', async () => {
    await using stage = newStage();
    const files = { 'orders.yaml': 'max: 100' };
    await exitsWith(0, stage.sync(files));
    await stage.config('orders').set('max', 5, { comment: `[sync ${stage.prefix}orders.yaml] was too high` });
    await exitsWith(0, stage.sync(files));
    expect(await stage.config('orders').get('max')).toMatchObject({ value: 5 });
  });
});

describe('a plan tells all that a service will see, and refuses only with evidence', () => {
  it('names the fields that an empty map wipes', async () => {
    await using stage = newStage();
    await stage.serve('orders', LAYERS);
    const base = { 'base.yaml': 'rate: {normal: 10, burst: 30}' };
    await exitsWith(0, stage.sync(base));
    const text = await exitsWith(0, stage.plan({ ...base, 'orders.yaml': 'rate: {}' }));
    for (const line of ['rate/normal: removed 10', 'rate/burst: removed 30']) expect(text).toContain(line);
  });

  it('adds a key after a password was rotated and purged', async () => {
    await using stage = newStage();
    const config = stage.config('orders');
    await exitsWith(0, stage.sync({ 'orders.yaml': 'max: 1' }));
    for (const password of ['leaked', 'rotated']) await config.set('password', password, { secret: true });
    await config.purgeHistory('password');
    await exitsWith(0, stage.sync({ 'orders.yaml': 'max: 1\nregion: eu' }));
    expect(await config.get('region')).toMatchObject({ value: 'eu' });
  });

  it("does not take another service's new key for a misspelling", async () => {
    await using stage = newStage();
    await exitsWith(0, stage.sync({ 'orders.yaml': 'max: 1\ntimeout: 5', 'mail.yaml': 'sender: shop' }));
    const orders = await stage.serve('orders', LAYERS, z.object({ max: z.int(), timeout: z.int().default(30) }));
    await stage.serve('mail', ['base', 'mail']);
    await exitsWith(0, stage.sync({ 'orders.yaml': 'max: 1', 'mail.yaml': 'sender: shop\nsmtp: {timeout: 9}' }));
    expect(orders.value).toEqual({ max: 1, timeout: 30 });
  });
});

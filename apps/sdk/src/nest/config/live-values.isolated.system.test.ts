import { setTimeout } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { eventually } from '../../../../../test/support/eventually.js';
import type { ConfigChange } from '../../index.js';
import { LatchkeyModule, LiveConfig, OnConfigChange } from '../index.js';
import { cluster, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

describe('a live value', () => {
  it.each([[['db']], [['base', 'db']]])('of %j does not pass a mutation on to later values', async (namespaces) => {
    const client = await cluster.connect();
    await client.config('db').set('hosts', ['a', 'b']);
    const live = await client.layers(namespaces).live<{ hosts: string[] }>('');
    const first = live.value;
    first.hosts.shift();
    await live.sync((await client.config('db').set('port', 1)).revision);
    first.hosts.shift();
    expect(live.value).toEqual({ hosts: ['a', 'b'], port: 1 });
  });

  it('reports listeners that throw or reject, and goes on', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const config = (await cluster.connect()).config('db');
    const live = await config.live('');
    const [seen, errors]: [unknown[], unknown[]] = [[], []];
    live.on('change', () => {
      throw new Error('thrown');
    });
    // oxlint-disable-next-line typescript/no-misused-promises -- the mistake under test
    live.on('change', () => Promise.reject(new Error('rejected')));
    live.on('change', ({ value }) => seen.push(value));
    await live.sync((await config.set('a', 1)).revision);
    await eventually(() => expect(JSON.stringify(warn.mock.calls)).toMatch(/thrown.*rejected/));
    live.on('error', (error) => errors.push(Object(error).cause.message));
    await live.sync((await config.set('a', 2)).revision);
    await eventually(() => expect(errors).toEqual(['thrown', 'rejected']));
    expect([seen, live.staleMs]).toEqual([[{ a: 1 }, { a: 2 }], 0]);
    warn.mockRestore();
  });

  const LAYERS = ['base', 'shop'];
  it.each([
    ['shop', 'shop'],
    [LAYERS, 'shop'],
    ['shop', LAYERS],
    [LAYERS, LAYERS],
  ])('of %j has each change before a handler of %j is called', async (liveOf, handlerOf) => {
    class Shop {
      readonly seen: unknown[] = [];
      constructor(@LiveConfig(liveOf, 'limits') readonly limits: LiveConfig<{ max: number }>) {}
      @OnConfigChange(handlerOf, 'limits') changed({ value }: ConfigChange) {
        this.seen.push([value, this.limits.value.max]);
      }
    }
    const validate = z.object({ max: z.number().optional() }).refine(() => setTimeout(20, true));
    const imports = [LatchkeyModule.forFeature([{ namespace: liveOf, path: 'limits', validate }])];
    const shop = (await startReplica({ providers: [Shop], imports })).get(Shop);
    const config = (await cluster.connect()).config('shop');
    for (const max of [1, 2, 3]) {
      await config.set('limits/max', max, { force: true });
      await eventually(() => expect(shop.seen).toHaveLength(max));
    }
    expect(shop.seen).toEqual([1, 2, 3].map((max) => [max, max]));
  });
});

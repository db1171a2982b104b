import { describe, expect, it } from 'vitest';
import { A_MOMENT_MS, ClientWorld } from '../test-support/client-world.js';

describe('the history of a cluster', () => {
  it('is the same when a node lags, or announces no id', async () => {
    const world = new ClientWorld();
    const { client, core } = await world.connect();
    const { history } = core.watches;
    const { revision } = await world.finish(client.kv.put('k', 'v'));
    for (const id of [null, 'a', null, 'a']) history.announced(id);
    history.saw(revision);
    history.watchCreated(revision - 1, 'k');
    await world.clock.advance(A_MOMENT_MS);
    expect(world.cluster.arrivals('range')).toHaveLength(1);
    expect(history.epoch).toBe(0);
  });

  it('reloads a live object even if an outage follows the change', async () => {
    const world = new ClientWorld({ requestTimeoutMs: 500 });
    const { client, core } = await world.connect();
    await world.finish(client.config('app').set('old', 1));
    const live = await world.finish(client.config('app').live(''));
    world.blackhole();
    world.cluster.store.records.clear();
    world.cluster.store.put('config/app/new', Buffer.from('2'));
    for (const id of ['a', 'b']) core.watches.history.announced(id);
    await world.clock.advance(1_000);
    world.heal();
    await world.clock.advance(3_000);
    expect(live.value).toEqual({ new: 2, old: 1 });
  });
});

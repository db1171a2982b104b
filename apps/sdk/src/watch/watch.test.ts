import { describe, expect, it } from 'vitest';
import { ClientClosedError, CompactedError } from '../errors/latchkey-error.js';
import { LEADERLESS_MS } from '../connection/failover-connection.js';
import type { KvEvent } from '../kv/kv-client.js';
import { A_MOMENT_MS, ClientWorld, NODE_1, NODE_2 } from '../test-support/client-world.js';
import { refusal } from '../test-support/fake-store.js';
import { MAX_PENDING_REQUESTS } from '../requests/request-limits.js';
import { WATCH_BUFFER_HIGH } from './watch-buffer.js';
import { WATCH_REOPEN_MS } from './watch-hub.js';
import type { WatchStream } from './watch-stream.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

async function watching(options: { readonly fromRevision?: number } = {}) {
  const world = new ClientWorld();
  const { core, client } = await world.connect();
  const stream = client.kv.watch({ prefix: 'k' }, options);
  await world.clock.advance(A_MOMENT_MS);
  return { world, core, client, stream, store: world.cluster.store };
}

/** Reads until the loop ends; what was read so far is in the list. */
function collect<Item>(stream: WatchStream<Item>): { items: Item[]; error: unknown; over: boolean } {
  const seen: { items: Item[]; error: unknown; over: boolean } = { items: [], error: null, over: false };
  void (async () => {
    try {
      for await (const item of stream) seen.items.push(item);
    } catch (error) {
      seen.error = error;
    }
    seen.over = true;
  })();
  return seen;
}

const keys = (events: readonly KvEvent[]): string[] => events.map(({ key }) => key);

describe('watch (FAILURE-MODES 46)', () => {
  it('delivers every change once and in order over a change of nodes', async () => {
    const { world, stream, store } = await watching();
    const seen = collect(stream);
    store.put('k1', bytes('1'));
    await world.clock.advance(A_MOMENT_MS);
    world.cluster.kill(NODE_1);
    store.put('k2', bytes('2'));
    await world.clock.advance(A_MOMENT_MS);
    world.cluster.node(NODE_1).state = 'up';
    world.cluster.kill(NODE_2);
    store.put('k3', bytes('3'));
    await world.clock.advance(A_MOMENT_MS);
    expect(keys(seen.items)).toEqual(['k1', 'k2', 'k3']);
  });

  it('is opened again on the next node although the client has as many requests waiting as it may', async () => {
    const { world, client, stream, store } = await watching();
    const [seen, others] = [stream, client.kv.watch({ prefix: 'k' })].map(collect);
    await world.clock.advance(A_MOMENT_MS);
    world.cluster.node(NODE_1).state = 'silent';
    const puts = Array.from({ length: MAX_PENDING_REQUESTS }, () => client.kv.put('other', 'v').catch(() => undefined));
    world.cluster.kill(NODE_1);
    await world.clock.advance(A_MOMENT_MS + WATCH_REOPEN_MS);
    await Promise.all(puts);
    store.put('k1', bytes('1'));
    await world.clock.advance(A_MOMENT_MS + WATCH_REOPEN_MS);
    expect([seen, others].map((each) => keys(each?.items ?? []))).toEqual([['k1'], ['k1']]);
  });

  it('takes back what it has given up waiting for, which the node would serve to nobody', async () => {
    const world = new ClientWorld({ requestTimeoutMs: A_MOMENT_MS });
    const { client } = await world.connect();
    const node = world.cluster.node(NODE_1);
    node.losesAnswers = true;
    collect(client.kv.watch('k'));
    await world.clock.advance(2 * A_MOMENT_MS);
    const [given] = world.cluster.arrivals('watch');
    const requests = node.frames.flatMap(([, , entries]) => entries.map(([, request]) => request));
    expect(requests).toContainEqual({ op: 'unwatch', watchId: given });
  });

  it('leaves a node that is cut off from the others, where it would be silent for ever', async () => {
    const { world, core, stream, store } = await watching();
    const seen = collect(stream);
    world.cluster.node(NODE_1).isCutOff = true;
    world.cluster.leader = NODE_2;
    store.put('k1', bytes('1'));
    await world.clock.advance(LEADERLESS_MS - A_MOMENT_MS);
    expect([core.endpoint, seen.items]).toEqual([NODE_1, []]);
    await world.clock.advance(2 * A_MOMENT_MS);
    expect(core.endpoint).toBe(NODE_2);
    expect(keys(seen.items)).toEqual(['k1']);
  });

  it('ends at once when the client was closed before', async () => {
    const { world, client } = await watching();
    await world.finish(client.close());
    const seen = collect(client.kv.watch('k'));
    await world.clock.advance(A_MOMENT_MS);
    expect(seen.error).toBeInstanceOf(ClientClosedError);
  });

  it('begins where it was made, even if the connection ends before the first event', async () => {
    const { world, stream, store } = await watching();
    world.cluster.kill(NODE_1);
    store.put('k1', bytes('1'));
    const seen = collect(stream);
    await world.clock.advance(A_MOMENT_MS);
    expect(keys(seen.items)).toEqual(['k1']);
  });

  it('yields the events of one revision one by one, with its revision', async () => {
    const { world, stream, store } = await watching();
    store.put('k1', bytes('1'));
    store.put('k2', bytes('2'));
    store.delete(['k1', 'k2']);
    const seen = collect(stream);
    await world.clock.advance(A_MOMENT_MS);
    const deletes = seen.items.filter(({ type }) => type === 'delete');
    expect(keys(deletes)).toEqual(['k1', 'k2']);
    expect(new Set(deletes.map(({ revision }) => revision)).size).toBe(1);
  });

  it('takes nothing twice from a node that repeats itself', async () => {
    const { world, core, stream, store } = await watching();
    const seen = collect(stream);
    store.put('k1', bytes('1'));
    await world.clock.advance(A_MOMENT_MS);
    const [watchId = 0] = world.cluster.arrivals('watch');
    const record = store.records.get('k1');
    if (record === undefined) throw new Error('k1 is missing');
    const event = { type: 'put', record, previous: null } as const;
    core.watches.frame([[watchId, { type: 'events', revision: record.modRevision, events: [event] }]]);
    await world.clock.advance(A_MOMENT_MS);
    expect(keys(seen.items)).toEqual(['k1']);
  });

  it('goes on where it was when the node ends it for reading too slowly', async () => {
    const { world, core, stream, store } = await watching();
    const seen = collect(stream);
    store.put('k1', bytes('1'));
    await world.clock.advance(A_MOMENT_MS);
    const [watchId = 0] = world.cluster.arrivals('watch');
    core.watches.frame([[watchId, { type: 'ended', error: refusal('OVERLOADED') }]]);
    store.put('k2', bytes('2'));
    await world.clock.advance(200);
    expect(keys(seen.items)).toEqual(['k1', 'k2']);
  });

  it('says so when the revisions it wants are gone', async () => {
    const world = new ClientWorld();
    const { client } = await world.connect();
    world.cluster.store.compactRevision = 50;
    const seen = collect(client.kv.watch({ prefix: 'k' }, { fromRevision: 10 }));
    await world.clock.advance(A_MOMENT_MS);
    expect(seen.error).toBeInstanceOf(CompactedError);
    expect((seen.error as CompactedError).compactRevision).toBe(50);
  });
});

describe('a watch more than a node serves on one connection', () => {
  it('ends with that error at once, instead of being opened again for ever', async () => {
    const world = new ClientWorld();
    const { client } = await world.connect();
    world.cluster.node(NODE_1).refuse = ({ op }) => (op === 'watch' ? refusal('TOO_MANY') : null);
    const stream = client.kv.watch({ prefix: 'k' });
    const seen = collect(stream);
    await expect(world.finish(stream.opened)).rejects.toMatchObject({ code: 'TOO_MANY' });
    expect(seen).toMatchObject({ over: true, error: { code: 'TOO_MANY' } });
  });

  it('is not one that was running already: that goes on as soon as the node has a place for it', async () => {
    const { world, stream, store } = await watching();
    const seen = collect(stream);
    store.put('k1', bytes('1'));
    await world.clock.advance(A_MOMENT_MS);
    world.cluster.node(NODE_2).refuse = ({ op }) => (op === 'watch' ? refusal('TOO_MANY') : null);
    world.cluster.kill(NODE_1);
    store.put('k2', bytes('2'));
    await world.clock.advance(A_MOMENT_MS);
    expect(keys(seen.items)).toEqual(['k1']);
    world.cluster.node(NODE_2).refuse = null;
    await world.clock.advance(WATCH_REOPEN_MS);
    expect(keys(seen.items)).toEqual(['k1', 'k2']);
  });
});

describe('a reader who stops reading (FAILURE-MODES 48)', () => {
  it('stops the flow after a bounded number of events, and loses none of them', async () => {
    const { world, stream, store } = await watching();
    const total = WATCH_BUFFER_HIGH * 3;
    const half = total / 2;
    for (let index = 0; index < half; index += 1) store.put(`k${index}`, bytes('v'));
    await world.clock.advance(A_MOMENT_MS);
    expect(world.cluster.arrivals('unwatch')).toHaveLength(1);
    // Nothing more is sent to us, and nothing is kept for us.
    for (let index = half; index < total; index += 1) store.put(`k${index}`, bytes('v'));
    await world.clock.advance(A_MOMENT_MS);
    const seen = collect(stream);
    for (let round = 0; round < 10; round += 1) await world.clock.advance(A_MOMENT_MS);
    expect(keys(seen.items)).toEqual(Array.from({ length: total }, (_, index) => `k${index}`));
  });
});

describe('the end of a watch', () => {
  it('comes quietly with the signal, and the node is told', async () => {
    const world = new ClientWorld();
    const { client } = await world.connect();
    const stop = new AbortController();
    const seen = collect(client.kv.watch({ prefix: 'k' }, { signal: stop.signal }));
    await world.clock.advance(A_MOMENT_MS);
    stop.abort();
    await world.clock.advance(A_MOMENT_MS);
    expect(seen).toMatchObject({ over: true, error: null });
    expect(world.cluster.arrivals('unwatch')).toHaveLength(1);
  });

  it('comes with the end of the loop', async () => {
    const { world, stream, store } = await watching();
    store.put('k1', bytes('1'));
    const first = (async () => {
      for await (const event of stream) return event.key;
      return null;
    })();
    expect(await world.finish(first)).toBe('k1');
    await world.clock.advance(A_MOMENT_MS);
    expect(world.cluster.arrivals('unwatch')).toHaveLength(1);
  });
});

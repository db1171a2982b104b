import { errorBody } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import { ClientWorld, NODE_1, NODE_2, NODE_3, track } from '../test-support/client-world.js';

const LARGE = new Uint8Array(100_000);

/** A client of a cluster that refuses all but renewals and `status`, as during a takeover. */
async function refused(code: 'UNAVAILABLE' | 'OVERLOADED') {
  const world = new ClientWorld({ requestTimeoutMs: 20_000 });
  const { client } = await world.connect();
  await world.finish(client.kv.put('first', ''));
  const state = { isServing: false, copyCount: 0 };
  for (const endpoint of world.endpoints)
    world.cluster.node(endpoint).refuse = (request) => {
      if (request.op === 'put' && request.value.length === LARGE.length) state.copyCount += 1;
      const isLocal = request.op === 'status' || request.op === 'leaseKeepAlive';
      return state.isServing || isLocal ? null : errorBody(code, 'loading');
    };
  return { world, client, state };
}

describe.each(['UNAVAILABLE', 'OVERLOADED'] as const)('a large write that the nodes refuse as %s', (code) => {
  it.each([1_500, 4_321, 15_000])(
    'is sent again once, when they serve after %i ms, and keeps its place',
    async (ms) => {
      const { world, client, state } = await refused(code);
      const writes = [client.kv.put('k', LARGE), client.kv.put('k', 'second')];
      const read = client.kv.get('k');
      await world.clock.advance(ms);
      state.isServing = true;
      writes.push(client.kv.put('k', 'third'));
      const revisions = (await world.finish(Promise.all(writes), 2_000)).map(({ revision }) => revision);
      expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
      expect((await read)?.modRevision).toBe(revisions[1]);
      expect(state.copyCount).toBe(2);
    },
  );

  it('may also be many small ones', async () => {
    const { world, client, state } = await refused(code);
    const before = world.cluster.arrivals('put').length;
    const writes = Array.from({ length: 100 }, (_, at) => client.kv.put(`k${at}`, new Uint8Array(1_000)));
    await world.clock.advance(15_000);
    state.isServing = true;
    await world.finish(Promise.all(writes), 2_000);
    expect(world.cluster.arrivals('put').length - before).toBe(2 * writes.length);
  });

  it('fails at its deadline with their reason, and holds up nothing afterwards', async () => {
    const { world, client, state } = await refused(code);
    const write = track(client.kv.put('k', LARGE));
    await world.clock.advance(20_100);
    expect(write).toMatchObject({ state: 'rejected', value: { message: expect.stringContaining('loading') } });
    expect(state.copyCount).toBe(1);
    state.isServing = true;
    await world.finish(client.kv.put('k', 'small'), 500);
  });
});

describe("a large write of a follower's client", () => {
  async function atFollower(leader: string) {
    const world = new ClientWorld();
    world.cluster.leader = leader;
    const { core, client } = await world.connect();
    return { world, core, write: () => client.kv.put('k', LARGE) };
  }

  it('goes to the leader only', async () => {
    const { world, write } = await atFollower(NODE_3);
    await world.finish(write(), 50);
    const puts = world.cluster.node(NODE_3).frames.flatMap((frame) => frame[2].filter(([, { op }]) => op === 'put'));
    expect([puts.length, world.cluster.arrivals('put').length]).toEqual([1, 1]);
  });

  it('goes to the follower as soon as the search for the leader has failed', async () => {
    const { world, core, write } = await atFollower('http://elsewhere');
    await world.finish(write(), 50);
    expect(core.endpoint).toBe(NODE_1);
  });

  it('does not wait long for a node that is silent', async () => {
    const { world, core, write } = await atFollower(NODE_3);
    world.cluster.node(NODE_2).state = 'silent';
    await world.finish(write(), 550);
    expect(core.endpoint).toBe(NODE_1);
  });
});

it('releases a lock behind a large write that is sent again, although the client is over its rate limit', async () => {
  const world = new ClientWorld();
  const { client } = await world.connect();
  const lock = await world.finish(client.lock('l').acquire());
  const throttled = errorBody('TOO_MANY', 'over the rate', { limit: 'requestRate', max: 1, retryAfterMs: 100 });
  for (const endpoint of world.endpoints)
    world.cluster.node(endpoint).refuse = ({ op }) => (op === 'put' || op === 'leaseInfo' ? throttled : null);
  world.cluster.node(NODE_1).losesAnswers = true;
  track(client.kv.put('k', LARGE));
  await world.clock.advance(1_000);
  world.cluster.kill(NODE_1);
  await world.finish(lock.release(), 200);
});

it('says why a node that it has reached gives it no session', async () => {
  const world = new ClientWorld();
  for (const endpoint of world.endpoints)
    world.cluster.node(endpoint).refuse = ({ op }) =>
      op === 'status' ? null : errorBody('OVERLOADED', 'a takeover is in progress');
  await expect(world.finish(world.makeCore().open(), 6_000)).rejects.toHaveProperty(
    'details.endpoints',
    expect.stringContaining('not served: a takeover is in progress'),
  );
});

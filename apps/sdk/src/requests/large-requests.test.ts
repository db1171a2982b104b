import { errorBody } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import { ClientWorld, track } from '../test-support/client-world.js';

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

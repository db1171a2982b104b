import { errorBody } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import { A_MOMENT_MS, ClientWorld, NODE_1 } from '../test-support/client-world.js';
import { REOPEN_SESSION_MS } from './session-keeper.js';

const LIMIT = errorBody('TOO_MANY', 'the cluster has 100000 leases', { limit: 'leases', max: 100_000 });
const NEXT_TRY_MS = REOPEN_SESSION_MS + A_MOMENT_MS;

describe('a cluster at its lease limit', () => {
  it('fails every call that needs a new lease with that limit, and recovers by itself', async () => {
    const world = new ClientWorld();
    const { client, core } = await world.connect();
    const node = world.cluster.node(NODE_1);
    node.refuse = ({ op }) => (op === 'leaseGrant' ? LIMIT : null);
    await expect(world.connect()).rejects.toMatchObject(LIMIT);
    await expect(world.finish(client.lease({ ttlMs: 1_000 }))).rejects.toMatchObject(LIMIT);

    core.session?.lose('it expired');
    await expect(world.finish(client.kv.put('k', 'v'), NEXT_TRY_MS)).rejects.toMatchObject(LIMIT);
    await expect(world.finish(client.lock('job').acquire(), NEXT_TRY_MS)).rejects.toMatchObject(LIMIT);

    node.refuse = null;
    await expect(world.finish(client.kv.put('k', 'v'), NEXT_TRY_MS)).resolves.toHaveProperty('revision');
  });
});

import { expect, it } from 'vitest';
import { httpCall } from '../compatibility/http-call.js';
import { StockClient } from '../../e2e/socket-api/stock-client.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { RELEASE_0_1, RELEASE_0_2 } from './released-build.js';

const BODIES = [null, '', 'null', '{}', '{"ttlMs":1000}', '[]', '3', '"text"', 'a=b'];

it('accepts every keepalive that a release accepts, and holding under an older leader', async () => {
  await using cluster = await ServerCluster.prepare({ storage: 'memory' });
  cluster.startNode('n1', { entry: RELEASE_0_1.server });
  cluster.startNode('n2', { entry: RELEASE_0_2.server });
  cluster.startNode('n3');
  await cluster.leader();
  const client = await StockClient.connect(cluster.url('n2'));
  const id = await client.lease();
  const path = `/v1/leases/${String(id)}/keepalive`;
  const statuses = (node: string) =>
    Promise.all(BODIES.map(async (body) => (await fetch(cluster.url(node) + path, { method: 'PUT', body })).status));
  expect(await statuses('n1')).toEqual([200, 200, 200, 200, 400, 200, 200, 400, 400]);
  // Only what 0.2 always accepts: on a few starts in a hundred, it ignores a body that it otherwise refuses.
  expect((await statuses('n2')).slice(0, 4)).toEqual([200, 200, 200, 200]);
  expect(await statuses('n3')).toEqual(await statuses('n1'));

  const renewal = { method: 'PUT', path, body: { holding: [1] } };
  const refusal = { code: 'INVALID_ARGUMENT', details: { field: 'holding' } };
  expect(await client.errorOf('lease:keepalive', { id, holding: [1] })).toMatchObject(refusal);
  const transfer = { method: 'POST', path: '/v1/leadership/transfer', body: { to: 'n2' } };
  await waitFor(
    'an older leader',
    async () => (await httpCall(cluster.url('n2'), transfer)).status === 200 || null,
    60_000,
  );
  // n3 may not have heard of the new leader yet.
  await expect.poll(async () => (await httpCall(cluster.url('n3'), renewal)).body).toMatchObject({ lost: [1] });
});

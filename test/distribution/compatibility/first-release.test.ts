// @module-tag postgres
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { run } from '../../support/cli.js';
import { queryOnce } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { Fixtures } from './fixture.js';
import { httpCall } from './http-call.js';

const fixtures = new Fixtures('0.1.0');

it('gives the stores of 0.1.0 what that release lacked: a history id that lasts, and authentication', async () => {
  const settings = { LATCHKEY_CLUSTER_ID: fixtures.json<{ clusterId: string }>('cluster.json').clusterId };
  await using cluster = await ServerCluster.prepare({ storage: 'postgres', settings });
  for (const id of cluster.ids) await queryOnce(cluster.databaseUrl(id), fixtures.text(`${id}.sql`));
  const startAll = async (): Promise<void> => {
    for (const id of cluster.ids) cluster.startNode(id);
    for (const id of cluster.ids) await cluster.ready(id);
  };
  const url = cluster.url('n1');
  const historyId = async (token?: string): Promise<unknown> =>
    (await httpCall(url, { path: '/v1/status' }, token)).body['historyId'];

  await startAll();
  await expect.poll(() => historyId()).toBeTypeOf('string');
  const assigned = await historyId();
  const { code, stdout, stderr } = await run(['auth', 'enable', '--endpoints', url]);
  expect(code, stderr).toBe(0);
  await Promise.all(cluster.ids.map((id) => cluster.stop(id)));
  await startAll();

  await using admin = await connect({ endpoints: [url], token: stdout.trim() });
  expect(await admin.config('payments').getAll()).not.toEqual([]);
  expect(await historyId(stdout.trim())).toBe(assigned);
  expect((await httpCall(url, { path: '/v1/config/payments' })).status).toBe(401);
});

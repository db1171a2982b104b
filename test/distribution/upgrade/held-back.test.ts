// A node of this build beside nodes of the release that `LATCHKEY_MAX_CLUSTER_VERSION` holds below the floor.
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { RELEASE } from './released-build.js';
import { expectEqualHashes, start } from './rolling/steps.js';

const HELD = { entry: RELEASE.server, settings: { LATCHKEY_MAX_CLUSTER_VERSION: '6' } };
const CAUSE =
  'the cluster is at 6: LATCHKEY_MAX_CLUSTER_VERSION holds it back on n1, n2; take a backup, stop all nodes';

it('names the cause and the step, leaves the others serving, and serves after that step', async () => {
  const cluster = await start('embedded', HELD);
  const text = async (id: string, path: string): Promise<string> => (await fetch(`${cluster.url(id)}${path}`)).text();
  const put = async (id: string, value: string): Promise<void> => {
    await using client = await connect({ endpoints: [cluster.url(id)], requestTimeoutMs: 60_000 });
    await client.kv.put('key', value);
  };
  for (const id of cluster.ids) await expect.poll(() => cluster.status(id)).toMatchObject({ clusterVersion: 6 });
  await put('n1', 'before');
  await cluster.stop('n3');
  cluster.startNode('n3');

  await expect.poll(() => text('n3', '/readyz')).toContain(CAUSE);
  await expect.poll(() => cluster.output('n3')).toContain(CAUSE);
  for (const path of ['/v1/kv?prefix=', '/v1/kv?prefix=&consistency=serializable', '/v1/status'])
    expect(await text('n3', path), path).toContain(CAUSE);
  for (const command of ['status', 'doctor']) {
    const { stdout, stderr } = await runCli(cluster.endpoints, [command]);
    expect(stdout + stderr, command).toContain(CAUSE);
  }
  await put('n1', 'beside');
  expect(await cluster.status('n1')).toMatchObject({ clusterVersion: 6 });

  await Promise.all(cluster.ids.map((id) => cluster.stop(id)));
  for (const id of cluster.ids) cluster.startNode(id);
  await cluster.leader();
  await using client = await connect({ endpoints: [cluster.url('n3')], requestTimeoutMs: 60_000 });
  expect((await client.kv.get('key'))?.text()).toBe('beside');
  await expectEqualHashes(cluster);
});

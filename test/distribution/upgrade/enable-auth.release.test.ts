// @module-tag postgres
import { expect, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { run } from '../../support/cli.js';
import type { Ended } from '../../support/launcher/program.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleasedSdk, RELEASE_0_1 } from './released-build.js';

it('enables authentication only when every member is upgraded, and names those that are not', async () => {
  await using cluster = await ServerCluster.prepare({ storage: 'postgres' });
  for (const id of cluster.ids) cluster.startNode(id, { entry: RELEASE_0_1.server });
  await cluster.leader();
  const released = await importReleasedSdk();
  await using oldClient = await released.connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000 });
  await oldClient.config('app').set('limit', 1);
  const enable = (): Promise<Ended> => run(['auth', 'enable', '--endpoints', cluster.url('n1')]);
  const expectRefused = (reason: RegExp): Promise<void> =>
    expect.poll(enable).toMatchObject({ code: 1, stdout: '', stderr: expect.stringMatching(reason) });
  const upgrade = async (id: string): Promise<void> => {
    await cluster.stop(id);
    cluster.startNode(id);
    await cluster.leader();
  };

  await expectRefused(/needs Latchkey 0\.2 on every node/);
  await upgrade('n1');
  await expectRefused(/needs cluster version 5, .*: n2 must be upgraded, n3 must be upgraded\n$/);
  await upgrade('n2');
  await expectRefused(/: n3 must be upgraded\n$/);
  await cluster.stop('n3');
  await cluster.leader();
  await expectRefused(/: n3 is not connected\n$/);
  await oldClient.config('app').set('limit', 2);
  cluster.startNode('n3');
  await cluster.leader();

  const { code, stdout, stderr } = await enable();
  expect(code, stderr).toBe(0);
  await using admin = await connect({ endpoints: cluster.endpoints, token: stdout.trim() });
  expect(await admin.config('app').get('limit')).toMatchObject({ value: 2 });
  await expect(oldClient.config('app').get('limit')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
}, 300_000);

import { expect, it } from 'vitest';
import { runCli, start } from '../../support/cli.js';
import { runDoctor } from '../../support/doctor.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';

it('promotes a node that starts late, and doctor counts only the promoted', async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings: STEADY_LEADER });
  const endpoints = [cluster.url('n1')];
  const latchkey = (...args: string[]) => runCli(endpoints, args);
  const report = async () => (await latchkey('doctor')).stdout;
  const found = async () => (await runDoctor(endpoints)).found.filter((each) => each.includes('replication'));
  expect(await report()).toContain('tolerates 0 failures: 1 of 1 voter ');
  expect(await found()).toEqual([]);

  for (const id of ['n2', 'n3', 'n4']) await cluster.addNode(id);
  for (const id of ['n2', 'n3']) {
    cluster.startNode(id);
    await latchkey('member', 'add', id, cluster.peerUrl(id));
  }
  await expect.poll(report).toMatch(/promote n2[^]*promote n3[^]*tolerates 0 failures.*promoted: n2, n3/);
  expect((await latchkey('doctor')).code).toBe(1);
  expect((await latchkey('member', 'promote', 'n2')).code).toBe(0);

  await latchkey('member', 'add', 'n4', cluster.peerUrl('n4'));
  const promotion = start(['member', 'promote', 'n4'], { LATCHKEY_ENDPOINTS: cluster.url('n1') });
  await expect.poll(() => promotion.stderr).toContain('n4 has never connected');
  cluster.startNode('n4');
  expect((await promotion.ended).code).toBe(0);
  await expect.poll(report).toContain('tolerates 1 failure: 3 of 3 voters');
  await expect.poll(found).toEqual([]);

  await cluster.kill('n4');
  await expect.poll(report).toContain('tolerates 0 failures: 2 of 3 voters');
});

// @module-tag postgres
import { expect, it } from 'vitest';
import { callCli } from '../../support/in-process-cli.js';
import { createDatabase } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const STANDBY = { LATCHKEY_STANDBY: 'true' };

it('creates a cluster with standbys, but no second one after it has grown and lost its store', async () => {
  await using cluster = await ServerCluster.prepare({ size: 1, storage: 'postgres' });
  const latchkey = (...words: string[]) => callCli([cluster.url('n1')], words);
  const outcome = (id: string): Promise<number | string> =>
    waitFor(`${id} to end or serve`, async () => {
      if (!cluster.runningIds.includes(id)) return cluster.ended(id);
      return (await fetch(`${cluster.url(id)}/readyz`)).ok ? 'serves' : null;
    });
  cluster.startNode('n1', { settings: STANDBY });
  expect(await outcome('n1')).toBe('serves');
  expect(await latchkey('kv', 'put', 'held', 'by a client')).toMatchObject({ code: 0 });
  await cluster.stop('n1');
  cluster.startNode('n1');
  expect(await outcome('n1')).toBe('serves');
  for (const id of ['n2', 'n3']) {
    await cluster.addNode(id, ['n1']);
    cluster.startNode(id);
    expect(await latchkey('member', 'add', id, cluster.peerUrl(id))).toMatchObject({ code: 0 });
    expect(await outcome(id)).toBe('serves');
    expect(await latchkey('member', 'promote', id)).toMatchObject({ code: 0 });
  }
  await cluster.settled();
  await cluster.kill('n1');

  const wiped = { LATCHKEY_DATABASE_URL: await createDatabase() };
  for (const attempt of ['first', 'second']) {
    cluster.forgetOutput();
    cluster.startNode('n1', { settings: { ...wiped, ...STANDBY } });
    expect(await outcome('n1'), attempt).toBe(4);
    expect(cluster.output('n1')).toMatch(/this one also has n[23]; start the node without it/);
  }
  cluster.startNode('n1', { settings: wiped });
  expect(await outcome('n1')).toBe('serves');
  expect((await latchkey('kv', 'get', 'held')).stdout).toContain('by a client');
});

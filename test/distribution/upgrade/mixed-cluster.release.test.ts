import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { runCli } from '../../support/cli.js';
import { runDoctor } from '../../support/doctor.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { httpCall } from '../compatibility/http-call.js';
import { RELEASE } from './released-build.js';
import { lead } from './rolling/steps.js';

/** Only 1.0.0 accepts `null`, a list or a number, as the changelog says. */
const BODIES = [null, '', '{}', '{"ttlMs":1000}', '"text"', 'a=b'];

let cluster: ServerCluster;
beforeAll(async () => {
  cluster = await ServerCluster.prepare({ storage: 'memory' });
  for (const id of cluster.ids) cluster.startNode(id, id === 'n1' ? { entry: RELEASE.server } : {});
  await cluster.leader();
});
afterAll(() => cluster[Symbol.asyncDispose]());

it('doctor warns of the different versions, and of nothing else', async () => {
  await expect.poll(() => runDoctor(cluster.endpoints)).toEqual({ code: 1, found: ['warning versions n1 n2 n3'] });
});

it('a login at a released node says what it needs', async () => {
  const endpoints = [cluster.url('n1')];
  await expect(connect({ endpoints, idToken: () => 'a.b.c' })).rejects.toThrow('needs Latchkey 2.0');
  const jwtFile = join(scratchDirectory(), 'jwt');
  writeFileSync(jwtFile, 'a.b.c');
  expect((await runCli(endpoints, ['login', '--id-token-file', jwtFile])).stderr).toContain('needs Latchkey 2.0');
});

it.each(['n1', 'n2'])('both builds accept the same keepalives while %s leads', async (leader) => {
  await lead(cluster, leader);
  const grant = { method: 'POST', path: '/v1/leases', body: { ttlMs: 120_000 } };
  const path = `/v1/leases/${String((await httpCall(cluster.url(leader), grant)).body['id'])}/keepalive`;
  for (const url of cluster.endpoints) {
    const statuses = () =>
      Promise.all(BODIES.map(async (body) => (await fetch(url + path, { method: 'PUT', body })).status));
    // A follower may not have heard of the new leader yet.
    await expect.poll(statuses).toEqual([200, 200, 200, 400, 400, 400]);
    expect((await httpCall(url, { method: 'PUT', path, body: { holding: [1] } })).body).toMatchObject({ lost: [1] });
  }
});

it.each(['n1', 'n2'])('a new follower checks and stores settings while %s leads', async (leader) => {
  await lead(cluster, leader);
  await using client = await connect({ endpoints: [cluster.url('n3')] });
  const config = client.config(`under-${leader}`);
  await config.set('max', 1);
  await config.live('', { validate: z.object({ max: z.int().max(10) }) });
  const put = async (value: number): Promise<number> => {
    const path = `/v1/config/${config.namespace}/max`;
    return (await httpCall(cluster.url('n3'), { method: 'PUT', path, body: { value } })).status;
  };
  await expect.poll(async () => (await config.status()).instances).toHaveLength(1);
  expect([await put(2), await put(11), (await config.get('max'))?.value]).toEqual([200, 422, 2]);
});

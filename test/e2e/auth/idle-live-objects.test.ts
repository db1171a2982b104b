import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '@latchkey/sdk';
import { PROOF_LASTS_MS } from '../../../apps/sdk/src/config/live/freshness.js';
import { PROOF_INTERVAL_MS } from '../../../apps/sdk/src/watch/cluster-contact.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { bearer } from '../../support/secured-cluster.js';
import { ServerCluster } from '../../support/server-cluster.js';

/** Half of what the limit allows while the test lasts. */
const CALLS = 12;

it('does not count the confirmations of idle live objects against the request rate', async () => {
  const settings = { LATCHKEY_IDENTITY_MAX_REQUEST_RATE: '4' };
  const cluster = await ServerCluster.prepare({ size: 1, storage: 'memory', settings });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  cluster.startNode('n1');
  await cluster.leader();
  const url = cluster.url('n1');
  const issued = await callNode(url, 'POST', '/v1/auth/tokens', { identity: 'shop', roles: ['admin'] });
  const token = String(issued.body['token']);
  const startReplica = async (): Promise<{ readonly staleMs: number }> => {
    const client = await connect({ endpoints: cluster.endpoints, token });
    onTestFinished(() => client.close());
    return client.config('shop').live('', { report: false });
  };
  // The limit applies only with authentication, and would slow down the start.
  const objects = await Promise.all(Array.from({ length: 16 }, startReplica));
  await callNode(url, 'POST', '/v1/auth/enable');
  const statusesOfRound = async (): Promise<number[]> => {
    const statuses = new Set<number>();
    for (let call = 0; call < CALLS; call++) {
      await sleep((PROOF_LASTS_MS + PROOF_INTERVAL_MS / 3) / CALLS);
      statuses.add((await callNode(url, 'GET', '/v1/leases', undefined, bearer(token))).status);
    }
    return [...statuses];
  };
  // After a stall of this process, each object reads once, and that counts. Confirmations fall into every round.
  await expect.poll(statusesOfRound, { timeout: 120_000 }).toEqual([200]);
  await expect.poll(() => Math.max(...objects.map(({ staleMs }) => staleMs))).toBe(0);
});

import { setTimeout } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { slowLinkTo } from '../../support/slow-link.js';

const ELECTION_TIMEOUT_MS = 600;
const VALUE = 'x'.repeat(300_000);

it.for(['the SDK', 'HTTP'])('a leader waits longer for its peers during a slow upload over %s', async (front) => {
  await using cluster = await ServerCluster.start({ storage: 'memory' });
  const leader = await cluster.leader();
  const link = await slowLinkTo(cluster.clientPort(leader), { bytesPerMs: 50 });
  await using client = await connect({ endpoints: [link.url], requestTimeoutMs: 60_000 });
  const signalFollowers = (signal: NodeJS.Signals) => {
    for (const id of cluster.ids)
      if (id !== leader) process.kill(cluster.pid(id) ?? expect.fail(`${id} does not run`), signal);
  };
  cluster.forgetOutput();
  const upload =
    front === 'HTTP' ? callNode(link.url, 'PUT', '/v1/kv/large', { value: VALUE }) : client.kv.put('large', VALUE);
  await setTimeout(2 * ELECTION_TIMEOUT_MS);

  // To the leader, this looks like a link that drops their responses.
  signalFollowers('SIGSTOP');
  const stoppedAtMs = performance.now();
  await expect
    .poll(() => cluster.output(leader))
    .toContain('stepping down: no majority has responded')
    .finally(() => signalFollowers('SIGCONT'));
  expect(performance.now() - stoppedAtMs).toBeGreaterThan(4 * ELECTION_TIMEOUT_MS);
  await upload;
});

// @module-tag posix
import { setTimeout } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { slowLinkTo } from '../../support/slow-link.js';

const ELECTION_TIMEOUT_MS = 1_000;
const VALUE = 'x'.repeat(300_000);
const STEP_DOWN = 'stepping down: no majority has responded';

it.for(['the SDK', 'HTTP'])(
  'a leader waits longer for its peers during a slow upload over %s, and lets its other clients go',
  async (front) => {
    const settings = { LATCHKEY_ELECTION_TIMEOUT_MS: String(ELECTION_TIMEOUT_MS) };
    await using cluster = await ServerCluster.start({ storage: 'memory', settings });
    const leader = await cluster.leader();
    await using other = await connect({ endpoints: cluster.endpoints, requestTimeoutMs: 4_000 });
    // A lock call moves a client to the leader.
    await (await other.lock('other').acquire()).release();
    await expect.poll(async () => (await other.status()).endpoint).toBe(cluster.url(leader));
    const link = await slowLinkTo(cluster.clientPort(leader), { bytesPerMs: 50 });
    await using client = await connect({ endpoints: [link.url], requestTimeoutMs: 60_000 });
    const signalFollowers = (signal: NodeJS.Signals) => {
      for (const id of cluster.ids)
        if (id !== leader) process.kill(cluster.pid(id) ?? expect.fail(`${id} does not run`), signal);
    };
    cluster.forgetOutput();
    const upload =
      front === 'HTTP' ? callNode(link.url, 'PUT', '/v1/kv/large', { value: VALUE }) : client.kv.put('large', VALUE);
    await expect.poll(() => link.up.sentBytes).toBeGreaterThan(VALUE.length / 2);
    await setTimeout(ELECTION_TIMEOUT_MS);

    // To the leader, this looks like a link that drops their responses.
    signalFollowers('SIGSTOP');
    const stoppedAtMs = performance.now();
    const logsAtDisconnects: string[] = [];
    other.on('disconnected', () => logsAtDisconnects.push(cluster.output(leader)));
    other.kv.get('small').catch(() => undefined);
    await expect
      .poll(() => cluster.output(leader))
      .toContain(STEP_DOWN)
      .finally(() => signalFollowers('SIGCONT'));
    expect(performance.now() - stoppedAtMs).toBeGreaterThan(4 * ELECTION_TIMEOUT_MS);
    expect(logsAtDisconnects[0]).toEqual(expect.not.stringContaining(STEP_DOWN));
    expect(logsAtDisconnects).not.toEqual([]);
    await upload;
  },
);

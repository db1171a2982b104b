import { describe, expect, it, onTestFinished } from 'vitest';
import { connect } from '@latchkey/sdk';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { WriteLoad } from '../../support/write-load.js';
import { httpsCall } from './https-call.js';

const OLD_SECRET = 'the old secret of the tests';
const NEW_SECRET = 'the new secret of the tests';

const secure = (url: string): string => url.replace('http:', 'https:');

describe('a running cluster', () => {
  it('moves to TLS and to a new peer secret node by node, and no call fails', async () => {
    const authority = await TestAuthority.create();
    onTestFinished(() => authority.remove());
    const tls = { ca: authority.ca };
    await using cluster = await ServerCluster.start({
      storage: 'embedded',
      settings: { LATCHKEY_PEER_SECRET: OLD_SECRET },
    });

    async function restartEach(mode: string, previousSecret: string, load: WriteLoad): Promise<void> {
      for (const id of cluster.ids) {
        const files = await authority.node(id);
        await cluster.stop(id);
        const secrets = { LATCHKEY_PEER_SECRET: NEW_SECRET, LATCHKEY_PREVIOUS_PEER_SECRET: previousSecret };
        const ports = { ...tlsVariables('CLIENT', files, mode), ...tlsVariables('PEER', files, mode) };
        cluster.startNode(id, { settings: { ...secrets, ...ports } });
        // A quorum would hide one broken link.
        const hasRejoined = async () => {
          const url = secure(cluster.url(id));
          const { members } = JSON.parse((await httpsCall(`${url}/v1/status`, tls)).body);
          const isConnected = members.every(({ connected }: { connected: boolean }) => connected);
          return (isConnected && (await httpsCall(`${url}/readyz`, tls)).status === 200) || null;
        };
        await waitFor(() => `${id} to rejoin\n${cluster.output(id)}`, hasRejoined, 60_000);
        const { count } = load;
        await waitFor('more writes', () => load.count > count + 20 || null);
      }
    }

    const plainLoad = await WriteLoad.start(cluster.endpoints, { pauseMs: 5 });
    onTestFinished(() => plainLoad.stop());
    await restartEach('optional', OLD_SECRET, plainLoad);
    await plainLoad.stop();
    expect(plainLoad.failures).toEqual([]);

    const endpoints = cluster.endpoints.map(secure);
    const client = await connect({ endpoints, tls, sessionTtlMs: 30_000 });
    try {
      const expectStored = async ({ acknowledged }: WriteLoad): Promise<void> => {
        const keys = [...acknowledged.keys()];
        const found = await Promise.all(keys.map((key) => client.kv.get(key)));
        expect(keys.filter((_, at) => found[at] === null)).toEqual([]);
      };
      await expectStored(plainLoad);
      await client.kv.delete({ prefix: 'load/' });
      const lock = await client.lock('held').acquire();
      const tlsLoad = await WriteLoad.start(endpoints, { pauseMs: 5, tls });
      onTestFinished(() => tlsLoad.stop());
      await restartEach('required', '', tlsLoad);
      await tlsLoad.stop();
      expect(tlsLoad.failures).toEqual([]);
      await expectStored(tlsLoad);
      lock.assertHeld();
    } finally {
      await client.close();
    }
    for (const url of cluster.ids.flatMap((id) => [cluster.url(id), cluster.peerUrl(id)]))
      expect(await (await fetch(url)).text()).toContain('requires TLS');
  });
});

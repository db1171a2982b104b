// @module-tag postgres
import { connect } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { TestIssuer, writeTrustFile } from '../../support/issuer.js';
import { SecuredCluster } from '../../support/secured-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';

const PODS = 1_000;
/** They renew every 20 seconds, 60 times as often as with the default. */
const TTL = '1m';
/** The pods share one process, and the cores with the nodes. With default sessions, stored tokens lose locks here too. */
const SHARING_A_PROCESS = { sessionTtlMs: 60_000, requestTimeoutMs: 60_000 };

it(`signs ${PODS} pods in at once and renews them, without an election or a lost lock`, async () => {
  using issuer = await TestIssuer.start();
  const settings = { ...STEADY_LEADER, LATCHKEY_TRUST_FILE: writeTrustFile([issuer.rule({ ttl: TTL })]) };
  await using cluster = await SecuredCluster.start({ storage: 'postgres', settings });
  await cluster.admin('PUT', '/v1/auth/roles/shop', { grants: [{ permission: 'lock', resource: 'lock', name: '*' }] });
  const endpoints = cluster.nodes.ids.map((id) => cluster.nodes.url(id));
  const term = async (): Promise<number> => (await cluster.admin<{ term: number }>('GET', '/v1/status')).term;
  const termBefore = await term();
  const jwts = await Promise.all(Array.from({ length: PODS }, (_, pod) => issuer.sign({ jti: String(pod) })));
  await using running = await connect({ endpoints, idToken: () => issuer.sign() });
  const heldBefore = await running.lock('running').acquire();

  const startMs = performance.now();
  const clients = await Promise.all(
    jwts.map((jwt) => connect({ endpoints, idToken: () => jwt, ...SHARING_A_PROCESS })),
  );
  const connectedMs = performance.now() - startMs;
  onTestFinished(async () => void (await Promise.all(clients.map((client) => client.close()))));
  const locks = await Promise.all(clients.map((client, pod) => client.lock(`pod/${pod}`).acquire()));
  const renewedCount = async (): Promise<number> => {
    const { tokens } = await cluster.admin<{ tokens: { createdAtMs: number; expiresAtMs: number }[] }>(
      'GET',
      '/v1/auth/tokens',
    );
    return tokens.filter(({ createdAtMs, expiresAtMs }) => expiresAtMs - createdAtMs > 60_000).length;
  };
  await expect.poll(renewedCount, { interval: 2_000 }).toBe(PODS + 1);

  process.stdout.write(`${PODS} pods had signed in and connected after ${Math.round(connectedMs)} ms\n`);
  expect([heldBefore, ...locks].flatMap(({ signal }) => (signal.aborted ? [String(signal.reason)] : []))).toEqual([]);
  expect(await term()).toBe(termBefore);
}, 300_000);

// @module-tag postgres
// Nodes and clients have their default options.
import { connect, type Latchkey } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { logIn, TestIssuer, writeTrustFile } from '../../support/issuer.js';
import { SecuredCluster } from '../../support/secured-cluster.js';

const PODS = 1_000;
/** Clients renew every 20 seconds, 60 times as often as with the default. */
const TTL_MS = 60_000;
/** The clients share one thread, which needs most of the time-out of `connect` to start a thousand. */
const STARTING_CLIENTS = 25;

async function timed<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
  const startMs = performance.now();
  const result = await work();
  process.stdout.write(`${what} after ${Math.round(performance.now() - startMs)} ms\n`);
  return result;
}

/** A cluster, and signed-in clients that each hold a lock. */
async function startFleet(clientCount: number) {
  const issuer = await TestIssuer.start();
  onTestFinished(() => issuer[Symbol.dispose]());
  const settings = { LATCHKEY_TRUST_FILE: writeTrustFile([issuer.rule({ ttl: `${TTL_MS}ms` })]) };
  const cluster = await SecuredCluster.start({ storage: 'postgres', settings });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await cluster.admin('PUT', '/v1/auth/roles/shop', { grants: [{ permission: 'lock', resource: 'lock', name: '*' }] });
  const endpoints = cluster.nodes.ids.map((id) => cluster.nodes.url(id));
  const jwts = await Promise.all(Array.from({ length: PODS }, (_, pod) => issuer.sign({ jti: String(pod) })));
  const term = async (): Promise<number> => (await cluster.admin<{ term: number }>('GET', '/v1/status')).term;
  const termBefore = await term();

  const clients: Latchkey[] = [];
  const signals: AbortSignal[] = [];
  onTestFinished(async () => void (await Promise.all(clients.map((client) => client.close()))));
  const unstarted = jwts.slice(0, clientCount).entries();
  const startClients = async (): Promise<void> => {
    for (const [pod, jwt] of unstarted) {
      const client = await connect({ endpoints, idToken: () => jwt });
      clients.push(client);
      signals.push((await client.lock(`pod/${pod}`).acquire()).signal);
    }
  };
  await timed(`${clientCount} clients had signed in and held a lock`, () =>
    Promise.all(Array.from({ length: STARTING_CLIENTS }, startClients)),
  );

  const extendedCount = async (): Promise<number> => {
    type Tokens = { tokens: { createdAtMs: number; expiresAtMs: number }[] };
    const { tokens } = await cluster.admin<Tokens>('GET', '/v1/auth/tokens');
    return tokens.filter(({ createdAtMs, expiresAtMs }) => expiresAtMs - createdAtMs > TTL_MS).length;
  };
  const expectUndisturbed = async (tokenCount: number): Promise<void> => {
    await expect.poll(extendedCount, { interval: 2_000 }).toBe(tokenCount);
    const losses = signals.flatMap((signal) => (signal.aborted ? [String(signal.reason)] : []));
    expect({ losses: [...new Set(losses)], term: await term() }).toEqual({ losses: [], term: termBefore });
  };
  return { endpoints, jwts, expectUndisturbed };
}

it(`signs ${PODS} pods in at once and renews them at once, without an election or a lost lock`, async () => {
  const holderCount = 100;
  const { endpoints, jwts, expectUndisturbed } = await startFleet(holderCount);
  const logInAll = async (tokens: readonly unknown[]): Promise<unknown[]> => {
    const logins = jwts.map((jwt, pod) => logIn(endpoints[pod % endpoints.length] ?? '', jwt, tokens[pod]));
    const responses = await Promise.all(logins);
    expect(responses.filter(({ status }) => status !== 200)).toEqual([]);
    return responses.map(({ body }) => body['token']);
  };
  const tokens = await timed(`${PODS} logins were done`, () => logInAll([]));
  expect(await timed(`${PODS} extensions were done`, () => logInAll(tokens))).toEqual(tokens);
  await expectUndisturbed(holderCount + PODS);
}, 300_000);

it(`keeps the locks of ${PODS} clients while they sign in and renew, without an election`, async () => {
  await (await startFleet(PODS)).expectUndisturbed(PODS);
}, 300_000);

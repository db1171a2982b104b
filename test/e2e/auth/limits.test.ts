import { once } from 'node:events';
import { Agent, request, type IncomingMessage } from 'node:http';
import { connect as connectTcp, type Socket } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { connect, type ConnectOptions, type Latchkey } from '@latchkey/sdk';
import { CORES } from '../../../apps/sdk/src/client-internals.js';
import { SERVICE_PROBE } from '../../../apps/sdk/src/requests/operation-traits.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { holdTimeouts } from '../../support/held-timeouts.js';
import { LONG_MS, PATIENT, StockClient } from '../socket-api/stock-client.js';
import { bearer, SecuredCluster } from '../../support/secured-cluster.js';

const MAX = { connections: 6, leases: 5, watches: 2, requestRate: 50, unauthenticated: 8 };
const UNAUTHENTICATED_TIMEOUT_MS = 10_000;
const BURST = 20 * MAX.requestRate;
const GRANT = { ttlMs: LONG_MS };
const WITHIN_RATE = { ...PATIENT, interval: 100 };

let cluster: SecuredCluster;
beforeAll(async () => {
  cluster = await SecuredCluster.start({
    size: 1,
    settings: {
      LATCHKEY_IDENTITY_MAX_CONNECTIONS: String(MAX.connections),
      LATCHKEY_IDENTITY_MAX_LEASES: String(MAX.leases),
      LATCHKEY_IDENTITY_MAX_WATCHES: String(MAX.watches),
      LATCHKEY_IDENTITY_MAX_REQUEST_RATE: String(MAX.requestRate),
      LATCHKEY_MAX_UNAUTHENTICATED_CONNECTIONS: String(MAX.unauthenticated),
    },
  });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const times = <Result>(count: number, make: (position: number) => Promise<Result>): Promise<Result[]> =>
  Promise.all(Array.from({ length: count }, (_, position) => make(position)));
const refusal = (limit: keyof typeof MAX) => ({ code: 'TOO_MANY', details: { limit, max: MAX[limit] } });
const httpRefusal = (limit: keyof typeof MAX) => ({ status: 429, retryAfter: '1', body: refusal(limit) });
const tokenOf = async (identity: string): Promise<string> => (await cluster.issue(identity)).token;

/** Makes its calls over one connection; `fetch` would open as many as it likes. */
function httpClient(token: string) {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  return async (method: string, path: string, body?: object, as = token) => {
    const call = request(cluster.url + path, { method, agent, headers: bearer(as) });
    const [response] = (await once(call.end(JSON.stringify(body)), 'response')) as [IncomingMessage];
    const answer = (await json(response)) as Record<string, unknown>;
    return { status: response.statusCode, retryAfter: response.headers['retry-after'], body: answer };
  };
}

const socketClient = (token: string, url = cluster.url): Promise<StockClient> =>
  StockClient.connect(url, { auth: { token }, transports: ['websocket'], forceNew: true, reconnection: false });

async function sdkClient(token: string, options: Partial<ConnectOptions> = {}): Promise<Latchkey> {
  const client = await connect({ endpoints: [cluster.url], token, requestTimeoutMs: LONG_MS, ...options });
  onTestFinished(() => client.close());
  return client;
}

describe('an identity at its limit', () => {
  it('of leases gets no more with any token or front, until one ends', async () => {
    const [token, second] = [await tokenOf('leases'), await tokenOf('leases')];
    const [http, socket, sdk] = [httpClient(second), await socketClient(token), await sdkClient(token)];
    // The SDK's session is one, and concurrent grants must not overshoot.
    const grants = await Promise.allSettled(Array.from({ length: 2 * MAX.leases }, () => sdk.lease(GRANT)));
    const leases = grants.flatMap((grant) => (grant.status === 'fulfilled' ? [grant.value] : []));
    expect(leases).toHaveLength(MAX.leases - 1);
    expect(grants.at(-1)).toMatchObject({ reason: refusal('leases') });
    expect(await http('POST', '/v1/leases', GRANT)).toMatchObject(httpRefusal('leases'));
    expect(await socket.errorOf('lease:grant', GRANT)).toMatchObject(refusal('leases'));
    await expect(sdkClient(token)).rejects.toMatchObject(refusal('leases'));
    await cluster.admin('POST', '/v1/leases', GRANT);
    await leases[0]?.revoke();
    expect(await http('POST', '/v1/leases', GRANT)).toMatchObject({ status: 200 });
  });

  it('of watches gets no more on any front, until one ends', async () => {
    const token = await tokenOf('watches');
    const [http, socket, sdk] = [httpClient(token), await socketClient(token), await sdkClient(token)];
    const stream = await cluster.stream('/v1/watch', token);
    await socket.call('config:watch', { namespace: 'app' });
    for (const path of ['/v1/watch', '/v1/config/app/watch', '/v1/layers/watch?namespaces=app'])
      expect(await http('GET', path)).toMatchObject(httpRefusal('watches'));
    expect(await socket.errorOf('config:watch', { namespace: 'other' })).toMatchObject(refusal('watches'));
    await expect(sdk.config('app').watch('').next()).rejects.toMatchObject(refusal('watches'));
    expect((await cluster.stream('/v1/watch', cluster.adminToken)).response.status).toBe(200);
    stream.close();
    await expect.poll(() => socket.errorOf('config:watch', { namespace: 'other' }), PATIENT).toBeUndefined();
  });

  it("of watches gets those of its client's cron jobs, which still obey controls", async () => {
    const sdk = await sdkClient(await tokenOf('jobs'));
    const jobs = await times(MAX.watches, (index) => sdk.cron(`job-${index}`, '0 0 29 2 *', () => undefined));
    const runAll = () => Promise.all(jobs.map(async ({ name }) => (await sdk.job(name).run()).outcome));
    await runAll();
    await times(MAX.watches, () => sdk.kv.watch({ prefix: 'app/' }).opened);
    expect(await runAll()).toEqual(['succeeded', 'succeeded']);
  });

  it('of watches loses none to the cron jobs of another client, whose watches have the same limit', async () => {
    const token = await tokenOf('neighbour');
    const [worker, other] = [await sdkClient(token), await sdkClient(token)];
    const jobs = await times(MAX.watches, (index) => worker.cron(`own-${index}`, '0 0 29 2 *', () => undefined));
    for (const { name } of jobs) await worker.job(name).run();
    await times(MAX.watches, () => other.kv.watch({ prefix: 'app/' }).opened);
    for (const prefix of ['app/', 'latchkey-jobs/'])
      await expect(other.kv.watch({ prefix }).opened).rejects.toMatchObject(refusal('watches'));
  });

  it('of watches still waits for a lock', async () => {
    const token = await tokenOf('waiter');
    await times(MAX.watches, () => cluster.stream('/v1/watch', token));
    const held = await (await sdkClient(cluster.adminToken)).lock('waiter').acquire();
    const sdk = await sdkClient(token);
    const waiting = sdk.lock('waiter').acquire();
    await expect.poll(() => cluster.admin('GET', '/v1/locks/waiter'), WITHIN_RATE).toMatchObject({ queue: [{}] });
    await held.release();
    await (await waiting).release();
  });

  it('of connections may only renew and release on a further one, until one closes', async () => {
    const token = await tokenOf('connections');
    const [first, ...others] = await times(MAX.connections, () => socketClient(token));
    const lease = await first?.lease();
    await first?.call('lock:acquire', { name: 'connections', lease });
    const [http, socket] = [httpClient(token), await socketClient(token)];
    expect(await http('GET', '/v1/status')).toMatchObject(httpRefusal('connections'));
    expect(await socket.errorOf('lease:get', { id: lease })).toMatchObject(refusal('connections'));
    await expect(sdkClient(token)).rejects.toMatchObject(refusal('connections'));
    await socket.call('lease:keepalive', { id: lease });
    expect(await http('PUT', `/v1/leases/${String(lease)}/keepalive`)).toMatchObject({ status: 200 });
    expect(await http('POST', '/v1/locks/connections/release', { lease })).toMatchObject({ status: 200 });
    await cluster.admin('GET', '/v1/status');
    others[0]?.socket.close();
    await expect.poll(() => socket.errorOf('lease:get', { id: lease }), PATIENT).toBeUndefined();
  });
});

describe('an identity over its request rate', () => {
  it('gets 429 over HTTP, except for renewals and releases', async () => {
    const token = await tokenOf('http-rate');
    const [http, socket] = [httpClient(token), await socketClient(token)];
    const lease = String(await socket.lease());
    await http('POST', '/v1/locks/http-rate/acquire', { lease });
    await http('POST', '/v1/elections/http-rate/campaign', { lease });
    // A sequential client may be slower than the limit, so another connection keeps using up the rate.
    const flood = async (): Promise<void> => {
      while (socket.socket.connected) await times(MAX.requestRate, () => socket.errorOf('lease:get', { id: lease }));
    };
    flood().catch(() => undefined);
    await expect.poll(() => http('GET', '/v1/status'), PATIENT).toMatchObject(httpRefusal('requestRate'));
    for (const [method, path, body] of [
      ['GET', '/v1/auth'],
      ['GET', '/healthz'],
      ['PUT', `/v1/leases/${lease}/keepalive`],
      ['POST', '/v1/locks/http-rate/release', { lease }],
      ['POST', '/v1/elections/http-rate/resign', { lease }],
      ['DELETE', `/v1/leases/${lease}`],
    ] as const)
      expect(await http(method, path, body), path).toMatchObject({ status: 200 });
    // As through a proxy, which sends the requests of several identities over one connection.
    expect(await http('GET', '/v1/status', undefined, cluster.adminToken)).toMatchObject({ status: 200 });
  });

  it('is refused over Socket.IO, except for renewals and releases', async () => {
    const socket = await socketClient(await tokenOf('socket-rate'));
    const [name, lease] = ['socket-rate', await socket.lease()];
    await socket.call('lock:acquire', { name, lease });
    await socket.call('election:campaign', { name, lease });
    for (const [event, payload] of [
      ['lease:keepalive', { id: lease }],
      ['lock:release', { name, lease }],
      ['election:resign', { name, lease }],
      ['lease:revoke', { id: lease }],
    ] as const) {
      const flood = times(4 * MAX.requestRate, () => socket.errorOf('lock:get', { name }));
      await socket.call(event, payload);
      expect((await flood).findLast((error) => error !== undefined)).toMatchObject(refusal('requestRate'));
    }
  });

  it("is not charged for the SDK's probe, unless that has a lease to read", async () => {
    const token = await tokenOf('probe');
    const sdk = await sdkClient(token, { requestTimeoutMs: 2_000 });
    const codes = async (id: string): Promise<unknown[]> => {
      const read = (): Promise<unknown> => CORES.get(sdk)?.requests.call({ op: 'leaseInfo', id }) ?? Promise.resolve();
      return [
        ...new Set(
          await times(BURST, () =>
            read().then(
              () => 'read',
              ({ code }) => code,
            ),
          ),
        ),
      ];
    };
    expect(await codes(SERVICE_PROBE.id)).not.toContain('TOO_MANY');
    await cluster.admin('POST', '/v1/leases', { ...GRANT, id: SERVICE_PROBE.id });
    onTestFinished(() => cluster.admin('DELETE', `/v1/leases/${SERVICE_PROBE.id}`));
    expect(await codes(SERVICE_PROBE.id)).toContain('TOO_MANY');
  });

  it('is slowed down by the SDK, which applies each write once and in order', async () => {
    const sdk = await sdkClient(await tokenOf('sdk-rate'));
    const count = 3 * MAX.requestRate;
    const writes = [];
    for (let position = 0; position < count; position += 1) {
      // Later calls come while earlier ones wait, and find room in the rate.
      if (position > 2 * MAX.requestRate) await sleep(10);
      writes.push(sdk.kv.put('sdk-rate', String(position)));
    }
    const revisions = (await Promise.all(writes)).map(({ revision }) => revision);
    expect(revisions).toEqual(revisions.toSorted((one, other) => one - other));
    expect(await sdk.kv.get('sdk-rate')).toMatchObject({ version: count });
  });

  it('gets TOO_MANY from the SDK when the request timeout passes first', async () => {
    const sdk = await sdkClient(await tokenOf('sdk-timeout'), { requestTimeoutMs: 2_000 });
    const errors = await times(BURST, () => sdk.kv.get('key').catch((error: unknown) => error));
    expect(errors.at(-1)).toMatchObject(refusal('requestRate'));
  });

  it('releases through the SDK ahead of its throttled writes', async () => {
    const sdk = await sdkClient(await tokenOf('sdk-release'));
    const [lock, lease] = [await sdk.lock('sdk-release').acquire(), await sdk.lease(GRANT)];
    const leadership = await sdk.election('sdk-release').campaign(null);
    // At this rate they take longer than the test may.
    for (let count = 0; count < 10 * BURST; count += 1) sdk.kv.put('backlog', 'x').catch(() => undefined);
    await Promise.all([lock.release(), leadership.resign(), lease.revoke()]);
    expect(await cluster.admin('GET', '/v1/locks/sdk-release')).toMatchObject({ holders: [] });
  });
});

it('caps unauthenticated connections and times them out, and serves valid tokens meanwhile', async () => {
  const token = 't'.repeat(32);
  const node = await startMemoryNode({
    LATCHKEY_BOOTSTRAP_TOKEN: token,
    LATCHKEY_MAX_UNAUTHENTICATED_CONNECTIONS: String(MAX.unauthenticated),
  });
  onTestFinished(() => node.stop());
  const { url } = node;
  const status = async (headers = {}) =>
    (await callNode(url, 'GET', '/v1/status', undefined, { ...headers, connection: 'close' })).status;
  await expect.poll(() => status()).toBe(401);
  using timeouts = holdTimeouts(UNAUTHENTICATED_TIMEOUT_MS);
  const member = await socketClient(token, url);
  const idle: Socket[] = [];
  for (let count = 0; count < 2 * MAX.unauthenticated; count += 1) {
    const socket = connectTcp(Number(new URL(url).port), '127.0.0.1').on('error', () => undefined);
    await once(socket.resume(), 'connect');
    idle.push(socket);
  }
  const open = (): boolean[] => idle.map(({ closed }) => !closed);
  await expect.poll(open, PATIENT).toEqual(idle.map((_, position) => position >= MAX.unauthenticated));
  expect(await status(bearer(token))).toBe(200);
  timeouts.fire();
  await expect.poll(open, PATIENT).not.toContain(true);
  // The time-out for headers would close them too, but with a response.
  expect(idle.filter(({ bytesRead }) => bytesRead > 0)).toHaveLength(0);
  await member.lease();
});

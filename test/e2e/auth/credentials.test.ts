import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Grant, IssuedToken } from '@latchkey/contracts';
import { connect, PermissionDeniedError, UnauthenticatedError, type Latchkey } from '@latchkey/sdk';
import { SHORT_TTL_MS, STEADY_LEADER } from '../../support/stalls.js';
import { LONG_MS, PATIENT, StockClient } from '../socket-api/stock-client.js';
import { SecuredCluster } from '../../support/secured-cluster.js';

/** Only the built SDK has a worker file that Node can load. */
const BUILT_SDK = new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url).href;
const APP: readonly Grant[] = [
  { permission: 'read', resource: 'config', name: 'app' },
  { permission: 'lock', resource: 'lock', name: 'jobs' },
];

let cluster: SecuredCluster;
beforeAll(async () => {
  cluster = await SecuredCluster.start({ settings: STEADY_LEADER });
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Its timeout is longer than a test's, so a call that is retried fails the test. */
async function clientWith(token?: string, endpoints = cluster.nodes.endpoints): Promise<Latchkey> {
  const client = await connect({ endpoints, token, requestTimeoutMs: LONG_MS, sessionTtlMs: LONG_MS });
  onTestFinished(() => client.close());
  return client;
}

describe('the SDK does not retry', () => {
  it('a missing or unknown token', async () => {
    await expect(clientWith()).rejects.toBeInstanceOf(UnauthenticatedError);
    await expect(clientWith('lk_unknown')).rejects.toBeInstanceOf(UnauthenticatedError);
  });

  it('a call that its roles do not allow, and stays usable', async () => {
    const client = await clientWith((await cluster.issue('narrow', APP)).token, [cluster.url]);
    for (const call of [
      () => client.kv.get('key'),
      () => client.kv.put('key', 'value'),
      () => client.config('app').set('a', 1),
      () => client.config('other').live(''),
      () => client.config('other').watch('').next(),
      () => client.lock('other').acquire(),
      () => client.election('other').campaign(null),
    ])
      await expect(call()).rejects.toBeInstanceOf(PermissionDeniedError);
    await client.lock('jobs/narrow').run(() => undefined);
  });

  it('a call after a revocation, until it gets a valid token', async () => {
    const first = await cluster.issue('revoked', APP);
    const client = await clientWith(first.token, [cluster.url]);
    await cluster.revoke(first);
    await expect(client.config('app').getAll()).rejects.toBeInstanceOf(UnauthenticatedError);
    await expect(client.lock('jobs/revoked').acquire()).rejects.toBeInstanceOf(UnauthenticatedError);
    await client.setToken((await cluster.issue('revoked', APP)).token);
    await client.lock('jobs/revoked').run(() => undefined);
  });
});

describe('setToken', () => {
  it('keeps a lock and a watch, and the heartbeat worker renews with the new token', async () => {
    const built = (await import(/* @vite-ignore */ BUILT_SDK)) as { connect: typeof connect };
    const old = await cluster.issue('rotating', APP);
    const { endpoints } = cluster.nodes;
    await using client = await built.connect({ endpoints, token: old.token, sessionTtlMs: SHORT_TTL_MS });
    const lock = await client.lock('jobs/rotating').acquire();
    const changes = client.config('app').watch('rotating');
    await changes.opened;
    expect((await client.status()).heartbeat).toBe('worker');

    await client.setToken((await cluster.admin<IssuedToken>('POST', `/v1/auth/tokens/${old.id}/rotate`)).token);
    await cluster.revoke(old);
    // Only the worker can renew during this stall.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1.5 * SHORT_TTL_MS);

    lock.assertHeld();
    expect(await cluster.admin('GET', '/v1/locks/jobs%2Frotating')).toMatchObject({
      holders: [{ fencingToken: lock.fencingToken }],
    });
    await cluster.admin('PUT', '/v1/config/app/rotating', { value: 1 });
    expect((await changes.next()).value).toMatchObject({ key: 'rotating', value: 1 });
    await lock.release();
  });

  it("refuses an unknown token and another identity's, and keeps the old one", async () => {
    const client = await clientWith((await cluster.issue('careful', APP)).token);
    const lock = await client.lock('jobs/careful').acquire();
    await expect(client.setToken('lk_unknown')).rejects.toBeInstanceOf(UnauthenticatedError);
    const { token } = await cluster.issue('stranger', APP);
    await expect(client.setToken(token)).rejects.toBeInstanceOf(PermissionDeniedError);
    await lock.release();
  });
});

// Nothing is written afterwards, and the error is not that of a closed connection: only the loss of access can end them like this.
describe('watches end on every node and front', () => {
  it.each([
    ['a revocation', 'UNAUTHENTICATED', (token: IssuedToken) => cluster.revoke(token)],
    ['a narrowed role', 'PERMISSION_DENIED', () => cluster.admin('PUT', '/v1/auth/roles/watcher', { grants: [] })],
  ])('after %s', async (_cause, code, withdraw) => {
    const issued = await cluster.issue('watcher', APP);
    const { token } = issued;
    const watchers = await Promise.all(
      cluster.nodes.ids.map(async (id) => {
        const url = cluster.nodes.url(id);
        const socket = await StockClient.connect(url, { auth: { token }, forceNew: true, reconnection: false });
        await socket.call('config:watch', { namespace: 'app' });
        const changes = (await clientWith(token, [url])).config('app').watch('');
        await changes.opened;
        const paths = ['/v1/config/app/watch', '/v1/layers/watch?namespaces=app', '/v1/watch?prefix=config/app/'];
        const streams = await Promise.all(paths.map((path) => cluster.stream(path, token, id)));
        return { socket, streams, sdkEnd: changes.next().catch((error: unknown) => error) };
      }),
    );
    await withdraw(issued);
    for (const { socket, streams, sdkEnd } of watchers) {
      expect(await sdkEnd).toMatchObject({ code });
      await socket.expectEvents('watch:ended', [{ error: { code } }]);
      for (const { events } of streams) await expect.poll(() => events.at(-1)?.data, PATIENT).toMatchObject({ code });
    }
  });
});

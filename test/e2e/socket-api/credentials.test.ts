import { once } from 'node:events';
import { connect } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { IssuedToken } from '@latchkey/contracts';
import { fetchWithCredentials } from '../../../apps/cli/src/client/fetch-with-credentials.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { LONG_MS, PATIENT, StockClient } from './stock-client.js';

const TRANSPORTS = [['polling', 'websocket'], ['polling'], ['websocket']];
const RATE = 50;
const MAX_CONNECTIONS = 12;
const namespace = 'app';

let node: MemoryNode;
let authority: TestAuthority;
let adminToken = '';
beforeAll(async () => {
  authority = await TestAuthority.create();
  node = await startMemoryNode({
    ...tlsVariables('CLIENT', await authority.node()),
    LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}`,
    LATCHKEY_IDENTITY_MAX_CONNECTIONS: String(MAX_CONNECTIONS),
    LATCHKEY_IDENTITY_MAX_REQUEST_RATE: String(RATE),
    LATCHKEY_IDENTITY_MAX_WATCHES: '2',
  });
  adminToken = (await admin<IssuedToken>('POST', '/v1/auth/enable')).token;
  const grants = [{ permission: 'read', resource: 'config', name: namespace }];
  await admin('POST', '/v1/auth/roles', { name: 'reader', grants });
  await admin('PUT', '/v1/auth/certificates', { subject: 'CN=worker', roles: ['reader'] });
  await admin('PUT', '/v1/config/app/password', { value: 'plain', secret: true });
});
afterAll(async () => {
  await node.stop();
  authority.remove();
});

async function admin<Result>(method: string, path: string, body?: object): Promise<Result> {
  const options = {
    method,
    signal: AbortSignal.timeout(PATIENT.timeout),
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  };
  const response = await fetchWithCredentials(
    node.url + path,
    { token: adminToken, tls: { ca: authority.ca } },
    options,
  );
  expect(response.status, path).toBe(200);
  return JSON.parse(await response.text());
}

const issue = (identity: string, role = 'admin'): Promise<IssuedToken> =>
  admin('POST', '/v1/auth/tokens', { identity, roles: [role] });

const open = (options: Parameters<typeof StockClient.connect>[1]): Promise<StockClient> =>
  StockClient.connect(node.url, { ca: authority.ca, reconnection: false, ...options });

describe('with TLS and authentication', () => {
  it('a handshake needs valid credentials, and a token does not admit another origin', async () => {
    const auth = { token: adminToken };
    for (const options of [
      {},
      { auth: { token: 'wrong' } },
      { auth, extraHeaders: { origin: 'https://other.example' } },
    ])
      await expect(open(options)).rejects.toMatchObject({ data: { code: 'UNAUTHENTICATED' } });
    const ownPage = { origin: 'https://proxy.example', 'x-forwarded-host': 'proxy.example' };
    expect((await open({ auth, extraHeaders: ownPage })).socket.connected).toBe(true);
  });

  it('tokens and certificates give their permissions on every transport, for longer than an anonymous connection lasts', async () => {
    const { cert, key } = await authority.client('worker');
    const auth = { token: (await issue('by-auth', 'reader')).token };
    const extraHeaders = { authorization: `Bearer ${(await issue('by-header', 'reader')).token}` };
    const clients = await Promise.all(
      [{ auth }, { extraHeaders }, { cert, key }].flatMap((credentials) =>
        TRANSPORTS.map((transports) => open({ ...credentials, transports })),
      ),
    );
    await clients[0]?.expectTransport('websocket');
    const anonymous = connect({ host: '127.0.0.1', port: Number(new URL(node.url).port), ca: authority.ca });
    await once(anonymous.resume(), 'close');
    const setting = { namespace, key: 'password' };
    for (const client of clients) {
      expect(client.socket.connected).toBe(true);
      await expect(client.call('config:get', setting)).rejects.toThrow('SECRET_UNAVAILABLE');
      await expect(client.call('config:get', { ...setting, reveal: true })).rejects.toThrow('PERMISSION_DENIED');
      await expect(client.call('config:delete', setting)).rejects.toThrow('PERMISSION_DENIED');
      await expect(client.call('config:watch', { namespace: 'other', snapshot: true })).rejects.toThrow(
        'PERMISSION_DENIED',
      );
    }
  });

  it('a watch that may not reveal ends before it sends a secret', async () => {
    const client = await open({ auth: { token: (await issue('curious', 'reader')).token } });
    await client.call('config:watch', { namespace, snapshot: true, reveal: true });
    await client.expectEvents('watch:ended', [{ error: { code: 'PERMISSION_DENIED' } }]);
    expect(client.events('config:reset')).toEqual([]);
  });

  it('revoking a token ends its watches and waits', async () => {
    const { id, token } = await issue('revoked');
    const [client, name] = [await open({ auth: { token } }), 'job'];
    await client.call('config:watch', { namespace });
    await client.call('lock:acquire', { name, lease: await client.lease() });
    const waiting = client.errorOf('lock:acquire', { name, lease: await client.lease(), waitMs: LONG_MS });
    await expect.poll(() => client.call('lock:get', { name }), PATIENT).toMatchObject({ queue: [{}] });
    await admin('DELETE', `/v1/auth/tokens/${id}`);
    await client.expectEvents('watch:ended', [{ error: { code: 'UNAUTHENTICATED' } }]);
    expect(await waiting).toMatchObject({ code: 'UNAUTHENTICATED' });
  });

  it('the limits per identity apply, except to renewals', async () => {
    const options = { auth: { token: (await issue('greedy')).token }, transports: ['websocket'] };
    const client = await open(options);
    const id = await client.lease();
    for (const watchId of ['a', 'b']) await client.call('config:watch', { namespace, watchId });
    await expect(client.call('config:watch', { namespace })).rejects.toThrow('MAX_WATCHES');
    for (let count = 1; count < MAX_CONNECTIONS; count += 1) await (await open(options)).call('lease:get', { id });
    await expect((await open(options)).call('lease:get', { id })).rejects.toThrow('MAX_CONNECTIONS');
    const burst = (event: string): Promise<unknown[]> =>
      Promise.all(
        Array.from({ length: 10 * RATE }, async () => (await client.errorOf(event, { id }))?.details['limit']),
      );
    expect(await burst('lease:get')).toContain('requestRate');
    expect(await burst('lease:keepalive')).not.toContain('requestRate');
  });
});

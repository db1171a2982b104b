import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type * as Sdk from '@latchkey/sdk';
import { EXPIRED, TestAuthority } from '../../support/certificates.js';
import { run } from '../../support/cli.js';
import { SHORT_TIMEOUT_MS, SHORT_TTL_MS, STEADY_LEADER } from '../../support/stalls.js';
import { InitializedCluster } from './initialized-cluster.js';

/** The built SDK: only there can Node load the worker's file. */
const BUILT_SDK = new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url).href;
const sdk = (await import(/* @vite-ignore */ BUILT_SDK)) as typeof Sdk;

const cluster = await InitializedCluster.create();
const stranger = await TestAuthority.create();
const [n1 = '', , mutual = ''] = cluster.endpoints;
const ca = cluster.read('ca.crt');
const token = cluster.read('admin-token');
const billing = () => ({ ca, cert: cluster.read('client-billing.crt'), key: cluster.read('client-billing.key') });
const admin = {
  LATCHKEY_ENDPOINTS: n1,
  LATCHKEY_CA: cluster.path('ca.crt'),
  LATCHKEY_TOKEN_FILE: cluster.path('admin-token'),
};
const asBilling = {
  LATCHKEY_CERT: cluster.path('client-billing.crt'),
  LATCHKEY_KEY: cluster.path('client-billing.key'),
};

async function succeed(command: string, variables = {}): Promise<string> {
  const { code, stdout, stderr } = await run(command.split(' '), { ...admin, ...variables });
  expect({ code, stderr }).toMatchObject({ code: 0 });
  return stdout;
}

async function connect(options: Partial<Sdk.ConnectOptions>): Promise<Sdk.Latchkey> {
  const client = await sdk.connect({ endpoints: [n1], token, tls: { ca }, requestTimeoutMs: 60_000, ...options });
  onTestFinished(() => client.close());
  return client;
}

beforeAll(async () => {
  await succeed(`cert client billing --dir ${cluster.files.directory}`);
  await cluster.start({
    n1: STEADY_LEADER,
    n2: STEADY_LEADER,
    n3: { ...STEADY_LEADER, LATCHKEY_CLIENT_TLS_MODE: 'mutual' },
  });
});

afterAll(async () => {
  await cluster.remove();
  stranger.remove();
});

describe('a cluster from latchkey init', () => {
  it('serves the CLI and the SDK, and has a key for secrets', async () => {
    const status = await succeed('status', { ...asBilling, LATCHKEY_ENDPOINTS: cluster.endpoints.join() });
    expect(status.match(/https:.* 2\/2 /g)).toHaveLength(3);
    await (await connect({})).config('shop').set('password', 'correct horse', { secret: true });
    expect(await succeed('config get shop/password --reveal')).toBe('correct horse\n');
  });

  it('keeps locks through a blocked event loop, with a token, a certificate or both', async () => {
    await succeed('auth cert map CN=billing --role admin');
    const holders = await Promise.all(
      [{}, { endpoints: [mutual], tls: billing() }, { endpoints: [mutual], tls: billing(), token: undefined }].map(
        (options) => connect({ ...options, sessionTtlMs: SHORT_TTL_MS }),
      ),
    );
    for (const holder of holders) expect((await holder.status()).heartbeat).toBe('worker');
    const locks = await Promise.all(holders.map((holder, at) => holder.lock(`stalled/${at}`).acquire()));

    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * SHORT_TTL_MS);

    const other = await connect({});
    for (const [at, lock] of locks.entries()) {
      lock.assertHeld();
      expect(await other.lock(`stalled/${at}`).tryAcquire()).toBeNull();
    }
  });

  it('presents a renewed certificate on both ports without a restart', async () => {
    const client = await connect({});
    const lock = await client.lock('renewal').acquire();
    const { members } = JSON.parse(await succeed('member list --json'));
    await succeed(`cert node n1 --renew --dir ${cluster.files.directory}`);
    cluster.deploy('n1');
    const { serialNumber } = new X509Certificate(cluster.read('node-n1.crt'));
    for (const url of [n1, members[0].peerUrl]) await expect.poll(() => serialAt(url)).toBe(serialNumber);
    await client.kv.put('after', 'renewal');
    lock.assertHeld();
    expect(cluster.log('n1').match(/"started"/g)).toHaveLength(1);
  });

  it('adds a member under an https:// address, as init writes them', async () => {
    const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    await succeed(`member add n4 https://127.0.0.1:${(server.address() as AddressInfo).port}`);
    expect(await succeed('member list')).toMatch(/n4 +learner +https:/);
    await succeed('member remove n4');
  });

  it('says in status why one node is not trusted', async () => {
    const { cert, key } = await stranger.node('n2');
    const server = createTlsServer({ cert, key }).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const { stderr } = await run(['status', `--endpoints=${n1},${(server.address() as AddressInfo).port}`], admin);
    expect(stderr).toContain('signed by an unknown authority');
  });

  it.each([
    ["another node's certificate", 'node-n2', 'belongs to node n2, not n1'],
    ['a client certificate', 'client-billing', 'is not a peer certificate'],
  ])('does not start a node with %s', async (_name, file, problem) => {
    const { code, stderr } = await run(['node', '--config', cluster.clusterFile('n1'), '--node-id', 'n1'], {
      LATCHKEY_PEER_TLS_CERT_FILE: cluster.path(`${file}.crt`),
      LATCHKEY_PEER_TLS_KEY_FILE: cluster.path(`${file}.key`),
    });
    expect([code, stderr]).toEqual([2, expect.stringMatching(new RegExp(`^latchkey: .*${problem}.*\n$`))]);
  });
});

describe('bad credentials', async () => {
  const [foreign, expired] = [await stranger.client('billing'), await stranger.client('billing', EXPIRED)];
  type Given = { endpoint?: string; token?: string; ca?: string; cert?: string; key?: string };

  it.each<[string, Given, string, RegExp]>([
    ['no token', { token: '' }, 'UNAUTHENTICATED', /token/],
    ['an unknown token', { token: 'x'.repeat(43) }, 'UNAUTHENTICATED', /token/],
    ['a token with a line break', { token: 'two\nlines' }, 'INVALID_ARGUMENT', /only the token/],
    ['no CA', { ca: '' }, 'UNAVAILABLE', /unknown authority/],
    ['another CA', { ca: stranger.ca }, 'UNAVAILABLE', /unknown authority/],
    ['a truncated CA', { ca: ca.slice(0, 200) }, 'INVALID_ARGUMENT', /damaged or truncated/],
    ['http://', { endpoint: n1.replace('https', 'http'), ca: '' }, 'INVALID_ARGUMENT', /requires TLS; use https/],
    ['no client certificate', { endpoint: mutual }, 'UNAUTHENTICATED', /requires a client certificate/],
    ['a certificate of another CA', { cert: foreign.cert, key: foreign.key }, 'UNAUTHENTICATED', /not issued by a CA/],
    ['an expired certificate', { cert: expired.cert, key: expired.key }, 'INVALID_ARGUMENT', /expired on/],
    ['the wrong key', { cert: foreign.cert, key: expired.key }, 'INVALID_ARGUMENT', /does not match/],
    ['a certificate without a key', { cert: foreign.cert }, 'INVALID_ARGUMENT', /requires (tls\.|--)key/],
  ])('are explained by the SDK and the CLI: %s', async (_name, changes, code, message) => {
    const { endpoint, token: given, ...pem } = { endpoint: n1, token, ca, ...changes };
    const tls = Object.entries(pem).filter(([, text]) => text !== '');
    const expected = { code, message: expect.stringMatching(message) };
    // An untrusted node is retried until the timeout, since it may be one of several. A refusal ends the call at once.
    const requestTimeoutMs = code === 'UNAVAILABLE' ? SHORT_TIMEOUT_MS : 600_000;
    const options = { token: given || undefined, tls: tls.length > 0 ? Object.fromEntries(tls) : undefined };
    await expect(connect({ ...options, endpoints: [endpoint], requestTimeoutMs })).rejects.toMatchObject(
      code === 'UNAVAILABLE' ? { code, details: { endpoints: expected.message } } : expected,
    );

    const flags = tls.map(([part, text]) => `--${part}=${stranger.write(text)}`);
    const variables = { LATCHKEY_ENDPOINTS: endpoint, LATCHKEY_TOKEN: given };
    const { stderr } = await run(['status', '--json', ...flags], variables);
    expect(JSON.parse(stderr).error).toMatchObject({ message: expected.message });
    expect(stderr).not.toContain(token.trim());
  });
});

async function serialAt(url: string): Promise<string> {
  const socket = connectTls({ host: '127.0.0.1', port: Number(new URL(url).port), ca });
  await once(socket, 'secureConnect');
  const { serialNumber } = socket.getPeerCertificate();
  socket.destroy();
  return serialNumber;
}

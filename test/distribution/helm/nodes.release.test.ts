// @module-tag helm
// @module-tag linux
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { TestAuthority } from '../../support/certificates.js';
import { CLI_ENTRY } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { createDatabase } from '../../support/postgres.js';
import { renderInstall, renderUpgrade } from './api-server.js';
import { environmentOf, find, type Manifest, NAMESPACE, secret, secretValue } from './chart.js';
import { LoopbackPods } from './loopback-pods.js';

async function chartPorts() {
  const [client] = await freePorts(2);
  return { client, peer: client + 1 };
}

async function takeLock(pods: LoopbackPods, options: object) {
  const endpoints = environmentOf(pods.manifests)['LATCHKEY_ENDPOINTS']?.split(',');
  return JSON.parse(
    await pods.exec(0, 'test/distribution/helm/lock-client.mjs', JSON.stringify({ endpoints, ...options })),
  );
}

describe('the default release, on Postgres', { tags: ['postgres'] }, () => {
  const databases: Manifest[] = [];
  let ports: { client: number; peer: number };
  let release: Manifest[];
  let pods: LoopbackPods;
  let credentials: { token: string; tls: { ca: string } };
  const cli = (...args: string[]) => pods.exec(0, CLI_ENTRY, ...args);
  const roles = async () => JSON.parse(await cli('member', 'list', '--json')).members.map(({ role }: Manifest) => role);

  async function upgrade(values: object) {
    const hook = find(release, 'Secret', 'latchkey-secrets');
    release = [hook, ...(await renderUpgrade(release, { ports, ...values }))];
    pods.manifests = [...release, ...databases];
  }

  beforeAll(async () => {
    for (const ordinal of [0, 1, 2, 3]) databases.push(secret(`db-${ordinal}`, { url: await createDatabase() }));
    ports = await chartPorts();
    release = await renderInstall({ ports });
    pods = new LoopbackPods([...release, ...databases]);
    credentials = {
      token: secretValue(release, 'latchkey-secrets', 'bootstrap-token'),
      tls: { ca: secretValue(release, 'latchkey-0-tls', 'ca.crt') },
    };
  });
  afterAll(() => pods[Symbol.asyncDispose]());

  it('keeps a pod alive but not ready until all initial members run', async () => {
    pods.start(0);
    await pods.waitFor('startupProbe', 0);
    expect([await pods.probe(0, 'livenessProbe'), await pods.probe(0, 'readinessProbe')]).toEqual([true, false]);
    pods.start(1);
    pods.start(2);
    await pods.waitFor('readinessProbe', 0, 1, 2);
  });

  it('gives a lock to a client with the token and the CA, and to no other', async () => {
    expect((await takeLock(pods, credentials)).fencingToken).toBeGreaterThan(0);
    await expect(takeLock(pods, { tls: credentials.tls })).rejects.toThrow('UNAUTHENTICATED');
    await expect(takeLock(pods, { token: credentials.token, requestTimeoutMs: 2_000 })).rejects.toThrow(/certificate/);
  });

  it('renews the certificates of running nodes in an upgrade', async () => {
    await upgrade({});
    for (const ordinal of [0, 1, 2]) pods.mountVolumes(ordinal);
    const served = async () => {
      const socket = connect({ host: '127.0.37.1', port: ports.client, servername: 'localhost', ...credentials.tls });
      await once(socket, 'secureConnect');
      const { serialNumber } = socket.getPeerCertificate();
      socket.destroy();
      return serialNumber;
    };
    const renewed = new X509Certificate(secretValue(release, 'latchkey-0-tls', 'tls.crt'));
    await expect.poll(served).toBe(renewed.serialNumber);
  });

  it('grows by a pod that joins, and keeps its data through the rolling restart', async () => {
    const { fencingToken } = await takeLock(pods, credentials);
    await upgrade({ replicas: 4 });
    pods.start(3);
    await pods.waitFor('startupProbe', 3);
    expect(await pods.probe(3, 'readinessProbe')).toBe(false);
    const [, peerUrl = ''] = environmentOf(release)['LATCHKEY_JOINING_PEERS']?.split('=') ?? [];
    await cli('member', 'add', 'latchkey-3', peerUrl);
    await pods.waitFor('readinessProbe', 3);
    await cli('member', 'promote', 'latchkey-3');
    for (const ordinal of [2, 1, 0]) {
      expect(await pods.stop(ordinal)).toBe(0);
      pods.start(ordinal);
      await pods.waitFor('readinessProbe', ordinal);
    }
    expect(await roles()).toEqual(['voter', 'voter', 'voter', 'voter']);
    const endpoints = [`https://latchkey.${NAMESPACE}.svc:${ports.client}`];
    expect((await takeLock(pods, { ...credentials, endpoints })).before).toBe(`set under ${fencingToken}`);
  });

  it('shrinks again, and resyncs a pod that is given an empty database', async () => {
    const { fencingToken } = await takeLock(pods, credentials);
    await cli('member', 'remove', 'latchkey-3');
    await pods.stop(3);
    databases[0] = secret('db-0', { url: await createDatabase() });
    await upgrade({ replicas: 3 });
    await pods.stop(0);
    pods.start(0);
    await pods.waitFor('readinessProbe', 0);
    await expect.poll(roles).toEqual(['voter', 'voter', 'voter']);
    expect((await takeLock(pods, credentials)).before).toBe(`set under ${fencingToken}`);
  });
});

it('runs on the embedded store with existing Secrets, and keeps its data in the volume', async () => {
  const authority = await TestAuthority.create();
  onTestFinished(() => authority.remove());
  const hosts = [`latchkey-0.latchkey-headless.${NAMESPACE}.svc.cluster.local`];
  const { cert, key, ca } = await authority.node('latchkey-0', { hosts });
  const token = 'the-bootstrap-token-of-the-helm-test';
  const release = await renderInstall({
    replicas: 1,
    ports: await chartPorts(),
    storage: { type: 'embedded' },
    existingSecret: 'mine',
    tls: { existingSecrets: ['my-tls'] },
  });
  const pods = new LoopbackPods([
    ...release,
    secret('mine', {
      'peer-secret': 'p'.repeat(32),
      'bootstrap-token': token,
      'encryption-keys': `a:${'A'.repeat(43)}`,
    }),
    secret('my-tls', { 'tls.crt': cert, 'tls.key': key, 'ca.crt': ca }),
  ]);
  onTestFinished(() => pods[Symbol.asyncDispose]());
  pods.start(0);
  await pods.waitFor('readinessProbe', 0);
  const { fencingToken } = await takeLock(pods, { token, tls: { ca } });
  await pods.stop(0, 'SIGKILL');
  pods.start(0);
  await pods.waitFor('readinessProbe', 0);
  expect((await takeLock(pods, { token, tls: { ca } })).before).toBe(`set under ${fencingToken}`);
});

// @module-tag helm
import { X509Certificate } from 'node:crypto';
import { beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { Environment } from '../../../apps/server/src/settings/environment.js';
import { readSource } from '../../repo/rules/source-files.js';
import { renderInstall, renderUpgrade } from './api-server.js';
import { CHART, environmentOf, find, helm, type Manifest, podOf, render, secretValue } from './chart.js';

const PLAIN = { tls: { enabled: false }, auth: { enabled: false } };

let defaults: Manifest[];
beforeAll(async () => {
  defaults = await renderInstall();
});

it.each([{}, { ...PLAIN, storage: { type: 'embedded' } }])('passes helm lint with %j', async (values) => {
  expect(await helm(['lint', '--strict', CHART], values)).toContain('0 chart(s) failed');
});

it('refuses a number in a trust rule, and passes digits in quotes on', async () => {
  const rule = { name: 'ci', issuer: 'https://127.0.0.1:3000', audience: 'a', roles: ['shop'] };
  const install = (claims: object) => render({ ...PLAIN, auth: { ...PLAIN.auth, trust: [{ ...rule, claims }] } });
  for (const claims of [{ id: 5349 }, { pod: { id: ['a"', 1.1] } }])
    await expect(install(claims)).rejects.toThrow(/auth\.trust\[0\] \(ci\) has a number.*put it in quotes/);
  expect(JSON.stringify(await install({ id: '012345', text: '"1\\', ok: true }))).toContain('012345');
});

it('generates no keys under helm template, and opens the port only if told to', async () => {
  const release = await render(PLAIN);
  expect(release.map(({ metadata }) => metadata.name)).not.toContain('latchkey-secrets');
  expect([environmentOf(release)['LATCHKEY_AUTH'], environmentOf(defaults)['LATCHKEY_AUTH']]).toEqual([
    'off',
    undefined,
  ]);
});

it('generates no CA under helm template, and is the same each time with certificates of its own', async () => {
  await expect(render()).rejects.toThrow(/new CA.*set tls\.existingSecrets/);
  const values = { tls: { existingSecrets: ['a', 'b', 'c'] } };
  expect(await render(values)).toEqual(await render(values));
});

it('deploys the version of the package', () => {
  const { version } = JSON.parse(readSource('package.json'));
  expect(parse(readSource('deploy/helm/latchkey/Chart.yaml'))).toMatchObject({ version, appVersion: version });
  expect(podOf(defaults).containers[0].image).toBe(`latchkey:${version}`);
});

describe('the defaults', () => {
  it('start all pods together, and take away one at a time', () => {
    const { podManagementPolicy, template } = find(defaults, 'StatefulSet').spec;
    const selector = { matchLabels: template.metadata.labels };
    expect(podManagementPolicy).toBe('Parallel');
    expect(find(defaults, 'PodDisruptionBudget').spec).toEqual({
      maxUnavailable: 1,
      unhealthyPodEvictionPolicy: 'AlwaysAllow',
      selector,
    });
    expect(template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution).toEqual([
      { topologyKey: 'kubernetes.io/hostname', labelSelector: expect.objectContaining(selector) },
    ]);
    for (const name of ['latchkey', 'latchkey-headless'])
      expect(find(defaults, 'Service', name).spec.selector).toEqual(selector.matchLabels);
  });

  it('give a pod no privileges, and not the key of the CA', () => {
    expect(podOf(defaults)).toMatchObject({
      automountServiceAccountToken: false,
      securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
      containers: [{ securityContext: { readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } } }],
    });
    expect(JSON.stringify(podOf(defaults))).not.toContain(find(defaults, 'Secret', 'latchkey-ca').metadata.name);
  });
});

describe('values', () => {
  it.each([
    [{}, '1024Mi', '1024Mi', 768],
    [{ quotaMiB: 2048 }, '8192Mi', '8192Mi', 6144],
    [{ resources: { limits: { memory: '1.5Gi' } } }, '1536Mi', '1.5Gi', 1152],
    [{ resources: { requests: { memory: '2Gi' } } }, '2Gi', '2048Mi', 1536],
  ])('%j size the memory and the heap', async (values, request, limit, heapMiB) => {
    const release = await render({ ...PLAIN, ...values });
    const { requests, limits } = podOf(release).containers[0].resources;
    expect([requests.memory, limits.memory]).toEqual([request, limit]);
    expect(environmentOf(release)['NODE_OPTIONS']).toBe(`--max-old-space-size=${heapMiB}`);
  });

  it('name only settings that a node has, and keep large numbers whole', async () => {
    const { properties } = JSON.parse(readSource('deploy/helm/latchkey/values.schema.json')).properties.settings;
    const settings = Object.fromEntries(
      Object.entries<Manifest>(properties).map(([name, { type }]) => [
        name,
        type === 'string' ? 'a: b' : 8_640_000_000,
      ]),
    );
    const environment = environmentOf(await render({ tls: PLAIN.tls, settings }));
    const added = Object.keys(environment).filter((name) => !(name in environmentOf(defaults)));
    expect(added).toHaveLength(Object.keys(settings).length);
    expect(Object.keys(new Environment())).toEqual(expect.arrayContaining(added));
    expect(environment).toMatchObject({ LATCHKEY_HISTORY_MAX_AGE_MS: '8640000000', LATCHKEY_LOG_LEVEL: 'a: b' });
  });

  it('turn off TLS and authentication, with warnings', async () => {
    const release = await render(PLAIN);
    // The hook's source is the same for all values, and calls the Kubernetes API.
    const hook = JSON.stringify(readSource('deploy/helm/latchkey/files/pre-stop.mjs'));
    expect(JSON.stringify(podOf(release)).replace(hook, '')).not.toMatch(/tls|https|bootstrap/i);
    const notes = await helm(['install', 'latchkey', CHART, '--dry-run=client'], PLAIN);
    expect(notes.match(/^WARNING: \S+/gm)).toEqual(['WARNING: auth.enabled', 'WARNING: tls.enabled']);
  });

  it('add names to the certificates', async () => {
    const release = await renderInstall({
      replicas: 1,
      tls: { extraDnsNames: ['a.example'], extraIpAddresses: ['192.0.2.1'] },
    });
    const certificate = new X509Certificate(secretValue(release, 'latchkey-0-tls', 'tls.crt'));
    expect([certificate.checkHost('a.example'), certificate.checkIP('192.0.2.1')]).toEqual(['a.example', '192.0.2.1']);
  });

  it.each([
    [{ image: {} }, 'image.repository is required'],
    [{ storage: {} }, 'names 0 Secrets for 3 nodes'],
    [{ storage: { postgres: { existingSecrets: ['a', 'b', 'a'] } } }, /existingSecrets.*are equal/],
    [{ storage: { type: 'memory' } }, /storage\/type.*must be one of/],
    [{ tls: { existingSecrets: ['a'] } }, 'each node needs its own certificate'],
    [{ tls: { enabled: 'false' } }, /tls\/enabled.*boolean/],
    [{ replicas: 8 }, /replicas.*maximum/],
    [{ replicaCount: 5 }, /replicaCount.*not allowed/],
    [{ initialMembers: 4 }, 'initialMembers (4) must not exceed replicas (3)'],
    [{ settings: { loglevel: 'debug' } }, /loglevel.*not allowed/],
    [{ quotaMiB: 512, resources: { limits: { memory: '1Gi' } } }, 'must be at least 2048Mi'],
    [{ ports: { peer: 7301 } }, 'ports.client and ports.peer must differ'],
    [{ fullnameOverride: 'a'.repeat(53) }, 'at most 52'],
  ])('%j are refused', async (values, message) => {
    await expect(render({ ...PLAIN, ...values })).rejects.toThrow(message);
  });
});

describe('an upgrade', () => {
  const without = (name: string): Manifest[] => defaults.filter(({ metadata }) => metadata.name !== name);

  it('keeps the secrets and the CA, and restarts no pod', async () => {
    const upgraded = await renderUpgrade(defaults);
    // Helm creates a hook that is rendered, and otherwise leaves it alone.
    expect(find(defaults, 'Secret', 'latchkey-secrets').metadata.annotations).toHaveProperty(['helm.sh/hook']);
    expect(upgraded.map(({ metadata }) => metadata.name)).not.toContain('latchkey-secrets');
    expect(find(upgraded, 'Secret', 'latchkey-ca')).toEqual(find(defaults, 'Secret', 'latchkey-ca'));
    expect(podOf(upgraded)).toEqual(podOf(defaults));
    expect(find(await renderInstall(PLAIN), 'Secret', 'latchkey-secrets')).not.toEqual(
      find(defaults, 'Secret', 'latchkey-secrets'),
    );
  });

  it('makes a pod join that was removed and is added again', async () => {
    const shrunk = await renderUpgrade(defaults, { ...PLAIN, replicas: 2 });
    const grown = await renderUpgrade([...shrunk, find(defaults, 'Secret', 'latchkey-secrets')], {
      ...PLAIN,
      replicas: 3,
    });
    expect(environmentOf(grown)['LATCHKEY_JOINING_PEERS']).toMatch(/^latchkey-2=[^,]+$/);
  });

  it.each(['latchkey-secrets', 'latchkey-ca'])('does not replace a lost %s', async (name) => {
    await expect(renderUpgrade(without(name))).rejects.toThrow(`the Secret ${name} is missing`);
  });

  it.each([
    [{ clusterId: 'other' }, 'the cluster id cannot change from "latchkey" to "other"'],
    [{ storage: { type: 'embedded' } }, 'the storage type cannot change'],
  ])('refuses %j', async (values, message) => {
    await expect(renderUpgrade(defaults, { ...PLAIN, ...values })).rejects.toThrow(message);
  });
});

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Manifest, NAMESPACE, render, type Values } from './chart.js';

const KINDS = {
  v1: ['ServiceAccount', 'Secret', 'Service', 'ConfigMap'],
  'apps/v1': ['StatefulSet', 'Deployment'],
  'rbac.authorization.k8s.io/v1': ['Role', 'RoleBinding'],
  'policy/v1': ['PodDisruptionBudget'],
};

const pathOf = (apiVersion: string): string => (apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`);
const pluralOf = (kind: string): string => `${kind.toLowerCase()}s`;

function responsesFor(installed: readonly Manifest[]): Map<string, unknown> {
  const groups = ['apps', 'policy', 'rbac.authorization.k8s.io'].map((name) => ({
    name,
    versions: [{ groupVersion: `${name}/v1`, version: 'v1' }],
  }));
  const responses = new Map<string, unknown>([
    ['/api', { versions: ['v1'] }],
    ['/apis', { groups }],
    [`/api/v1/namespaces/${NAMESPACE}/secrets`, { apiVersion: 'v1', kind: 'SecretList', items: [] }],
  ]);
  for (const [groupVersion, kinds] of Object.entries(KINDS)) {
    const resources = kinds.map((kind) => ({ kind, name: pluralOf(kind), namespaced: true, verbs: ['get'] }));
    responses.set(pathOf(groupVersion), { groupVersion, resources });
  }
  // Helm adds these to what it installs, and refuses objects without them.
  const owner = { 'meta.helm.sh/release-name': 'latchkey', 'meta.helm.sh/release-namespace': NAMESPACE };
  for (const manifest of installed) {
    const { apiVersion, kind, metadata } = manifest;
    responses.set(`${pathOf(apiVersion)}/namespaces/${NAMESPACE}/${pluralOf(kind)}/${metadata.name}`, {
      ...manifest,
      metadata: { ...metadata, annotations: { ...metadata.annotations, ...owner } },
    });
  }
  return responses;
}

/** Renders the chart as `helm install` does. */
export const renderInstall = (values: Values = {}): Promise<Manifest[]> => renderUpgrade([], values);

/** Renders the chart as an upgrade of `installed` does. */
export const renderUpgrade = (installed: readonly Manifest[], values: Values = {}): Promise<Manifest[]> =>
  withApiServer(installed, (kubeconfig) => render(values, kubeconfig));

/** Runs a read-only stand-in for an API server that holds `installed`. */
export async function withApiServer<Result>(
  installed: readonly Manifest[],
  use: (kubeconfig: string) => Promise<Result>,
  gitVersion = 'v1.33.0',
): Promise<Result> {
  const responses = responsesFor(installed).set('/version', {
    major: '1',
    minor: gitVersion.split('.')[1],
    gitVersion,
  });
  const server = createServer(({ url = '' }, response) => {
    const body = responses.get(url.replace(/\?.*/, ''));
    response.writeHead(body === undefined ? 404 : 200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(body ?? {}));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const directory = mkdtempSync(join(tmpdir(), 'latchkey-kubeconfig-'));
  try {
    const kubeconfig = join(directory, 'config');
    const cluster = { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
    const config = {
      clusters: [{ name: 'test', cluster }],
      contexts: [{ name: 'test', context: { cluster: 'test' } }],
      'current-context': 'test',
    };
    writeFileSync(kubeconfig, JSON.stringify(config), { mode: 0o600 });
    return await use(kubeconfig);
  } finally {
    server.close();
    rmSync(directory, { recursive: true });
  }
}

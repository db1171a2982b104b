// @module-tag helm
// @module-tag linux
// Follows the manual's restore with the values, the patch and the pods' commands that it prints.
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { codeBlocks } from '../../repo/docs/documents.js';
import { printed } from '../../repo/docs/examples/page-shell.js';
import { readSource } from '../../repo/rules/source-files.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { createDatabase } from '../../support/postgres.js';
import { renderInstall, renderUpgrade } from './api-server.js';
import { find, type Manifest, REQUIRED_VALUES, render, secret, secretValue, type Values } from './chart.js';
import { LoopbackPods } from './loopback-pods.js';

const PATH = 'docs/operate/kubernetes-restore.md';
const blocksIn = (language: RegExp): string[] =>
  codeBlocks({ path: PATH, text: readSource(PATH) }, language).map(({ text }) => text);
const NEW_VALUES = { clusterId: /`clusterId: (\S+)`/.exec(readSource(PATH))?.[1] };
const IDLE_PATCH = parse(blocksIn(/^yaml$/).join());
const [RESTORED_LINE = ''] = blocksIn(/^text$/);
const SCRIPTS = blocksIn(/^sh$/).join('');
const POD_COMMANDS = Array.from(
  SCRIPTS.matchAll(/kubectl exec .*? -- (?:sh -c '([^']+)'|([^>\n]+))/g),
  ([, script, command]) => script ?? command ?? '',
);
const PODS = [0, 1, 2];

/** The one command for a pod that matches all patterns. */
function podCommand(...patterns: RegExp[]): string {
  const found = POD_COMMANDS.filter((command) => patterns.every((pattern) => pattern.test(command)));
  expect(found).toHaveLength(1);
  return found.join();
}

/** What `helm template … | kubectl patch` creates. */
async function idleStatefulSet(values: Values): Promise<Manifest> {
  expect(SCRIPTS).toContain('-f values.yaml --set tls.enabled=false --show-only templates/statefulset.yaml');
  const statefulSet = find(await render({ ...values, tls: { enabled: false } }), 'StatefulSet');
  for (const { op, path, value } of IDLE_PATCH) {
    const [, ...names] = path.split('/');
    const field = names.pop();
    const parent = names.reduce((object: Manifest, name: string) => object[name], statefulSet);
    expect(parent).toHaveProperty(field);
    if (op === 'remove') delete parent[field];
    else parent[field] = value;
  }
  return statefulSet;
}

async function emptyDatabases(type: string): Promise<Manifest[]> {
  const urls = type === 'postgres' ? await Promise.all(PODS.map(() => createDatabase())) : [];
  return urls.map((url, ordinal) => secret(`db-${ordinal}`, { url }));
}

async function restoreFrom(source: 'a backup' | 'a surviving store', type: 'embedded' | 'postgres'): Promise<void> {
  const [client] = await freePorts(2);
  const values = { ports: { client, peer: client + 1 }, storage: { ...REQUIRED_VALUES.storage, type } };
  const storeVariable = type === 'embedded' ? /LATCHKEY_DATA_DIR/ : /LATCHKEY_DATABASE_URL_FILE/;
  const original = await renderInstall({ ...values, replicas: 1 });
  const oldDatabases = await emptyDatabases(type);
  const pods = new LoopbackPods([...original, ...oldDatabases]);
  onTestFinished(() => pods[Symbol.asyncDispose]());
  pods.start(0);
  await pods.waitFor('readinessProbe', 0);
  await pods.shell(0, 'latchkey config set payments/password hunter2 --secret');
  const backup = await pods.shell(0, podCommand(/^latchkey backup - $/));
  await pods.stop(0);

  const kept = ['latchkey-secrets', 'latchkey-ca'].map((name) => find(original, 'Secret', name));
  const newValues = { ...values, ...NEW_VALUES };
  // The stand-in for the kubelet reads the Service, but the idle pods contact nothing.
  const idle = [await idleStatefulSet(newValues), find(original, 'Service', 'latchkey-headless'), ...kept];
  pods.manifests = [...idle, ...oldDatabases];
  pods.mountVolumes(0);
  const rescued = await pods.shell(0, podCommand(/--from-store/, storeVariable));

  const databases = await emptyDatabases(type);
  if (type === 'embedded') pods.deleteVolume(0, 'data');
  pods.manifests = [...idle, ...databases];
  for (const ordinal of PODS) {
    pods.start(ordinal);
    const restore = podCommand(/latchkey restore/, storeVariable);
    const output = await pods.shell(ordinal, restore, source === 'a backup' ? backup : rescued);
    expect(String(output)).toMatch(printed(RESTORED_LINE.replace('latchkey-0', `latchkey-${ordinal}`)));
    await pods.stop(ordinal, 'SIGKILL');
  }

  const release = await renderUpgrade(kept, newValues);
  const claimsOf = (manifests: Manifest[]): Manifest => find(manifests, 'StatefulSet').spec.volumeClaimTemplates;
  expect(claimsOf(idle)).toEqual(claimsOf(release));
  expect(secretValue(release, 'latchkey-0-tls', 'ca.crt')).toBe(secretValue(original, 'latchkey-0-tls', 'ca.crt'));
  pods.manifests = [...release, ...kept, ...databases];
  for (const ordinal of PODS) pods.start(ordinal);
  await pods.waitFor('readinessProbe', ...PODS);
  expect(String(await pods.shell(2, 'latchkey config get payments/password --reveal'))).toContain('hunter2');
  expect(String(await pods.shell(2, 'latchkey member list')).match(/voter|leader/g)).toHaveLength(3);
}

/** Each starts two clusters, beside the other test files. */
const timeout = 300_000;

it('restores a backup into the volumes of the embedded store', { timeout }, () => restoreFrom('a backup', 'embedded'));

it('restores a surviving store into new databases', { tags: ['postgres'], timeout }, () =>
  restoreFrom('a surviving store', 'postgres'),
);

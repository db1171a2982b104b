// @module-tag helm
import { expect, it } from 'vitest';
import { renderInstall, withApiServer } from './api-server.js';
import { CHART, helm, type Values } from './chart.js';

/** The warnings of an upgrade of three pods, of which `readyReplicas` are ready. */
async function warningsOf(readyReplicas: number, values: Values): Promise<string[]> {
  const installed = (await renderInstall()).map((manifest) => ({ ...manifest, status: { readyReplicas } }));
  const args = ['install', 'latchkey', CHART, '--dry-run=server', '--disable-openapi-validation'];
  return (await withApiServer(installed, (kubeconfig) => helm(args, values, kubeconfig))).match(/^WARNING.*/gm) ?? [];
}

it.each([
  [3, {}, []],
  [2, {}, ['were not ready']],
  [3, { replicas: 1 }, ['still members']],
  [1, { replicas: 1 }, []],
  [3, { rollout: { automatic: false } }, ['one at a time']],
  [3, { image: { repository: 'latchkey', tag: '0.30.0' } }, []],
])('with %i ready pods and %j, the notes warn of %j', async (readyReplicas, values, warnings) => {
  expect(await warningsOf(readyReplicas, values)).toEqual(warnings.map((text) => expect.stringContaining(text)));
});

it.each([
  ['v1.26.3', []],
  ['v1.35.3-eks-1', ['AlwaysAllow', 'does not replace a broken pod']],
  ['v1.35.4-eks-1', ['AlwaysAllow']],
])('on Kubernetes %s, the release has %j, and says how to delete the data', async (version, expected) => {
  const args = ['install', 'latchkey', CHART, '--dry-run=server', '--disable-openapi-validation'];
  const text = await withApiServer(
    [],
    (kubeconfig) => helm(args, { storage: { type: 'embedded' } }, kubeconfig),
    version,
  );
  expect(text.match(/AlwaysAllow|does not replace a broken pod|delete pvc/g)).toEqual([...expected, 'delete pvc']);
});

// @module-tag helm
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { renderInstall, renderUpgrade } from './api-server.js';
import { CHART, find, helm, type Manifest, NAMESPACE, podOf, render } from './chart.js';

const PLAIN = { tls: { enabled: false } };
const strategyOf = (manifests: Manifest[]) => find(manifests, 'StatefulSet').spec.updateStrategy.type;

describe('replacing pods', () => {
  it.each([
    [null, 'RollingUpdate'],
    [{ automatic: true }, 'RollingUpdate'],
    [{ automatic: false }, 'OnDelete'],
  ])('with rollout %j uses the %s strategy and the preStop hook', async (rollout, strategy) => {
    const manifests = await render({ ...PLAIN, rollout, terminationGracePeriodSeconds: null });
    expect(strategyOf(manifests)).toBe(strategy);
    expect(podOf(manifests).terminationGracePeriodSeconds).toBe(3600);
    expect(podOf(manifests).containers[0].lifecycle.preStop.exec.command.join()).toContain('wait-safe-to-stop');
    expect(manifests.some(({ kind }) => kind === 'Role')).toBe(strategy === 'RollingUpdate');
  });

  it('grants read access only to its StatefulSet and namespace, and keeps the rollout pod out of the Service', async () => {
    const manifests = await render(PLAIN);
    const { labels } = find(manifests, 'Deployment', 'latchkey-rollout').spec.template.metadata;
    expect(labels).not.toMatchObject(find(manifests, 'Service').spec.selector);
    expect(find(manifests, 'Role', 'latchkey-rollout').rules).toMatchObject([
      { resources: ['statefulsets'], resourceNames: ['latchkey'], verbs: ['get'] },
      { resources: ['namespaces'], resourceNames: [NAMESPACE], verbs: ['get'] },
    ]);
  });

  it('refuses to replace running pods that lack the hook, and names the step', async () => {
    const installed = await renderInstall(PLAIN);
    delete podOf(installed).containers[0].lifecycle;
    await expect(renderUpgrade(installed, PLAIN)).rejects.toThrow('kubectl scale statefulset/latchkey --replicas=0');
    find(installed, 'StatefulSet').spec.replicas = 0;
    expect(strategyOf(await renderUpgrade(installed, PLAIN))).toBe('RollingUpdate');
  });
});

it('makes valid labels of a version with build metadata', async () => {
  const chart = mkdtempSync(join(tmpdir(), 'latchkey-chart-'));
  onTestFinished(() => rmSync(chart, { recursive: true }));
  cpSync(CHART, chart, { recursive: true });
  const file = join(chart, 'Chart.yaml');
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replaceAll(/^(version|appVersion): .*/gm, `$1: 1.0.0+${'a'.repeat(70)}`),
  );
  const text = await helm(['template', 'latchkey', chart], PLAIN);
  const values = [...text.matchAll(/(?:helm.sh\/chart|kubernetes.io\/version): "?([^"\n]*)/g)].map(
    ([, value]) => value,
  );
  expect(new Set(values)).toEqual(new Set([`1.0.0_${'a'.repeat(57)}`, `latchkey-1.0.0_${'a'.repeat(48)}`]));
});

// @module-tag helm
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { renderUpgrade } from './api-server.js';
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

  it('does not start while pods without the hook are a bare majority', async () => {
    const installed = await render(PLAIN);
    const withReady = (manifests: Manifest[], readyReplicas: number) => [
      ...installed.filter(({ kind }) => kind !== 'StatefulSet'),
      { ...find(manifests, 'StatefulSet'), status: { readyReplicas } },
    ];
    expect(strategyOf(await renderUpgrade(withReady(installed, 2), PLAIN))).toBe('RollingUpdate');
    delete podOf(installed).containers[0].lifecycle;
    const held = await renderUpgrade(withReady(installed, 2), PLAIN);
    expect(strategyOf(held)).toBe('OnDelete');
    expect(strategyOf(await renderUpgrade(withReady(held, 2), PLAIN))).toBe('OnDelete');
    expect(strategyOf(await renderUpgrade(withReady(held, 3), PLAIN))).toBe('RollingUpdate');
    expect(strategyOf(await renderUpgrade(withReady(installed, 0), PLAIN))).toBe('RollingUpdate');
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

it('before Kubernetes 1.34, delays readiness until the last pod without the hook is replaced', async () => {
  const delayOf = (manifests: Manifest[]) => podOf(manifests).containers[0].readinessProbe.initialDelaySeconds;
  const installed = await render(PLAIN);
  expect(delayOf(await renderUpgrade(installed, PLAIN))).toBeUndefined();
  delete podOf(installed).containers[0].lifecycle;
  const rolling = [...(await renderUpgrade(installed, PLAIN)), find(installed, 'Secret', 'latchkey-secrets')];
  expect([delayOf(rolling), delayOf(await renderUpgrade(rolling, PLAIN))]).toEqual([30, 30]);
  find(rolling, 'StatefulSet').status = { updatedReplicas: 3 };
  expect(delayOf(await renderUpgrade(rolling, PLAIN))).toBeUndefined();
});

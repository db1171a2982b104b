// Drains and stops the machines of the cluster in KUBECONFIG. See "Kubernetes" in docs/internals/verification.md.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { CHART } from '../helm/chart.js';
import { COMMITS } from '../releases.js';
import { execute, imageValues, type Release, setting, useRelease } from './release.js';

const EMBEDDED = '--set=storage.type=embedded';
const SMALL = '--set=resources.requests.cpu=100m';

const install = (release: Release, ...flags: string[]) =>
  release.helm('install', 'latchkey', CHART, imageValues(setting('TEST_IMAGE')), SMALL, ...flags);

describe('on the embedded store', () => {
  const release = useRelease();
  const uids = async () => (await release.pods()).map(({ metadata }) => metadata.uid);
  const scenario = (name: string, act: () => Promise<unknown>, count = 3) =>
    it(name, async () => {
      await act();
      await release.settled(count);
      await release.expectUndisturbed();
    });

  beforeAll(async () => {
    await install(release, EMBEDDED, '--wait');
    expect(await release.areCurrent()).toBe(true);
    await release.startClient();
  }, 600_000);

  scenario('helm upgrade --wait', async () => {
    await release.upgrade('--set=podAnnotations.upgrade=first', '--wait');
    expect(await release.areCurrent()).toBe(true);
  });

  scenario('consecutive drains', async () => {
    for (const pod of ['latchkey-1', 'latchkey-0', 'latchkey-2']) {
      const machine = await release.machineOf(pod);
      await release.drain(machine);
      await release.kubectl('uncordon', machine);
    }
  });

  scenario('a deletion of all pods at once', () =>
    release.kubectl('delete', 'pod', '-l', 'app.kubernetes.io/name=latchkey'),
  );

  scenario('a bad value and its rollback', async () => {
    const good = (await uids()).slice(0, 2);
    const upgrade = release.upgrade('--set=settings.logLevel=nonsense', '--atomic', '--timeout=60s');
    await expect(upgrade).rejects.toThrow(/rolled back/);
    expect((await uids()).slice(0, 2)).toEqual(good);
  });

  scenario('an upgrade while one node is down', async () => {
    const machine = await release.machineOf('latchkey-1');
    await release.drain(machine);
    await release.upgrade('--set=podAnnotations.upgrade=second');
    await release.logs('latchkey-2', 'latchkey-1 is not connected');
    await expect(release.kubectl('rollout', 'status', 'statefulset/latchkey', '--timeout=10s')).rejects.toThrow(
      'timed out',
    );
    await release.expectUndisturbed();
    await release.kubectl('uncordon', machine);
    await release.kubectl('rollout', 'status', 'deployment/latchkey-rollout');
    expect(await release.areCurrent()).toBe(true);
  });

  scenario('kubectl rollout restart', async () => {
    const before = await uids();
    await release.kubectl('rollout', 'restart', 'statefulset/latchkey');
    await release.kubectl('rollout', 'status', 'statefulset/latchkey');
    expect(await release.areCurrent()).toBe(true);
    expect((await uids()).filter((uid) => before.includes(uid))).toEqual([]);
  });

  scenario("the death of the leader's machine", async () => {
    const machine = await release.machineOf('latchkey-2');
    await release.cli('transfer-leader', '--to', 'latchkey-2');
    await release.outliveMachine(machine);
  });

  scenario('a lost volume', async () => {
    await release.kubectl('delete', 'pvc/data-latchkey-1', '--wait=false');
    await release.kubectl('delete', 'pod/latchkey-1');
    await release.settled();
    await release.until(
      'three voters',
      async () => (await release.cli('member', 'list')).match(/voter|leader/g)?.length === 3,
    );
  });

  scenario(
    'growing to five',
    async () => {
      await release.upgrade('--set=replicas=5,antiAffinity=preferred');
      for (const pod of ['latchkey-3', 'latchkey-4']) {
        await release.cli(
          'member',
          'add',
          pod,
          `http://${pod}.latchkey-headless.${release.namespace}.svc.cluster.local:7401`,
        );
        await release.cli('member', 'promote', pod, '--timeout=3m');
      }
    },
    5,
  );

  scenario('shrinking to three', async () => {
    for (const pod of ['latchkey-4', 'latchkey-3']) await release.cli('member', 'remove', pod);
    await release.upgrade('--set=replicas=3', '--wait');
    expect(await release.areCurrent()).toBe(true);
  });

  it('helm uninstall leaves no pod waiting', async () => {
    await release.helm('uninstall', 'latchkey');
    await expect.poll(() => release.pods(), { interval: 1_000 }).toEqual([]);
    const labels = 'app.kubernetes.io/name=latchkey,app.kubernetes.io/instance=latchkey';
    expect(await release.kubectl('delete', 'pvc', '-l', labels)).toContain('data-latchkey-0');
  });
});

describe('on Postgres', () => {
  const release = useRelease();

  it('installs, and replaces all pods', async () => {
    await install(release, await release.startPostgres(), '--wait');
    await release.startClient();
    await release.kubectl('delete', 'pod', '-l', 'app.kubernetes.io/name=latchkey');
    await release.settled();
    await release.expectUndisturbed();
  });

  it('rolls back a bad value', async () => {
    const upgrade = release.upgrade('--set=settings.logLevel=nonsense', '--atomic', '--timeout=60s');
    await expect(upgrade).rejects.toThrow(/rolled back/);
    expect(await release.areCurrent()).toBe(true);
    await release.expectUndisturbed();
  });
});

describe('with too few machines', () => {
  const release = useRelease();

  it('starts after a change to antiAffinity=preferred', async () => {
    const { labels } = (await release.get('nodes')).items[0].metadata;
    await install(
      release,
      EMBEDDED,
      `--set-json=nodeSelector={"kubernetes.io/hostname":"${labels['kubernetes.io/hostname']}"}`,
    );
    await release.until('the pods', async () => (await release.pods()).length === 3);
    expect(await release.upgrade('--set=antiAffinity=preferred')).toContain('delete them');
    await release.kubectl('delete', 'pod', '-l', 'app.kubernetes.io/name=latchkey');
    await release.kubectl('rollout', 'status', 'statefulset/latchkey');
    expect(await release.areCurrent()).toBe(true);
  });
});

describe('from the chart of the previous release', () => {
  const commit = Object.values(COMMITS).at(-1) ?? '';
  const release = useRelease();

  it('upgrades, and the wait of that release ends when all pods are new', { tags: ['posix'] }, async () => {
    const directory = mkdtempSync(join(tmpdir(), 'latchkey-chart-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    await execute('sh', ['-c', 'git archive "$0:deploy/helm/latchkey" | tar -x -C "$1"', commit, directory]);
    await release.helm('install', 'latchkey', directory, imageValues(setting('TEST_PREVIOUS_IMAGE')), EMBEDDED, SMALL);
    await release.settled();
    await release.startClient();
    await release.upgrade(imageValues(setting('TEST_IMAGE')));
    await release.kubectl('rollout', 'status', 'deployment/latchkey-rollout');
    expect(await release.areCurrent()).toBe(true);
    await release.expectUndisturbed();
  });
});

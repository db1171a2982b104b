import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { afterAll, beforeAll, expect, onTestFinished, vi } from 'vitest';
import { waitFor } from '../../support/wait-for.js';
import { CHART, type Manifest } from '../helm/chart.js';

const WAIT_MS = 300_000;

/** The files of the client and the SDK, which the image does not offer as a module. */
async function bundleClient(): Promise<Record<string, string>> {
  const path = (file: string): string => fileURLToPath(new URL(file, import.meta.url));
  const { output } = await build({
    input: [path('client.mjs'), path('../../../apps/sdk/src/node/heartbeat.worker.ts')],
    platform: 'node',
    tsconfig: path('../../../tsconfig.json'),
    // The SDK works without these, and a ConfigMap holds only 1 MiB.
    external: ['bufferutil', 'utf-8-validate', 'supports-color', 'class-validator', 'class-transformer'],
    write: false,
    output: { minify: true },
  });
  const files = output.flatMap((file) => (file.type === 'chunk' ? [[file.fileName, file.code]] : []));
  return { ...Object.fromEntries(files), 'package.json': '{"type":"module"}' };
}

export function setting(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`set ${name}; see "Kubernetes" in docs/internals/verification.md`);
  return value;
}

export async function execute(command: string, args: readonly string[], input = ''): Promise<string> {
  const running = promisify(execFile)(command, args, { maxBuffer: 64 * 1024 * 1024 });
  running.child.stdin?.on('error', () => {}).end(input);
  return (await running).stdout;
}

export const imageValues = (image: string): string =>
  `--set-string=${image.replace(/^(.*):([^:]*)$/, 'image.repository=$1,image.tag=$2')}`;

export function useRelease(release: Release = new Release()): Release {
  beforeAll(async () => void (await release.kubectl('create', 'namespace', release.namespace)));
  // Also a check that no pod keeps waiting. After pods with a long grace period, Kubernetes takes minutes to remove the namespace itself.
  afterAll(async () => {
    await release.kubectl('delete', 'namespace', release.namespace, '--wait=false');
    await vi.waitFor(async () => expect(await release.kubectl('get', 'pods', '-o', 'name')).toBe(''), {
      interval: 1_000,
      timeout: 110_000,
    });
  });
  return release;
}

type ClientOptions = {
  readonly nodeName: string;
  readonly endpoints: string;
  readonly token: { readonly name: string; readonly key: string };
};

/** The Helm release `latchkey` in a namespace of its own, with a client that writes and holds a lock. */
export class Release {
  readonly namespace = `latchkey-test-${randomBytes(3).toString('hex')}`;

  kubectl(...args: string[]): Promise<string> {
    return execute('kubectl', ['-n', this.namespace, ...args]);
  }

  helm(...args: string[]): Promise<string> {
    return execute('helm', ['-n', this.namespace, ...args]);
  }

  upgrade(...flags: string[]): Promise<string> {
    return this.helm('upgrade', 'latchkey', CHART, '--reuse-values', ...flags);
  }

  cli(...args: string[]): Promise<string> {
    return this.kubectl('exec', 'latchkey-0', '--', 'latchkey', ...args);
  }

  async get(name: string): Promise<Manifest> {
    return JSON.parse(await this.kubectl('get', name, '-o', 'json'));
  }

  async create(manifest: Manifest): Promise<void> {
    await execute('kubectl', ['-n', this.namespace, 'create', '-f', '-'], JSON.stringify(manifest));
  }

  async pods(): Promise<Manifest[]> {
    return JSON.parse(await this.kubectl('get', 'pods', '-l', 'app.kubernetes.io/name=latchkey', '-o', 'json')).items;
  }

  async until(what: string, condition: () => Promise<boolean>): Promise<void> {
    await waitFor(
      what,
      async () => (await condition()) || new Promise<null>((resolve) => setTimeout(resolve, 1_000, null)),
      WAIT_MS,
    );
  }

  logs(pod: string, text: string): Promise<void> {
    return this.until(`"${text}" from ${pod}`, async () => (await this.kubectl('logs', pod)).includes(text));
  }

  /** The state that a wait has just claimed: every pod is ready and of the current template, and none is leaving. */
  async areCurrent(count = 3): Promise<boolean> {
    const [{ status }, pods] = await Promise.all([this.get('statefulset/latchkey'), this.pods()]);
    const isCurrent = ({ metadata, status: { conditions = [] } }: Manifest): boolean =>
      metadata.deletionTimestamp === undefined &&
      metadata.labels['controller-revision-hash'] === status.updateRevision &&
      conditions.some((condition: Manifest) => condition.type === 'Ready' && condition.status === 'True');
    return pods.length === count && pods.every(isCurrent);
  }

  settled(count = 3): Promise<void> {
    return this.until(`${count} current pods`, () => this.areCurrent(count));
  }

  async machineOf(pod: string): Promise<string> {
    return (await this.get(`pod/${pod}`)).spec.nodeName;
  }

  /** Until the end of the test. */
  async drain(machine: string): Promise<void> {
    onTestFinished(async () => void (await this.kubectl('uncordon', machine)));
    const onlyNodes = '--pod-selector=app.kubernetes.io/name=latchkey';
    await this.kubectl('drain', machine, onlyNodes, '--ignore-daemonsets', '--delete-emptydir-data');
  }

  async outliveMachine(machine: string): Promise<void> {
    await execute(setting('TEST_MACHINE_COMMAND'), ['stop', machine]);
    try {
      await this.kubectl('wait', `node/${machine}`, '--for=condition=Ready=Unknown', '--timeout=3m');
      await this.expectUndisturbed();
    } finally {
      await execute(setting('TEST_MACHINE_COMMAND'), ['start', machine]);
    }
  }

  /** On the machine of `latchkey-0`, which the tests never stop. */
  async startClient(): Promise<void> {
    const { nodeName, containers } = (await this.get('pod/latchkey-0')).spec;
    const endpoints = containers[0].env.find(({ name }: Manifest) => name === 'LATCHKEY_ENDPOINTS').value;
    await this.runClient({ nodeName, endpoints, token: { name: 'latchkey-secrets', key: 'bootstrap-token' } });
  }

  async runClient({ nodeName, endpoints, token }: ClientOptions): Promise<void> {
    const env = [
      { name: 'ENDPOINTS', value: endpoints },
      { name: 'TOKEN', valueFrom: { secretKeyRef: token } },
    ];
    const command = ['node', '/client/client.js'];
    const volumeMounts = [
      { name: 'tls', mountPath: '/tls' },
      { name: 'client', mountPath: '/client' },
    ];
    const spec = {
      nodeName,
      restartPolicy: 'Never',
      enableServiceLinks: false,
      containers: [{ name: 'client', image: setting('TEST_IMAGE'), command, env, volumeMounts }],
      volumes: [
        { name: 'tls', secret: { secretName: 'latchkey-0-tls', optional: !endpoints.startsWith('https:') } },
        { name: 'client', configMap: { name: 'client' } },
      ],
    };
    const data = await bundleClient();
    await this.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'client' }, data });
    await this.create({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'client' }, spec });
    await this.logs('client', 'wrote');
  }

  /** The client still writes, no call has failed, and the cluster has the lock under its first token. */
  async expectUndisturbed(): Promise<void> {
    const lines = async () => (await this.kubectl('logs', 'client')).trim().split('\n');
    const before = await lines();
    await this.until('another write', async () => (await lines()).length > before.length);
    expect((await lines()).filter((line) => !line.startsWith('wrote'))).toEqual([]);
    expect(await this.cli('locks', '--json')).toContain(`"fencingToken":${before[0]?.split(' ').at(-1)}`);
  }

  /** One server with a database and a Secret for each node. */
  async startPostgres(): Promise<string> {
    const password = randomBytes(12).toString('hex');
    const image = `--image=${setting('TEST_POSTGRES_IMAGE')}`;
    await this.kubectl('run', 'postgres', image, `--env=POSTGRES_PASSWORD=${password}`, '--port=5432', '--expose');
    const psql = (sql: string) =>
      this.kubectl('exec', 'postgres', '--', 'psql', `postgres://postgres:${password}@127.0.0.1`, '-c', sql);
    await this.until('Postgres', async () => (await psql('select 1')) !== '');
    for (const ordinal of [0, 1, 2]) {
      await psql(`create database node${ordinal}`);
      const url = `postgres://postgres:${password}@postgres/node${ordinal}`;
      await this.kubectl('create', 'secret', 'generic', `db-${ordinal}`, `--from-literal=url=${url}`);
    }
    return '--set=storage.postgres.existingSecrets={db-0,db-1,db-2}';
  }
}

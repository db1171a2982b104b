// The example Deployment, in the cluster of KUBECONFIG. See "Kubernetes" in docs/internals/verification.md.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { readSource } from '../../repo/rules/source-files.js';
import { scratchDirectory } from '../../support/scratch.js';
import { execute, Release, setting, useRelease } from './release.js';

class Example extends Release {
  /** Runs beside the client, because any other pod may be leaving. */
  override cli(...args: string[]): Promise<string> {
    const script = 'LATCHKEY_ENDPOINTS=$ENDPOINTS LATCHKEY_TOKEN=$TOKEN latchkey "$@"';
    return this.kubectl('exec', 'client', '--', 'sh', '-c', script, 'sh', ...args);
  }

  override async settled(): Promise<void> {
    await this.kubectl('rollout', 'status', 'deployment/latchkey', '--timeout=5m');
    await this.until('the end of the old pods', async () => (await this.pods()).length === 2);
  }
}

const example = useRelease(new Example());

async function activePod(): Promise<string> {
  const query = "SELECT entry->>'name' FROM latchkey.process WHERE id = (SELECT owner FROM latchkey.identity)";
  const name = await example.kubectl('exec', 'postgres', '--', 'psql', '-U', 'postgres', 'node0', '-Atc', query);
  return name.replace(/:\d+\s*$/, '');
}

function scenario(name: string, act: () => Promise<unknown>): void {
  it(name, async () => {
    await act();
    await example.settled();
    await example.expectUndisturbed();
  });
}

beforeAll(async () => {
  const image = setting('TEST_IMAGE');
  await example.startPostgres();
  await example.kubectl('run', 'init', `--image=${image}`, '--restart=Never', '--', 'latchkey', 'init', '--env');
  await example.logs('init', 'LATCHKEY_ENCRYPTION_KEYS');
  const file = join(scratchDirectory(), '.env');
  const url = atob((await example.get('secret/db-0')).data.url);
  writeFileSync(file, `${await example.kubectl('logs', 'init')}LATCHKEY_DATABASE_URL=${url}\n`);
  await example.kubectl('create', 'secret', 'generic', 'latchkey', `--from-env-file=${file}`);
  const manifests = readSource('deploy/one-postgres/kubernetes.yaml').replace(/image: .*/, `image: ${image}`);
  await execute('kubectl', ['-n', example.namespace, 'apply', '-f', '-'], manifests);
  await example.settled();
  await example.runClient({
    nodeName: await example.machineOf('postgres'),
    endpoints: 'http://latchkey:7301',
    token: { name: 'latchkey', key: 'LATCHKEY_BOOTSTRAP_TOKEN' },
  });
}, 600_000);

scenario('a rolling update', () => example.kubectl('rollout', 'restart', 'deployment/latchkey'));

scenario('a bad setting and its rollback', async () => {
  await example.kubectl('set', 'env', 'deployment/latchkey', 'LATCHKEY_LOG_LEVEL=nonsense');
  await example.logs('--selector=app.kubernetes.io/name=latchkey', 'latchkey: LATCHKEY_LOG_LEVEL');
  await example.kubectl('rollout', 'undo', 'deployment/latchkey');
});

scenario("a drain of the active pod's machine", async () => example.drain(await example.machineOf(await activePod())));

scenario("the death of the active pod's machine", async () => {
  // The database and the client must outlive it.
  await example.drain(await example.machineOf('postgres'));
  await example.kubectl('rollout', 'restart', 'deployment/latchkey');
  await example.settled();
  expect(new Set((await example.pods()).map(({ spec }) => spec.nodeName)).size).toBe(2);
  await example.outliveMachine(await example.machineOf(await activePod()));
});

import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { promisify } from 'node:util';
import { connect } from '@latchkey/sdk';
import { Command } from 'commander';
import { LatchkeyProvider } from '../../../../apps/sdk/src/openfeature/index.js';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { ProcessCluster } from '../cluster/process-cluster.js';
import { summarize } from '../statistics.js';

const FILES = 10;
const [FEW_KEYS, MANY_KEYS] = [500, 5_000];
const FLAGS = 5_000;
const ROUNDS = 5;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

export function syncCommand(): Command {
  return new Command('sync')
    .description('syncs of a folder, and how long a plan stalls an OpenFeature provider; about a minute')
    .action(async () => {
      await using cluster = await ProcessCluster.start();
      const [few, many] = [await measureSyncs(cluster, FEW_KEYS), await measureSyncs(cluster, MANY_KEYS)];
      for (const kind of ['first', 'changed'] as const)
        console.log(
          `${kind === 'first' ? 'first sync' : 'sync that changes every key'} of ${FILES} files, median of ${ROUNDS}: ${FEW_KEYS} keys ${few[kind].toFixed(0)} ms, ${MANY_KEYS} keys ${many[kind].toFixed(0)} ms (${(many[kind] / few[kind]).toFixed(1)}×)`,
        );
      await measureStall(cluster);
    });
}

/** From the start of the process to its end. @throws unless it exits with 0 */
async function commandMs({ endpoints }: ProcessCluster, ...words: readonly string[]): Promise<number> {
  const fromMs = performance.now();
  await promisify(execFile)(
    process.execPath,
    [builtFile('cli/apps/cli/src/main.js'), '--timeout', '2m', 'config', ...words],
    {
      env: { LATCHKEY_ENDPOINTS: endpoints.join(',') },
      maxBuffer: MAX_OUTPUT_BYTES,
    },
  );
  return performance.now() - fromMs;
}

function folderIn({ directory }: ProcessCluster, name: string): string {
  mkdirSync(join(directory, name));
  return join(directory, name);
}

/** The second sync has an instance for each file, which is asked and awaited. */
async function measureSyncs(cluster: ProcessCluster, keyCount: number): Promise<Record<'first' | 'changed', number>> {
  const [first, changed] = [new Array<number>(), new Array<number>()];
  for (let round = 0; round < ROUNDS; round += 1) {
    const folder = folderIn(cluster, `keys-${keyCount}-${round}`);
    const namespaces = Array.from({ length: FILES }, (_, index) => `app-${keyCount}-${round}-${index}`);
    const syncMs = (value: number): Promise<number> => {
      const lines = Array.from({ length: keyCount / FILES }, (_, index) => `  tenant-${index}: ${value}`);
      for (const name of namespaces) writeFileSync(join(folder, `${name}.yaml`), ['limits:', ...lines].join('\n'));
      return commandMs(cluster, 'sync', folder);
    };
    first.push(await syncMs(1));
    await using service = await connect({ endpoints: cluster.endpoints });
    await Promise.all(namespaces.map((name) => service.config(name).live('')));
    changed.push(await syncMs(2));
  }
  return { first: summarize(first).p50, changed: summarize(changed).p50 };
}

/** The provider runs in this process, which does nothing else meanwhile. */
async function measureStall(cluster: ProcessCluster): Promise<void> {
  const folder = folderIn(cluster, 'flags');
  const flagOf = (percent: number): object => ({
    state: 'ENABLED',
    variants: { on: true, off: false },
    defaultVariant: 'off',
    targeting: { fractional: [['on', percent], ['off', 100 - percent]] }, // prettier-ignore
  });
  const commit = (percent: number): void => {
    const flags = Array.from({ length: FLAGS }, (_, index) => [`flag-${index}`, flagOf(index === 0 ? percent : 10)]);
    writeFileSync(join(folder, 'flags.flagd.json'), JSON.stringify({ flags: Object.fromEntries(flags) }));
  };
  commit(10);
  await commandMs(cluster, 'sync', folder);
  await using client = await connect({ endpoints: cluster.endpoints });
  const provider = new LatchkeyProvider(client, { namespace: 'flags' });
  await provider.initialize();
  commit(90);
  const stalls: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const delays = monitorEventLoopDelay({ resolution: 1 });
    delays.enable();
    await commandMs(cluster, 'plan', folder);
    delays.disable();
    stalls.push(delays.max / 1e6);
  }
  await provider.onClose();
  console.log(
    `longest stall of a provider while one of its ${FLAGS} flags is planned: median ${summarize(stalls).p50.toFixed(0)} ms, worst of ${ROUNDS} ${Math.max(...stalls).toFixed(0)} ms`,
  );
}

import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { connect, type Latchkey } from '@latchkey/sdk';
import { Command, Option } from 'commander';
import { DEFAULT_SESSION_TTL_MS } from '../../../../apps/sdk/src/connect-options.js';
import { positiveInteger } from '../../../../test/support/measuring/option-parsers.js';
import { ALL_SYSTEMS } from '../peers/all-systems.js';
import type { Cluster } from '../peers/system.js';
import { NAMESPACE, ReplicaProcess, SETTING, type Experience } from './replica-process.js';

const SHAPES = ['latchkey', 'embedded', 'one-postgres'] as const;
const LOCK_CALLERS = 4;
const CHANGE_INTERVAL_MS = 1_000;

type Options = {
  readonly system: (typeof SHAPES)[number];
  readonly replicas: number;
  readonly processes: number;
  readonly kills: number;
  readonly busyThreads?: number;
};

export const fleetCommand = (): Command =>
  new Command('fleet')
    .description('Kills the leader under replicas that each hold a lock and follow a setting, and counts lost locks.')
    .addOption(new Option('--system <name>').choices(SHAPES).default('one-postgres'))
    .option('--replicas <count>', 'in all', positiveInteger, 500)
    .option('--processes <count>', 'among which the replicas are divided', positiveInteger, 4)
    .option('--kills <count>', 'each takes about 12 s', positiveInteger, 10)
    .option('--busy-threads <count>', 'that compete for the CPU', positiveInteger)
    .action(async (options: Options) => {
      const directory = mkdtempSync(join(tmpdir(), 'bench-fleet-'));
      // Under root, Postgres runs as another user.
      chmodSync(directory, 0o755);
      const cluster = await ALL_SYSTEMS[options.system].create(directory, { isBulkLoaded: false });
      const cleanUps: (() => unknown)[] = [() => rmSync(directory, { recursive: true }), () => cluster.stop()];
      try {
        await cluster.start();
        await measure(cluster, options, (cleanUp) => void cleanUps.push(cleanUp));
      } finally {
        for (const cleanUp of cleanUps.reverse()) await cleanUp();
      }
    });

async function measure(
  cluster: Cluster,
  { replicas, processes, kills, busyThreads = 0 }: Options,
  atEnd: (cleanUp: () => unknown) => void,
): Promise<void> {
  const endpoints = cluster.members().flatMap(({ clientUrl }) => clientUrl ?? []);
  const client = await connect({ endpoints });
  atEnd(() => client.close());
  await client.config(NAMESPACE).set(SETTING, { max: 0 });
  const fleet: ReplicaProcess[] = [];
  atEnd(() => Promise.all(fleet.map((each) => each.stop())));
  for (let left = processes, count = replicas; left > 0; count -= Math.floor(count / left), left -= 1) {
    fleet.push(new ReplicaProcess({ endpoints, count: Math.floor(count / left) }));
    await fleet.at(-1)?.experience();
  }
  const busy = Array.from({ length: busyThreads }, () => new Worker('for (;;);', { eval: true }));
  atEnd(() => Promise.all(busy.map((thread) => thread.terminate())));
  atEnd(startTraffic(client));
  const ask = (): Promise<Experience[]> => Promise.all(fleet.map((each) => each.experience()));
  for (let kill = 1; kill <= kills; kill += 1) {
    const { pid } = await cluster.settledLeader();
    const before = await ask();
    const killedAtMs = Date.now();
    process.kill(pid, 'SIGKILL');
    // By then, a client that could not renew its session has given up its lock.
    await sleep(DEFAULT_SESSION_TTL_MS);
    const after = await ask();
    const sum = (list: Experience[], field: keyof Experience): number =>
      list.reduce((all, each) => all + each[field], 0);
    const lostLocks = sum([...before, ...after], 'lostLocks');
    const figures = [
      `${lostLocks} locks lost`,
      `least time left ${Math.round(Math.min(...after.map((each) => each.leastRemainingMs)))} ms`,
      `all current after ${Math.max(0, ...after.map((each) => each.staleUntilMs - killedAtMs))} ms`,
      `clients' CPU ${sum(after, 'cpuSeconds').toFixed(1)} s`,
      `their longest stall ${Math.round(Math.max(...after.map((each) => each.stallMs)))} ms`,
    ];
    console.log(`kill ${kill}: ${figures.join(', ')}`);
    if (lostLocks > 0) process.exitCode = 1;
    await cluster.revive();
  }
}

/** Lock pairs without a pause, and changes of the setting. Returns the function that ends them. */
function startTraffic(client: Latchkey): () => void {
  const ended = new AbortController();
  const repeat = async (call: (count: number) => Promise<unknown>): Promise<void> => {
    for (let count = 1; !ended.signal.aborted; count += 1) await call(count).catch(() => sleep(10));
  };
  for (let caller = 0; caller < LOCK_CALLERS; caller += 1)
    void repeat(() => client.lock(`traffic/${caller}`).run(() => undefined));
  void repeat((max) => Promise.all([client.config(NAMESPACE).set(SETTING, { max }), sleep(CHANGE_INTERVAL_MS)]));
  return () => ended.abort();
}

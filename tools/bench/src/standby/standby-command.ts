import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Latchkey } from '@latchkey/sdk';
import { Command } from 'commander';
import { Pooler } from '../../../../test/support/poolers.js';
import { ProcessCluster } from '../cluster/process-cluster.js';
import { longestGapMs } from '../comparison/workloads/longest-gap.js';
import { FilledKeys } from '../durability/filled-keys.js';
import type { ResultSheet } from '../durability/result-sheet.js';
import { runMeasurement } from '../durability/run-measurement.js';
import { readMemoryBytes } from '../peers/tree-usage.js';
import { readProcessUsage } from '../process-usage.js';
import { summarize } from '../statistics.js';
import { lockPair, loop } from '../workloads.js';
import { measureFullHistory } from './full-history.js';
import { measureIdleCosts } from './idle-costs.js';
import { ProcessPair } from './process-pair.js';
import { query } from './query.js';
import { StatementCounter } from './statement-counter.js';

const MIB = 1024 * 1024;
const KEYS = 10_000;
const VALUE_BYTES = 256;
const LARGER_KEY_COUNTS = [50_000, 150_000, 300_000];
const WARM_UP_MS = 4_000;
const LATENCY_ROUNDS = 20;
const LATENCY_ROUND_MS = 250;
const FAULTS = [
  { name: 'a planned stop', signal: 'SIGTERM', limitMs: 1_000 },
  { name: 'SIGKILL', signal: 'SIGKILL', limitMs: 1_000 },
  { name: 'a frozen process', signal: 'SIGSTOP', limitMs: 5_000 },
] as const;
const POOLED_FAULTS = [
  { name: 'a planned stop, through pgbouncer', signal: 'SIGTERM', limitMs: 1_500 },
  { name: 'SIGKILL, through pgbouncer', signal: 'SIGKILL', limitMs: 4_000 },
] as const;
const FAULT_ROUNDS = 3;
const WRITE_INTERVAL_MS = 5;
const AROUND_FAULT_MS = 500;
/** Until a node has come to rest after the keys were written. */
const SETTLE_MS = 45_000;
/** One a second, over two of a node's periodic checks of its store. */
const IDLE_SAMPLES = 60;
const PATIENT = { requestTimeoutMs: 120_000 };

export function standbyCommand(): Command {
  return new Command('standby')
    .description('two processes on one Postgres: latency, takeovers and idle cost; about six minutes')
    .option('--json <file>', 'where the result goes')
    .option('--no-sizes', 'leave out the takeovers with more than 10,000 keys')
    .option('--only-pooler', 'measure only a pair behind pgbouncer in transaction mode')
    .option('--only-history', 'measure only the takeovers with a full history')
    .option('--idle-costs', 'measure instead what an idle pair costs its database; needs pgbouncer and 22 minutes')
    .option('--against <folder>', 'a built checkout of another version to compare with')
    .action(
      async (options: {
        json?: string;
        sizes: boolean;
        onlyPooler?: true;
        onlyHistory?: true;
        idleCosts?: true;
        against?: string;
      }) => {
        const isPassed = await runMeasurement({
          ...options,
          command: 'standby',
          options,
          measure: async (sheet) => {
            if (options.idleCosts) return measureIdleCosts(sheet, options.against);
            if (options.onlyPooler === undefined) await measureFullHistory(sheet, options.against);
            if (options.onlyHistory) return;
            if (options.onlyPooler === undefined) await measure(sheet, options.sizes);
            if (options.onlyPooler || spawnSync('pgbouncer', ['--version']).status === 0) await measurePooler(sheet);
            else note(sheet, 'a pair behind a pooler', 'left out, because pgbouncer is not on the PATH');
          },
        });
        process.exitCode = isPassed ? 0 : 1;
      },
    );
}

async function measure(sheet: ResultSheet, hasSizes: boolean): Promise<void> {
  await using cluster = await ProcessCluster.start();
  const server = cluster.member('n1').databaseUrl;
  const startPair = async (name: string, keyCount = KEYS, port = new URL(server).port): Promise<ProcessPair> => {
    await query(server, `CREATE DATABASE ${name}`);
    const url = Object.assign(new URL(server), { pathname: name, port });
    const pair = await ProcessPair.start(url, { XDG_STATE_HOME: join(cluster.directory, name) });
    await fill(pair.active.url, keyCount);
    return pair;
  };
  {
    // One pair comes to rest while the others are measured.
    await using counter = await StatementCounter.to(Number(new URL(server).port));
    await using idle = await startPair('idle', KEYS, String(counter.port));
    const measureOthers = async (): Promise<void> => {
      {
        await using busy = await startPair('busy');
        await measureLatency(sheet, busy, cluster);
        await Promise.all(cluster.ids.map((id) => cluster.member(id).endNode('SIGKILL')));
        await noteTakeover(sheet, busy, `${KEYS} keys and the history of those lock pairs`);
      }
      await using failing = await startPair('failing');
      await measurePauses(sheet, failing, FAULTS);
    };
    await Promise.all([measureOthers(), measureIdleLoad(sheet, counter, server), measureIdleCpu(sheet, idle)]);
    await measureMemory(sheet, idle);
  }
  if (!hasSizes) return;
  for (const count of LARGER_KEY_COUNTS) {
    await using large = await startPair(`keys_${count}`, count);
    await noteTakeover(sheet, large, `${count} keys, ${((count * VALUE_BYTES) / MIB).toFixed(0)} MiB of values`);
  }
}

async function measurePooler(sheet: ResultSheet): Promise<void> {
  await using cluster = await ProcessCluster.start();
  await Promise.all(cluster.ids.map((id) => cluster.member(id).endNode('SIGKILL')));
  const server = cluster.member('n1').databaseUrl;
  const create = (name: string): Promise<string> =>
    query(server, `CREATE DATABASE ${name}`).then(() => Object.assign(new URL(server), { pathname: name }).href);
  const startPair = async (url: string): Promise<ProcessPair> => {
    const pair = await ProcessPair.start(new URL(url), {
      XDG_STATE_HOME: mkdtempSync(join(cluster.directory, 'pair')),
    });
    await fill(pair.active.url, KEYS);
    return pair;
  };
  const startPooler = async (name: string): Promise<Pooler> =>
    Pooler.pgbouncer(await create(name), { folder: mkdtempSync(join(cluster.directory, name)) });
  {
    await using pooler = await startPooler('pooled');
    await using direct = await startPair(await create('direct'));
    await using pooled = await startPair(pooler.url);
    const [directMs = NaN, pooledMs = NaN] = await medianLockPairsMs([direct.active.url, pooled.active.url]);
    for (const pair of [direct, pooled]) pair.assertRoles();
    note(sheet, 'median lock pair, direct; through pgbouncer', `${directMs.toFixed(3)} ms; ${pooledMs.toFixed(3)} ms`);
    sheet.atMost('lock pair through pgbouncer, against direct', {
      measured: pooledMs / directMs,
      limit: 1.5,
      unit: '×',
    });
  }
  await using pooler = await startPooler('failing');
  await using failing = await startPair(pooler.url);
  await measurePauses(sheet, failing, POOLED_FAULTS);
}

async function noteTakeover(sheet: ResultSheet, pair: ProcessPair, data: string): Promise<void> {
  const { pauseMs, keptLock } = await takeOver(pair, 'SIGKILL');
  note(sheet, `pause after SIGKILL with ${data}`, `${pauseMs.toFixed(0)} ms, lock ${keptLock ? 'kept' : 'lost'}`);
}

/** The endpoints take short turns, so that a change in the machine's load meets them alike. */
async function medianLockPairsMs(urls: readonly string[]): Promise<readonly number[]> {
  const clients = await Promise.all(urls.map((url) => connect({ endpoints: [url] })));
  try {
    const sides = clients.map((client) => ({ run: lockPair(client), medians: new Array<number>() }));
    for (const { run } of sides) await loop({ inFlight: 1, durationMs: WARM_UP_MS }, run);
    for (let round = 0; round < LATENCY_ROUNDS; round += 1)
      for (const { run, medians } of sides)
        medians.push((await loop({ inFlight: 1, durationMs: LATENCY_ROUND_MS }, run)).latencyMs.p50);
    return sides.map(({ medians }) => summarize(medians).p50);
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

async function measureLatency(sheet: ResultSheet, pair: ProcessPair, cluster: ProcessCluster): Promise<void> {
  const leaderUrl = cluster.url(await cluster.leader());
  await fill(leaderUrl, KEYS);
  const urls = [leaderUrl, pair.active.url, pair.standby.url];
  const [threeMs = NaN, directMs = NaN, forwardedMs = NaN] = await medianLockPairsMs(urls);
  pair.assertRoles();
  note(
    sheet,
    'median lock pair on three nodes; direct; through a standby',
    [threeMs, directMs, forwardedMs].map((ms) => `${ms.toFixed(3)} ms`).join('; '),
  );
  sheet.atMost('lock pair, against three nodes', { measured: directMs / threeMs, limit: 0.5, unit: '×' });
  sheet.atMost('lock pair through a standby, against direct', {
    measured: forwardedMs / directMs,
    limit: 1.3,
    unit: '×',
  });
}

async function measurePauses(
  sheet: ResultSheet,
  pair: ProcessPair,
  faults: typeof FAULTS | typeof POOLED_FAULTS,
): Promise<void> {
  for (const { name, signal, limitMs } of faults) {
    const pauses: number[] = [];
    for (let round = 0; round < FAULT_ROUNDS; round += 1) {
      const { pauseMs, keptLock } = await takeOver(pair, signal);
      if (!keptLock) throw new Error(`a lock was lost through ${name}`);
      pauses.push(Math.round(pauseMs));
      await pair.replaceActive();
    }
    note(sheet, `pauses of writes, ${name}`, `${pauses.join(', ')} ms`);
    sheet.atMost(`longest pause of writes, ${name}`, { measured: Math.max(...pauses), limit: limitMs, unit: 'ms' });
  }
}

/** The pause is the longer of two clients': one that knows both processes, and one that knows only the standby. */
async function takeOver(pair: ProcessPair, signal: NodeJS.Signals): Promise<{ pauseMs: number; keptLock: boolean }> {
  const { active, standby } = pair;
  await using direct = await connect({ endpoints: [active.url, standby.url], ...PATIENT });
  await using forwarded = await connect({ endpoints: [standby.url], ...PATIENT });
  const lock = await direct.lock(`held/${active.program.child.pid}`).acquire();
  let endMs = Infinity;
  const write = async (client: Latchkey): Promise<number> => {
    const acknowledgedMs: number[] = [];
    while ((acknowledgedMs.at(-1) ?? 0) < endMs) {
      await client.kv.put('pulse', 'x');
      acknowledgedMs.push(performance.now());
      await sleep(WRITE_INTERVAL_MS);
    }
    return longestGapMs(acknowledgedMs, 0);
  };
  const fault = async (): Promise<void> => {
    await sleep(AROUND_FAULT_MS);
    pair.assertRoles();
    active.program.child.kill(signal);
    await standby.program.printed(/is now active/);
    endMs = performance.now() + AROUND_FAULT_MS;
  };
  const [, ...pauses] = await Promise.all([fault(), write(direct), write(forwarded)]);
  await active.program.stop('SIGKILL');
  return { pauseMs: Math.max(...pauses), keptLock: !lock.signal.aborted };
}

async function measureIdleLoad(sheet: ResultSheet, counter: StatementCounter, server: string): Promise<void> {
  await sleep(SETTLE_MS);
  const [before, fromMs] = [counter.statements, performance.now()];
  let connections = 0;
  for (let sample = 0; sample < IDLE_SAMPLES; sample += 1) {
    await sleep(1_000);
    const { rows } = await query(
      server,
      "SELECT FROM pg_stat_activity WHERE datname = 'idle' AND backend_type = 'client backend'",
    );
    connections = Math.max(connections, rows.length);
  }
  if (counter.statements === before) throw new Error('no heartbeat was counted');
  const perSecond = (1_000 * (counter.statements - before)) / (performance.now() - fromMs);
  sheet.atMost('statements of an idle pair', { measured: perSecond, limit: 5, unit: 'a second' });
  sheet.atMost('connections of an idle pair', { measured: connections, limit: 6, unit: '' });
}

async function measureIdleCpu(sheet: ResultSheet, { active, standby }: ProcessPair): Promise<void> {
  const cpuSeconds = async (): Promise<number> => {
    const usages = await Promise.all(
      [active, standby].map(({ program }) => readProcessUsage(program.child.pid ?? NaN)),
    );
    return usages.reduce((sum, usage) => sum + usage.cpuSeconds, 0);
  };
  await sleep(SETTLE_MS);
  const before = await cpuSeconds();
  await sleep(IDLE_SAMPLES * 1_000);
  const share = ((await cpuSeconds()) - before) / IDLE_SAMPLES;
  note(sheet, 'CPU of an idle pair, without Postgres', `${(100 * share).toFixed(1)} % of a core`);
}

/** RSS includes the pages of Node's own executable, which all Node processes of a machine share. */
async function measureMemory(sheet: ResultSheet, pair: ProcessPair): Promise<void> {
  pair.assertRoles();
  for (const role of ['active', 'standby'] as const) {
    const pid = pair[role].program.child.pid ?? NaN;
    sheet.atMost(`idle memory (RSS), ${role}`, {
      measured: (await readProcessUsage(pid)).rssBytes / MIB,
      limit: 100,
      unit: 'MiB',
    });
    note(sheet, `idle memory (PSS), ${role}`, `${((await readMemoryBytes([pid])) / MIB).toFixed(0)} MiB`);
  }
}

async function fill(url: string, count: number): Promise<void> {
  await using client = await connect({ endpoints: [url], ...PATIENT });
  await new FilledKeys(count, VALUE_BYTES).fill(client);
}

function note(sheet: ResultSheet, name: string, value: string): void {
  sheet.record(name, value);
  console.log(`measured     ${name}: ${value}`);
}

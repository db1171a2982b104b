import { Command } from 'commander';
import { chmod, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inTurns } from '../builds/measure-builds.js';
import { VALUE_BYTES } from '../comparison/bench-data.js';
import { CpuMeter } from '../comparison/cpu-meter.js';
import { positiveInteger } from '../option-parsers.js';
import { ALL_SYSTEMS } from '../peers/all-systems.js';
import { requireProgram } from '../peers/installed-program.js';
import type { Cluster } from '../peers/system.js';
import { summarize } from '../statistics.js';
import { runWrk, writeWrkScript, type WrkRequest } from './wrk.js';

const KEYS = Array.from({ length: 1_000 }, (_, index) => `key-${index}`);
const VALUE = 'v'.repeat(VALUE_BYTES);
/** Long, because a node's code is compiled only after some thousands of commits. */
const WARM_UP_SECONDS = 15;
/** Under root, Latchkey's Postgres runs as another user, and must reach its data. */
const DIRECTORY_MODE = 0o755;

type Operation = 'put' | 'get';
type Options = { readonly connections: number; readonly seconds: number; readonly rounds: number };
type Subject = { readonly name: keyof typeof REQUESTS; readonly cluster: Cluster; readonly script: string };
type Turn = { readonly perSecond: number; readonly cpuUs: number };

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** Both kinds of get are linearizable. */
const REQUESTS = {
  latchkey: (operation: Operation, key: string): WrkRequest =>
    operation === 'put'
      ? { method: 'PUT', path: `/v1/kv/${key}`, body: { value: VALUE } }
      : { method: 'GET', path: `/v1/kv/${key}` },
  etcd: (operation: Operation, key: string): WrkRequest =>
    operation === 'put'
      ? { method: 'POST', path: '/v3/kv/put', body: { key: base64(key), value: base64(VALUE) } }
      : { method: 'POST', path: '/v3/kv/range', body: { key: base64(key) } },
};

export function httpCommand(): Command {
  return new Command('http')
    .description(
      "HTTP puts and gets under wrk, in turns with etcd's JSON gateway; needs both programs; under 3 minutes",
    )
    .option('--connections <count>', 'to the leader', positiveInteger, 64)
    .option('--seconds <count>', 'of each turn', positiveInteger, 3)
    .option('--rounds <count>', 'turns of each system', positiveInteger, 5)
    .action(measureHttp);
}

async function measureHttp(options: Options): Promise<void> {
  const [wrk, etcd] = [requireProgram('wrk'), await ALL_SYSTEMS.etcd.version()];
  console.log(`${wrk}, ${options.connections} connections, etcd ${etcd}; medians of ${options.rounds} turns`);
  const root = await mkdtemp(join(tmpdir(), 'bench-http-'));
  const subjects: Subject[] = [];
  try {
    await chmod(root, DIRECTORY_MODE);
    for (const name of ['latchkey', 'etcd'] as const) {
      await mkdir(join(root, name));
      const cluster = await ALL_SYSTEMS[name].create(join(root, name), { isBulkLoaded: false });
      subjects.push({ name, cluster, script: join(root, `${name}.lua`) });
      await cluster.start();
    }
    // The puts make the keys that the gets read.
    for (const operation of ['put', 'get'] as const) await compare(operation, subjects, options);
  } finally {
    for (const { cluster } of subjects) await cluster.stop();
    await rm(root, { recursive: true, force: true });
  }
}

async function compare(operation: Operation, subjects: readonly Subject[], options: Options): Promise<void> {
  for (const subject of subjects) {
    const requests = KEYS.map((key) => REQUESTS[subject.name](operation, key));
    await writeWrkScript(subject.script, requests);
    await turn(subject, { ...options, seconds: WARM_UP_SECONDS });
  }
  const turns = await inTurns(subjects, options.rounds, (subject) => turn(subject, options));
  const [own = [], other = []] = turns;
  const { p50, min, max } = summarize(own.map(({ perSecond }, at) => perSecond / (other[at]?.perSecond ?? Number.NaN)));
  console.log(`\n${operation}: ${p50.toFixed(2)}× etcd (${min.toFixed(2)} to ${max.toFixed(2)})`);
  for (const [at, { name }] of subjects.entries()) {
    const median = (of: keyof Turn): string => summarize(turns[at]?.map((each) => each[of]) ?? []).p50.toFixed(0);
    console.log(
      `  ${name.padEnd(8)} ${median('perSecond').padStart(6)} /s, ${median('cpuUs')} µs of all servers' CPU each`,
    );
  }
}

async function turn({ cluster, script }: Subject, options: Options): Promise<Turn> {
  const { clientUrl: url = '' } = await cluster.settledLeader();
  const meter = await CpuMeter.start(cluster);
  const { count, perSecond } = await runWrk({ ...options, url, script });
  return { perSecond, cpuUs: ((await meter.stop()).serverSeconds * 1e6) / count };
}

import { join } from 'node:path';
import { connect } from '@latchkey/sdk';
import { cpuMsOf, throttle } from '../../../../test/support/cpu-throttle.js';
import { waitFor } from '../../../../test/support/wait-for.js';
import { ProcessCluster } from '../cluster/process-cluster.js';
import type { ResultSheet } from '../durability/result-sheet.js';
import { summarize } from '../statistics.js';
import { ProcessPair } from './process-pair.js';
import { query } from './query.js';

/** Just below the 110,000 revisions at which the default history is compacted. */
const LOCK_PAIRS = 54_000;
const WORKERS = 50;
const ROUNDS = 5;
const SMALL_CORES = 0.1;
const PATIENCE_MS = 120_000;

type Takeover = Record<'renewalCpuMs' | 'writeCpuMs' | 'renewalMs' | 'writeMs', number> & { keptLock: boolean };

/** Crashes with a full history. @param baseline the folder of another built checkout, which takes turns with this one */
export async function measureFullHistory(sheet: ResultSheet, baseline?: string): Promise<void> {
  await using cluster = await ProcessCluster.start();
  await Promise.all(cluster.ids.map((id) => cluster.member(id).endNode('SIGKILL')));
  await using own = await startFilled(cluster, 'own');
  await using other = baseline === undefined ? null : await startFilled(cluster, 'baseline', baseline);
  const [ours, theirs]: [Takeover[], Takeover[]] = [[], []];
  for (let round = 0; round < ROUNDS; round += 1) {
    ours.push(await crash(own));
    if (other !== null) theirs.push(await crash(other));
  }
  const small = await crash(own, SMALL_CORES);
  const results = { ours, theirs, small, smallOfBaseline: other && (await crash(other, SMALL_CORES)) };
  sheet.record('takeovers with a full history', results);
  for (const [name, rows] of Object.entries(results))
    for (const row of [rows ?? []].flat()) console.log(`measured     full history, ${name}: ${JSON.stringify(row)}`);
  sheet.atLeast(`locks kept on ${SMALL_CORES} core`, { measured: Number(small.keptLock), limit: 1, unit: '' });
  if (other === null) return;
  const ratio = (figure: 'renewalCpuMs' | 'writeMs'): number =>
    summarize(ours.map((each) => each[figure])).p50 / summarize(theirs.map((each) => each[figure])).p50;
  sheet.atMost('CPU to the first renewal, against the baseline', {
    measured: ratio('renewalCpuMs'),
    limit: 0.2,
    unit: '×',
  });
  sheet.atMost('pause of writes, against the baseline', { measured: ratio('writeMs'), limit: 0.5, unit: '×' });
}

async function startFilled(cluster: ProcessCluster, name: string, checkout?: string): Promise<ProcessPair> {
  const server = cluster.member('n1').databaseUrl;
  await query(server, `CREATE DATABASE ${name}`);
  const url = Object.assign(new URL(server), { pathname: name });
  const pair = await ProcessPair.start(url, { XDG_STATE_HOME: join(cluster.directory, name) }, checkout);
  await fillHistory(pair, url);
  return pair;
}

/** Resolves once a checkpoint has the whole history. */
export async function fillHistory(pair: ProcessPair, url: URL): Promise<void> {
  await using client = await connect({ endpoints: [pair.active.url], requestTimeoutMs: PATIENCE_MS });
  const work = async (_: unknown, worker: number): Promise<void> => {
    for (let count = 0; count < LOCK_PAIRS / WORKERS; count += 1)
      await (await client.lock(`orders/${worker}-${count}`).acquire()).release();
  };
  await Promise.all(Array.from({ length: WORKERS }, work));
  const saved = 'SELECT FROM latchkey.checkpoint, latchkey.store WHERE snapshot_index = last_index';
  await waitFor('a checkpoint', async () => (await query(url.href, saved)).rows[0] ?? null, PATIENCE_MS);
}

/** Counts from the kill, so the figures include the claim. */
async function crash(pair: ProcessPair, cores?: number): Promise<Takeover> {
  const { active, standby } = pair;
  await using client = await connect({ endpoints: [active.url, standby.url], requestTimeoutMs: PATIENCE_MS });
  const lock = await client.lock(`held/${active.program.child.pid}`).acquire();
  const granted = await fetch(`${active.url}/v1/leases`, { method: 'POST', body: '{"ttlMs": 60000}' });
  const { id } = (await granted.json()) as { id: string };
  pair.assertRoles();
  using _limit = cores === undefined ? null : throttle(standby.program, cores);
  const [cpuMs, atMs] = [cpuMsOf(standby.program), performance.now()];
  await active.program.stop('SIGKILL');
  const put = async (path: string, body: string): Promise<[number, number]> => {
    const attempt = async (): Promise<true | null> =>
      (await fetch(standby.url + path, { method: 'PUT', body })).ok || null;
    await waitFor(path, attempt, PATIENCE_MS);
    return [cpuMsOf(standby.program) - cpuMs, Math.round(performance.now() - atMs)];
  };
  const [[renewalCpuMs, renewalMs], [writeCpuMs, writeMs]] = await Promise.all([
    put(`/v1/leases/${id}/keepalive`, '{}'),
    put('/v1/kv/pulse', '{"value": "x"}'),
  ]);
  await pair.replaceActive();
  return { renewalCpuMs, writeCpuMs, renewalMs, writeMs, keptLock: !lock.signal.aborted };
}

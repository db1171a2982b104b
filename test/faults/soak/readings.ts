import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from 'pg';
import type { ProcessCluster } from '../cluster/process-cluster.js';
import { readProcessUsage } from '../../support/measuring/process-usage.js';
import { summarize } from '../../support/measuring/statistics.js';
import type { Reading } from './soak-report.js';

const MEBIBYTE = 2 ** 20;
const QUERY_LIMIT_MS = 10_000;
const READS = 20;

/** The flags that make a process report its heap to `folder`. */
export function probeFlags(folder: string, everyMs: number): readonly string[] {
  const probe = new URL('./heap-probe.js', import.meta.url);
  probe.search = new URLSearchParams({ folder, everyMs: String(everyMs) }).toString();
  return ['--expose-gc', '--import', probe.href];
}

export async function readProcess(subject: string, pid: number, probeFolder: string): Promise<Reading> {
  const probed = join(probeFolder, `${pid}.json`);
  const levels = {
    ...(existsSync(probed) ? (JSON.parse(readFileSync(probed, 'utf8')) as Reading['levels']) : {}),
    'RSS MiB': Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024,
    descriptors: readdirSync(`/proc/${pid}/fd`).length,
    'CPU seconds': (await readProcessUsage(pid)).cpuSeconds,
  };
  return { subject, pid, levels };
}

/** With the time that the node takes to confirm that it is up to date. */
export async function readNode(cluster: ProcessCluster, id: string, probeFolder: string): Promise<Reading> {
  const { pid } = cluster.member(id);
  if (pid === null) throw new Error(`${id} does not run`);
  const reading = await readProcess(id, pid, probeFolder);
  const times: number[] = [];
  while (times.length < READS) {
    const startMs = performance.now();
    await cluster.call(id, '/readyz');
    times.push(performance.now() - startMs);
  }
  return { ...reading, levels: { ...reading.levels, 'readyz p50 ms': summarize(times).p50 } };
}

/** Tables and indexes with their waste, without the write-ahead log, whose size Postgres bounds by itself. */
export async function readStore(cluster: ProcessCluster, id: string): Promise<Reading> {
  const client = new Client({
    connectionString: cluster.member(id).databaseUrl,
    connectionTimeoutMillis: QUERY_LIMIT_MS,
    query_timeout: QUERY_LIMIT_MS,
  });
  // The query rejects as well when its Postgres is killed.
  client.on('error', () => undefined);
  try {
    // A node that is still loading reports no keys.
    await cluster.call(id, '/readyz');
    await client.connect();
    const { rows } = await client.query<{ size: string }>('SELECT pg_database_size(current_database()) AS size');
    const { quota } = await cluster.call<{ quota: { dataBytes: number; keyCount: number } }>(id, '/v1/status');
    const levels = {
      'database MiB': Number(rows[0]?.size) / MEBIBYTE,
      'live data KiB': quota.dataBytes / 1024,
      keys: quota.keyCount,
    };
    return { subject: `store of ${id}`, levels };
  } finally {
    await client.end();
  }
}

export function readLatencies(successesMs: Readonly<Record<string, readonly number[]>>): Reading {
  const levels: Record<string, number> = {};
  for (const kind of ['new lock', 'contended lock', 'put and get', 'lease', 'short watch', 'sync']) {
    const { count, p50, p99 } = summarize(successesMs[kind] ?? []);
    if (count > 0) levels[`${kind} p50 ms`] = p50;
    if (count > 1) levels[`${kind} p99 ms`] = p99;
  }
  return { subject: 'latency', levels };
}

import { execFileSync } from 'node:child_process';
import type * as Sdk from '@latchkey/sdk';
import { waitFor } from '../../support/wait-for.js';
import { httpCall, type RecordedCall } from '../http-call.js';
import { readViews } from '../sql-views.js';
import { idempotentWrite, LEASE_TTL_MS, readsOf, writePhase } from './workload.js';

export type RunningNode = {
  readonly id: string;
  readonly url: string;
  readonly databaseUrl: string;
  readonly pid: number;
};
/** Contents by file name. Anything but text and bytes is saved as JSON. */
export type Fixtures = Record<string, unknown>;

/** Fills an empty cluster, and returns its dumps, a backup and the answers that it gives about its data. */
export async function captureData(sdk: typeof Sdk, nodes: readonly RunningNode[]): Promise<Fixtures> {
  const endpoints = nodes.map((node) => node.url);
  const [url = ''] = endpoints;
  const holder = await sdk.connect({ endpoints, sessionTtlMs: LEASE_TTL_MS });
  const waiter = await sdk.connect({ endpoints, sessionTtlMs: LEASE_TTL_MS });
  const compacted = await holder.kv.put('compacted', 'forgotten');
  const kept = await holder.kv.put('compacted', 'kept');
  await holder.kv.compact(kept.revision);
  await writePhase('checkpoint', { sdk, holder, waiter });
  await httpCall(url, idempotentWrite('checkpoint'));
  // A backup makes its node save a checkpoint.
  for (const endpoint of endpoints) await downloadBackup(endpoint);
  await writePhase('tail', { sdk, holder, waiter });
  const { revision } = (await httpCall(url, idempotentWrite('tail'))).body;
  for (const endpoint of endpoints) await httpCall(endpoint, { path: '/v1/kv/compacted' });
  const { stateHash } = (await httpCall(url, { path: '/v1/status' })).body;

  const fixtures = await dumpStores(nodes);
  fixtures['cluster.backup'] = await waitFor('a backup', () => downloadBackup(url));
  const views = await readViews(nodes[0]?.databaseUrl ?? '');
  const versions = (views['key_history']?.rows ?? []) as { key: string; revision: number }[];
  const leases = (views['leases']?.rows ?? []).map((row) => String(row['lease']));
  const reads = readsOf([{ key: 'compacted', revision: compacted.revision }, ...versions], leases);
  const calls: RecordedCall[] = [];
  for (const call of [idempotentWrite('checkpoint'), idempotentWrite('tail'), ...reads]) {
    calls.push({ ...call, answer: await httpCall(url, call) });
  }
  return { ...fixtures, 'expected.json': { revision, stateHash, calls }, 'views.json': views };
}

async function downloadBackup(url: string): Promise<Uint8Array> {
  const response = await fetch(`${url}/v1/backup`);
  if (!response.ok) throw new Error(`backup failed: ${await response.text()}`);
  return new Uint8Array(await response.arrayBuffer());
}

/** Pauses the nodes, so that the dumps are what a power cut would have left. */
async function dumpStores(nodes: readonly RunningNode[]): Promise<Fixtures> {
  const dumps: Fixtures = {};
  for (const { pid } of nodes) process.kill(pid, 'SIGSTOP');
  try {
    for (const { id, databaseUrl } of nodes) {
      const keys = (await readViews(databaseUrl))['keys']?.rows ?? [];
      if (keys.some((row) => row['key'] === 'tail/text')) {
        throw new Error(`a periodic checkpoint of ${id} absorbed the log tail; run the capture again`);
      }
      const dump = execFileSync('pg_dump', ['--schema=latchkey', '--inserts', '--no-owner', databaseUrl], {
        encoding: 'utf8',
      });
      // Without psql's meta-commands any client can load it.
      dumps[`${id}.sql`] = dump.replaceAll(/^(--.*|\\(un)?restrict .*|)\n/gm, '');
    }
  } finally {
    for (const { pid } of nodes) process.kill(pid, 'SIGCONT');
  }
  return dumps;
}

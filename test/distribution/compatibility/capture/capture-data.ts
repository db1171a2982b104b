import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type * as Sdk from '@latchkey/sdk';
import { BEHAVIOURS } from '../../../../libs/state-machine/src/migrations/behaviour-flags.js';
import { waitFor } from '../../../support/wait-for.js';
import type { StorePlace } from '../build-stores.js';
import { bearer, httpCall, type HttpCall, type RecordedCall } from '../http-call.js';
import { readViews } from '../sql-views.js';
import { FLEET_READS, writeFleet } from './fleet-workload.js';
import { writeJobs } from './job-workload.js';
import { writePlans, writeSharedEntries } from './plan-workload.js';
import {
  idempotentWrite,
  invalidWrite,
  LEASE_TTL_MS,
  PHASES,
  readsOf,
  SHORT_TOKEN_TTL_MS,
  takeTimedLocks,
  writePhase,
  type Clients,
  type Phase,
} from './workload.js';

export type RunningNode = {
  readonly id: string;
  readonly url: string;
  /** Undefined unless the store is Postgres. */
  readonly databaseUrl: string | undefined;
  readonly directory: string;
  readonly pid: number;
};
/** Contents by file name. Anything but text and bytes is saved as JSON. */
export type Files = Record<string, unknown>;

export const START_TIMEOUT_MS = 120_000;
/** More than the first segment of an embedded store holds. */
const LARGE_VALUE = 'x'.repeat(300_000);
const CHECKPOINT_INTERVAL_MS = 10_000;
const MAX_ATTEMPTS = 5;

class AbsorbedTailError extends Error {}

/** Repeats a capture on a new cluster if its tail did not fit between two checkpoints, as happens on a busy machine. */
export async function untilTailFits(capture: () => Promise<Files>): Promise<Files> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await capture();
    } catch (error) {
      if (!(error instanceof AbsorbedTailError) || attempt === MAX_ATTEMPTS) throw error;
      console.error('a periodic checkpoint absorbed the log tail; trying again');
    }
  }
}

export async function isReady(url: string): Promise<boolean> {
  // The id is null until the leader has raised the cluster version.
  return (await fetch(`${url}/readyz`)).ok && (await httpCall(url, { path: '/v1/status' })).body['historyId'] !== null;
}

/** Fills an empty cluster, and returns its stores, a backup and the responses that it gives about its data. */
export async function captureData(
  sdk: typeof Sdk,
  cli: string,
  nodes: readonly RunningNode[],
  compactedValue = LARGE_VALUE,
): Promise<Files> {
  await alignCheckpoints(nodes);
  const endpoints = nodes.map((node) => node.url);
  const [url = ''] = endpoints;
  const token = String((await httpCall(url, { method: 'POST', path: '/v1/auth/enable' })).body['token']);
  const clients = await connectClients(sdk, endpoints, token);
  const { holder, http } = clients;
  const compacted = await holder.kv.put('compacted', compactedValue);
  const kept = await holder.kv.put('compacted', 'kept');
  await holder.kv.compact(kept.revision);
  const jobs = await writeJobs(await clients.connect({ clientName: 'jobs' }), { entry: cli, url, token });
  const phaseReads = await writeAll('checkpoint', clients);
  await httpCall(url, idempotentWrite('checkpoint'), token);
  const checkpointIndexes = (): Promise<number[]> =>
    Promise.all(
      endpoints.map(async (at) => Number((await httpCall(at, { path: '/v1/status' }, token)).body['checkpointIndex'])),
    );
  const tailStart = Number((await http('GET', '/v1/status'))['appliedIndex']);
  // Right after a checkpoint, the tail has the most time before the next one.
  await waitFor(
    'checkpoints',
    async () => Math.min(...(await checkpointIndexes())) >= tailStart || null,
    START_TIMEOUT_MS,
  );
  phaseReads.push(...(await writeAll('tail', clients)));
  const revision = Number((await httpCall(url, idempotentWrite('tail'), token)).body['revision']);
  for (const endpoint of endpoints) await httpCall(endpoint, { path: '/v1/kv/compacted' }, token);
  const { stateHash } = await http('GET', '/v1/status');

  if (Math.max(...(await checkpointIndexes())) > tailStart) {
    await clients.close();
    throw new AbsorbedTailError('a periodic checkpoint absorbed the log tail; run the capture on an idle machine');
  }
  const files = copyStores(nodes);
  files['cluster.backup'] = await waitFor('a backup', () => downloadBackup(url, token));
  if (nodes[0]?.databaseUrl !== undefined) files['views.json'] = await readViews(nodes[0].databaseUrl);
  const versions = [{ key: 'compacted', revision: compacted.revision }];
  for await (const event of holder.kv.watch({ prefix: '' }, { fromRevision: kept.revision + 1 })) {
    if (event.type === 'put' || event.type === 'delete') versions.push(event);
    if (event.revision === revision) break;
  }
  const leases = ((await http('GET', '/v1/leases'))['leases'] as { id: string }[]).map(({ id }) => id);
  const writes = [...PHASES.map(idempotentWrite), ...PHASES.map(invalidWrite)];
  const reads = [...readsOf(versions, leases), ...FLEET_READS, ...phaseReads];
  await pause(SHORT_TOKEN_TTL_MS);
  const calls: RecordedCall[] = [];
  for (const call of [...writes, ...reads]) calls.push({ ...call, answer: await httpCall(url, call, token) });
  // Otherwise they would reconnect to the next cluster on these ports.
  await clients.close();
  return { ...files, 'jobs.json': jobs, 'expected.json': { revision, stateHash, token, calls } };
}

/** Nodes save in turn, which leaves the tail a third of the interval. After a freeze, all of their timers fire together. */
async function alignCheckpoints(nodes: readonly RunningNode[]): Promise<void> {
  for (const { pid } of nodes) process.kill(pid, 'SIGSTOP');
  await pause(CHECKPOINT_INTERVAL_MS);
  for (const { pid } of nodes) process.kill(pid, 'SIGCONT');
  for (const { id, url } of nodes)
    await waitFor(id, async () => (await fetch(`${url}/v1/kv?prefix=`)).ok || null, START_TIMEOUT_MS);
}

async function writeAll(phase: Phase, clients: Clients): Promise<HttpCall[]> {
  const reads = await writePhase(phase, clients);
  const version = Number((await clients.http('GET', '/v1/status'))['clusterVersion']);
  // Together, because the tail must fit between two checkpoints.
  const [fleetReads] = await Promise.all([
    writeFleet(phase, clients),
    writePlans(phase, clients),
    version >= BEHAVIOURS.timedLocks ? takeTimedLocks(phase, clients) : null,
    writeSharedEntries(phase, clients),
  ]);
  return [...reads, ...fleetReads];
}

async function connectClients(sdk: typeof Sdk, endpoints: readonly string[], token: string): Promise<Clients> {
  const http: Clients['http'] = async (method, path, body) => {
    const answer = await httpCall(endpoints[0] ?? '', { method, path, body }, token);
    if (answer.status !== 200) throw new Error(`${method} ${path}: ${JSON.stringify(answer)}`);
    return answer.body;
  };
  await http('POST', '/v1/auth/roles', {
    name: 'worker',
    grants: [{ permission: 'lock', resource: 'lock', name: '*' }],
  });
  const worker = String((await http('POST', '/v1/auth/tokens', { identity: 'worker', roles: ['worker'] }))['token']);
  const options = { endpoints, sessionTtlMs: LEASE_TTL_MS };
  const connected: Sdk.Latchkey[] = [];
  const connect: Clients['connect'] = async (own) => {
    const client = await sdk.connect({ ...options, token, ...own });
    connected.push(client);
    return client;
  };
  const close = async (): Promise<void> => void (await Promise.all(connected.map((client) => client.close())));
  return { sdk, http, connect, close, holder: await connect({}), waiter: await connect({ token: worker }) };
}

async function downloadBackup(url: string, token: string): Promise<Uint8Array> {
  const response = await fetch(`${url}/v1/backup`, { headers: bearer(token) });
  if (!response.ok) throw new Error(`backup failed: ${await response.text()}`);
  return new Uint8Array(await response.arrayBuffer());
}

/** Pauses the nodes, so that the copies are what a power cut would have left. */
function copyStores(nodes: readonly RunningNode[]): Files {
  const files: Files = {};
  for (const { pid } of nodes) process.kill(pid, 'SIGSTOP');
  try {
    for (const { id, databaseUrl, directory } of nodes)
      Object.assign(files, copyStore(id, databaseUrl === undefined ? { dataDir: directory } : { databaseUrl }));
  } finally {
    for (const { pid } of nodes) process.kill(pid, 'SIGCONT');
  }
  return files;
}

/** The dump or the files of a store, under names that start with `name`. */
export function copyStore(name: string, { databaseUrl, dataDir = '' }: StorePlace): Files {
  if (databaseUrl !== undefined) return { [`${name}.sql`]: dump(databaseUrl) };
  const files = readdirSync(dataDir).filter((file) => /\.(mdb|segment|json)$/.test(file));
  return Object.fromEntries(files.map((file) => [`${name}.${file}`, readFileSync(join(dataDir, file))]));
}

function dump(databaseUrl: string): string {
  const flags = ['--schema=latchkey', '--inserts', '--no-owner'];
  // Without psql's meta-commands any client can load it.
  return execFileSync('pg_dump', [...flags, databaseUrl], { encoding: 'utf8' }).replaceAll(
    /^(--.*|\\(un)?restrict .*|)\n/gm,
    '',
  );
}

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect } from 'vitest';
import { findFreePort } from '../../postgres/free-port.js';
import type { StorageKind } from '../../cluster/cluster-description.js';
import type { Environment } from '../../cluster/node-environment.js';
import { readClusterFile } from '../../cluster/cluster-file.js';
import { planCluster, writeClusterFile } from '../cluster-plan.js';
import { ClusterSupervisor } from '../cluster-supervisor.js';
import { waitForCluster } from '../cluster-view.js';
import { dataDirectory, type DataDirectory } from '../data-directory.js';
import type { DatabaseStarter } from '../embedded-database.js';

const FAKE_NODE = fileURLToPath(new URL('./fake-node.mjs', import.meta.url));
export const LIMIT_MS = 60_000;
const NODE_COUNT = 2;

export let data: DataDirectory;
let supervisor: ClusterSupervisor | null = null;

/** Gives each test of the calling file a new `data` directory, and stops its supervisor. */
export function useDataDirectory(): void {
  beforeEach(() => {
    data = dataDirectory(mkdtempSync(join(tmpdir(), 'latchkey-up-')));
  });
  afterEach(async () => {
    await supervisor?.stop();
    supervisor = null;
    rmSync(data.root, { recursive: true });
  });
}

export type Happening = { readonly order: string[]; readonly died: [string, number | null][] };

/** No database runs; what counts here is when it is started and stopped. */
export function fakeDatabases({ order }: Happening): DatabaseStarter {
  return ({ dataDirectory: directory, port = 5_000 }) => {
    const id = directory.split('/').at(-2) ?? '';
    order.push(`start database ${id}`);
    const stop = (): Promise<void> => {
      order.push(`stop database ${id}`);
      return Promise.resolve();
    };
    const exited = new Promise<void>(() => undefined);
    return Promise.resolve({ url: `postgres://fake/${id}`, port, pid: process.pid, exited, stop });
  };
}

type SuperviseOptions = {
  readonly nodeCount?: number;
  readonly notices?: string[];
  /** By node id. They are not written to the cluster file. */
  readonly settings?: Readonly<Record<string, Record<string, string>>>;
};

export async function supervise(
  storage: StorageKind,
  environment: Environment = {},
  startDatabase?: DatabaseStarter,
  { nodeCount = NODE_COUNT, notices = [], settings = {} }: SuperviseOptions = {},
): Promise<{ supervisor: ClusterSupervisor; happening: Happening }> {
  const happening: Happening = { order: [], died: [] };
  const description = planCluster(data, { nodeCount, storage, clientPort: 1, peerPort: 1 });
  writeClusterFile(data, description);
  const nodes = await Promise.all(
    description.nodes.map(async (node) => ({
      ...node,
      settings: settings[node.id] ?? node.settings,
      client: { host: '127.0.0.1', port: await findFreePort() },
    })),
  );
  supervisor = new ClusterSupervisor({
    data,
    description: { ...description, nodes },
    serverEntry: FAKE_NODE,
    startDatabase: startDatabase ?? fakeDatabases(happening),
    environment: { PATH: process.env['PATH'], ...environment },
    onNotice: (id, { message }) => notices.push(`${id}: ${message}`),
    onDied: ({ id, exit, restartInMs }) => {
      happening.order.push(`${id} died by ${exit.signal ?? exit.code}`);
      happening.died.push([id, restartInMs]);
    },
  });
  return { supervisor, happening };
}

export function writtenClusterId(): string {
  return readClusterFile(data.clusterFile).clusterId;
}

export async function startAndWait(started: ClusterSupervisor): Promise<void> {
  await untilServing(started);
  started.startCompleted();
}

export async function untilServing(started: ClusterSupervisor): Promise<void> {
  await started.start();
  const endpoints = started.states.map((node) => ({ id: node.id, url: node.clientUrl }));
  const clusterId = writtenClusterId();
  const awaited = { clusterId, endpoints: () => endpoints, patienceMs: LIMIT_MS, onWaiting: () => undefined };
  expect(await waitForCluster(awaited, AbortSignal.timeout(LIMIT_MS))).toMatchObject({ leaderId: 'n1' });
}

export function writtenState(): { readonly nodes: readonly { readonly process: { readonly pid: number } | null }[] } {
  return JSON.parse(readFileSync(data.stateFile, 'utf8')) as ReturnType<typeof writtenState>;
}

export function pidOf(started: ClusterSupervisor, at: number): number {
  return started.states[at]?.process?.pid ?? 0;
}

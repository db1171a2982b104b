import { existsSync } from 'node:fs';
import { CliError, failure, messageOf } from '../cli-error.js';
import type { ClusterDescription, StorageKind } from '../cluster/cluster-description.js';
import type { Environment } from '../cluster/node-environment.js';
import { EXIT_CODE, type ExitCode } from '../exit-code.js';
import {
  hasStoredData,
  ignoreOwnFiles,
  neededPorts,
  planCluster,
  removeCluster,
  writeClusterFile,
  type PlanOptions,
} from './cluster-plan.js';
import { ClusterSupervisor } from './cluster-supervisor.js';
import type { NodeState } from './cluster-state.js';
import { waitForCluster, type AwaitedCluster, type ClusterView } from './cluster-view.js';
import { dataDirectory, makeDirectory, type DataDirectory } from './data-directory.js';
import { encryptionKeyFile, newKeyWarning } from './default-encryption-key.js';
import type { DatabaseStarter } from './embedded-database.js';
import { assertPortsFree } from './free-ports.js';
import { acquireInstanceLock } from './instance-lock.js';
import { stopLeftovers } from './leftover-processes.js';
import { adminCredentials, ensureCredentials } from './local-security.js';
import { aborted, listenForStop, type StopSignals } from '../processes/stop-signals.js';
import { chooseStorage } from './storage-choice.js';
import type { UpReport } from './up-report.js';

/** How long to wait for the remaining nodes once a majority is ready. `up` then names them and continues. */
const STRAGGLER_PATIENCE_MS = 10_000;
/** `up` exits this long after a second Ctrl-C. The next `up` stops any remaining processes. */
const FORCED_EXIT_MS = 3_000;

export type UpOptions = Omit<PlanOptions, 'storage'> & {
  /** Null: see `chooseStorage`. */
  readonly storage: StorageKind | null;
  readonly dataPath: string;
  /** Deletes the existing cluster first. */
  readonly fresh: boolean;
  readonly onDefaultPorts: boolean;
};

export type UpSurroundings = {
  readonly startDatabase: DatabaseStarter;
  readonly serverEntry: string;
  readonly environment: Environment;
  readonly report: UpReport;
};

/**
 * Runs a cluster until it is told to stop, and leaves no process behind.
 * @throws CliError with one line, when it cannot start
 */
export async function runUp(options: UpOptions, surroundings: UpSurroundings): Promise<ExitCode> {
  const data = dataDirectory(options.dataPath);
  makeDirectory(data.root);
  const lock = acquireInstanceLock(data);
  let supervisor: ClusterSupervisor | null = null;
  const signals = listenForStop(() => {
    supervisor?.kill();
    setTimeout(() => process.exit(EXIT_CODE.failure), FORCED_EXIT_MS).unref();
  });
  try {
    const description = await prepare(data, options, surroundings.report);
    supervisor = superviseCluster(data, description, surroundings);
    await runUntilStopped({ supervisor, description, data, options, signals, report: surroundings.report });
    return EXIT_CODE.ok;
  } finally {
    await supervisor?.stop();
    signals.ignore();
    lock.release();
    if (signals.requested.aborted) surroundings.report.stopped(options.storage);
  }
}

async function prepare(data: DataDirectory, options: UpOptions, report: UpReport): Promise<ClusterDescription> {
  const leftovers = await stopLeftovers(data);
  if (leftovers > 0) report.progress(`stopped ${leftovers} processes that an earlier run had left behind`);
  if (options.fresh) removeCluster(data);
  const storage = await chooseStorage(data, options.storage, (line) => report.progress(line));
  const description = planCluster(data, { ...options, storage });
  ignoreOwnFiles(data);
  await assertPortsFree(neededPorts(description));
  if (description.tls !== undefined) await ensureCredentials(data, description);
  writeClusterFile(data, description);
  return description;
}

function superviseCluster(
  data: DataDirectory,
  description: ClusterDescription,
  { startDatabase, serverEntry, environment, report }: UpSurroundings,
): ClusterSupervisor {
  return new ClusterSupervisor({
    data,
    description,
    serverEntry,
    startDatabase,
    environment,
    onNotice: (id, notice) => report.notice(id, notice),
    onDied: (death) => report.died(death),
  });
}

type Run = {
  readonly supervisor: ClusterSupervisor;
  readonly description: ClusterDescription;
  readonly data: DataDirectory;
  readonly options: UpOptions;
  readonly signals: StopSignals;
  readonly report: UpReport;
};

async function runUntilStopped({ supervisor, description, data, options, signals, report }: Run): Promise<void> {
  const startedAt = performance.now();
  const { storage, clusterId } = description;
  const { length } = description.nodes;
  const nodes = length === 1 ? '1 node' : `${length} nodes`;
  report.progress(
    storage === 'memory'
      ? `starting ${nodes} in memory: no data is persisted`
      : `starting ${nodes}${length === 1 ? '' : ', each'} on its own ${storage === 'postgres' ? 'Postgres' : 'embedded store'} under ${data.root}`,
  );
  const stop = aborted(signals.requested);
  const lackedKey = hasStoredData(data) && !existsSync(encryptionKeyFile(data));
  await Promise.race([startAll(supervisor), supervisor.startFailure, stop]);
  if (lackedKey && existsSync(encryptionKeyFile(data))) report.progress(`warning: ${newKeyWarning(data)}`);
  if (signals.requested.aborted) return report.progress('stopping');

  const present = (): readonly NodeState[] => supervisor.states.filter((node) => !node.removed);
  const awaited: AwaitedCluster = {
    clusterId,
    credentials: adminCredentials(description),
    // Leaves out nodes that have no process because their database did not start.
    endpoints: () =>
      present()
        .filter((node) => node.process !== null)
        .map((node) => ({ id: node.id, url: node.clientUrl })),
    patienceMs: STRAGGLER_PATIENCE_MS,
    onWaiting: (ids) =>
      report.progress(`waiting for ${ids.join(', ') || 'a leader'}; the logs are in ${data.root}/n*/node.log`),
  };
  const view = await viewWhenReady(awaited, supervisor, signals);
  if (view === null) return report.progress('stopping');

  supervisor.startCompleted();
  for (const [id, node] of view.nodes) {
    if (node === null) report.notice(id, { level: 'warn', message: 'not ready yet; continuing without it' });
  }
  const { onDefaultPorts } = options;
  const credentials = { caFile: description.tls?.caFile, tokenFile: description.bootstrapTokenFile };
  const tookMs = performance.now() - startedAt;
  report.ready({ nodes: present(), view, tookMs, dataRoot: data.root, storage, onDefaultPorts, credentials });
  await stop;
  report.progress('stopping');
}

async function viewWhenReady(
  cluster: AwaitedCluster,
  supervisor: ClusterSupervisor,
  signals: StopSignals,
): Promise<ClusterView | null> {
  // When a node has failed, the waiting must not go on and keep this process alive.
  const over = new AbortController();
  try {
    const waiting = waitForCluster(cluster, AbortSignal.any([signals.requested, over.signal]));
    return await Promise.race([waiting, supervisor.startFailure]);
  } finally {
    over.abort();
  }
}

async function startAll(supervisor: ClusterSupervisor): Promise<void> {
  try {
    await supervisor.start();
  } catch (error) {
    throw error instanceof CliError ? error : failure(`cannot start Postgres: ${messageOf(error)}`);
  }
}

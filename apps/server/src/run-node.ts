import type { ClusterNode, Loggers, PartLogger } from '@latchkey/node-service';
import { HistoryLostError, LogStoreError } from '@latchkey/replica';
import { codeOf, messageOf } from '@latchkey/text';
import { growHeapDuring, shrinkHeap, type StartedNode } from './heap-growth.js';
import { createLoggers } from './logging/part-logger.js';
import { followDatabaseUrl } from './adapters/adapters.js';
import { startNode, type NodeEnd, type RunningNode } from './application/node-process.js';
import { readSettings } from './settings/read-settings.js';
import type { NodeSettings } from './settings/settings.js';
import { SettingsError } from './settings/settings-error.js';
import { withTrust } from './settings/with-trust.js';

/** The exit codes, by which a supervisor can tell the causes apart; see docs/reference/node-settings.md. */
const EXIT = {
  stopped: 0,
  /** The node failed while it ran, or for a reason that has no code of its own. */
  failed: 1,
  wrongSetting: 2,
  portInUse: 3,
  /** The database is missing, foreign, unsafe, corrupt, or in use by another process. */
  database: 4,
  /** The cluster has removed this node. It must not be restarted on this database. */
  removed: 5,
  /** The node's state is invalid. It should be restarted, and then resyncs from the leader. */
  historyLost: 6,
} as const;

/** The process exits after this long even if the stop has not finished. Nothing that was acknowledged is lost. */
const MAX_STOP_MS = 4_500;

/** A process whose node has stopped may be about to take over again, and then has no CPU to spare for a collection. */
const SHRINK_DELAY_MS = 10_000;

type Started = StartedNode &
  Pick<RunningNode, 'url' | 'stop'> & {
    /** It serves on the connections that it has, or holds the only good copy of the data. */
    readonly isNeeded: boolean;
  };

function exitWithLine(line: string, code: number): never {
  process.stderr.write(`latchkey: ${line.replaceAll(/\s+/g, ' ')}\n`);
  process.exit(code);
}

function settingsOrExit(): NodeSettings {
  try {
    return readSettings(process.env);
  } catch (error) {
    if (error instanceof SettingsError) exitWithLine(error.message, EXIT.wrongSetting);
    throw error;
  }
}

function exitForDatabase({ code, message }: LogStoreError): never {
  exitWithLine(`database (${code}): ${message}`, EXIT.database);
}

/** Why the node could not start, in one line. */
function exitForStart(error: unknown): never {
  const code = codeOf(error);
  const message = messageOf(error);
  if (code === 'EADDRINUSE' || code === 'EACCES' || code === 'EADDRNOTAVAIL')
    exitWithLine(`cannot listen: ${message}`, EXIT.portInUse);
  if (error instanceof LogStoreError) exitForDatabase(error);
  exitWithLine(message, error instanceof SettingsError ? EXIT.wrongSetting : EXIT.failed);
}

/** The whole life of the process `latchkey node`: settings from the environment, start, signals, exit codes. */
export async function runNode(): Promise<StartedNode> {
  const settings = settingsOrExit();
  const loggers = createLoggers({ nodeId: settings.nodeId, levels: settings.logLevels });
  const logger = loggers.part('node');
  const fail = (error: unknown): void => {
    logger.fatal('stopping at once', { error });
    // The node may have been fenced, and an immediate restart would only take the database back from the new process.
    if (error instanceof LogStoreError) exitForDatabase(error);
    if (error instanceof SettingsError) exitWithLine(error.message, EXIT.wrongSetting);
    if (error instanceof HistoryLostError)
      exitWithLine(
        `local state is invalid (${error.reason}); restart the node to resync it from the leader: ${error.message}`,
        EXIT.historyLost,
      );
    process.exit(EXIT.failed);
  };
  process.on('uncaughtException', fail);
  process.on('unhandledRejection', fail);
  if (settings.storage === 'memory')
    logger.warn('LATCHKEY_STORAGE=memory: NOTHING SURVIVES the end of this process. For tests and trying out only.');
  let started: Started | null = null;
  if (settings.storage === 'postgres') {
    const onLockedOut = (error: Error): void => void (started?.isNeeded === false && fail(error));
    await followDatabaseUrl(settings, loggers.part('store'), onLockedOut).catch(exitForStart);
  }
  const start = settings.standby === true ? startWithStandbys : startAlone;
  // A standby, too, fetches the issuers' keys: it may take over during their outage.
  const trusting = await withTrust(settings, loggers).catch(exitForStart);
  const node = (started = await start(trusting, loggers, fail).catch(exitForStart));
  // A plug-in's options may hold secrets.
  const storage = typeof settings.storage === 'string' ? settings.storage : String(settings.storage.source);
  logger.info('started', { url: node.url, cluster: settings.clusterId, storage });
  let isStopping = false;
  const stop = (signal: string): void => {
    // A Ctrl-C arrives twice, from the terminal and from the parent command. Without a listener, the second would end
    // the process.
    if (isStopping) return;
    isStopping = true;
    logger.info('stopping', { signal });
    setTimeout(() => process.exit(EXIT.stopped), MAX_STOP_MS).unref();
    node.stop().then(() => process.exit(EXIT.stopped), fail);
  };
  process.on('SIGTERM', stop);
  process.on('SIGINT', stop);
  return node;
}

async function startAlone(settings: NodeSettings, loggers: Loggers, onFailed: NodeEnd['onFailed']): Promise<Started> {
  const starting = startNode(settings, loggers, {
    onFailed,
    onRemoved: () => void starting.then((node) => leave(node, loggers.part('node')), exitForStart),
  });
  const node = await starting;
  shrinkHeapAtRest(node.clusterNode);
  return {
    ...node,
    get isReady() {
      return node.clusterNode.isReady;
    },
    get isNeeded() {
      return node.clusterNode.isReady || node.clusterNode.corruptionFoundBy !== null;
    },
  };
}

async function startWithStandbys(
  settings: NodeSettings,
  loggers: Loggers,
  onFailed: NodeEnd['onFailed'],
): Promise<Started> {
  const { StandbyProcess } = await import('./standby/standby-process.js');
  let started: Started | null = null;
  const onStopped = (): void =>
    void setTimeout(() => (started?.isReady === true ? void shrinkHeap() : onStopped()), SHRINK_DELAY_MS).unref();
  started = await StandbyProcess.start({
    settings,
    loggers,
    onFailed,
    onLoading: growHeapDuring,
    onStarted: shrinkHeapAtRest,
    onStopped,
  });
  return started;
}

function shrinkHeapAtRest(node: ClusterNode): void {
  node.rest.onRested(() => void shrinkHeap());
}

/**
 * Stops a node that the cluster has removed. Its data is now useless, and it can rejoin under its name only as a new
 * node.
 */
async function leave(node: RunningNode, logger: PartLogger): Promise<void> {
  const line = 'removed from the cluster; to rejoin, start with an empty database and LATCHKEY_JOIN=true';
  logger.warn(line);
  setTimeout(() => exitWithLine(line, EXIT.removed), MAX_STOP_MS).unref();
  await node.stop().catch(() => undefined);
  exitWithLine(line, EXIT.removed);
}

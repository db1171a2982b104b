import { Option, type Command } from 'commander';
import { formatDuration } from '@latchkey/text';
import { checkBackupFile, type CheckedBackup } from '../../backup/backup-file.js';
import { nextStep, restoreNotes } from '../../backup/restore-advice.js';
import { restoreOneNode, type RestoredNode, type RestoreTarget } from '../../backup/restore-process.js';
import { failure, usageError } from '../../cli-error.js';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { DURABLE_STORAGE_KINDS, MAX_NODES, type DurableStorageKind } from '../../cluster/cluster-description.js';
import { ignoreEmbeddedStore } from '../../files/git-ignore.js';
import type { Output } from '../../output/output.js';
import { percentOf, withProgress } from '../../output/progress.js';
import { startEmbeddedPostgres } from '../../postgres/embedded-postgres.js';
import { dataDirectory } from '../../supervisor/data-directory.js';
import { serverEntry } from '../../supervisor/server-process.js';
import { checkFile } from './backup.js';
import { globalOptions } from '../../client/global-options.js';
import { DEFAULT_CLIENT_PORT, DEFAULT_NODES, DEFAULT_PEER_PORT, integerBetween } from '../setup/up.js';
import { isStream } from '../../files/path-arguments.js';
import { withTemporaryFile } from '../../backup/backup-stream.js';

type RestoreFlags = {
  readonly nodeId?: string;
  readonly clusterId?: string;
  readonly peers?: string;
  readonly databaseUrl?: string;
  readonly dataDir?: string;
  readonly storage?: DurableStorageKind;
  readonly storageModule?: string;
  readonly nodes: number;
  readonly dryRun: boolean;
  readonly serverEntry?: string;
};

export function addRestoreCommand(program: Command, output: Output): void {
  program
    .command('restore')
    .summary('create a new cluster from a backup')
    .description(
      'Creates a new cluster from a backup. Restores into the empty store of one node (run it for each node, with the same file) or into a data directory for "latchkey up". Revisions and fencing tokens continue above those of the old cluster; all leases are revoked.',
    )
    .argument('<file>', 'a path, or - for standard input')
    .option('--node-id <id>', 'id of the node to restore')
    .option('--cluster-id <id>', 'id of the new cluster; must differ from the old one')
    .option('--peers <list>', 'initial members: n1=http://host:7401,n2=…')
    .addOption(new Option('--database-url <url>', 'postgres://… of an empty database').env('LATCHKEY_DATABASE_URL'))
    .option(
      '--data-dir <directory>',
      'a new data directory for "latchkey up --data-dir <directory>"; with --storage embedded and --node-id, the LATCHKEY_DATA_DIR of that node',
    )
    .addOption(
      new Option(
        '--storage <kind>',
        'storage of the new cluster; for a data directory, the default is that of "up"',
      ).choices(DURABLE_STORAGE_KINDS),
    )
    .addOption(
      new Option('--nodes <count>', 'number of nodes in the data directory')
        .default(DEFAULT_NODES)
        .argParser(integerBetween(1, MAX_NODES)),
    )
    .addOption(
      new Option(
        '--storage-module <module>',
        'restore one node into a storage plug-in, with LATCHKEY_STORAGE_OPTIONS',
      ).conflicts('storage'),
    )
    .addOption(new Option('--dry-run', 'only verify the file').default(false))
    .addOption(new Option('--server-entry <file>').hideHelp())
    .action(async (file: string, flags: RestoreFlags, command: Command) => {
      if (flags.dryRun) return checkFile(file, command, output);
      if (isStream(file)) await withTemporaryFile((copyTo) => restore(file, flags, { command, output, copyTo }));
      else await restore(file, flags, { command, output });
    });
}

/** `copyTo` keeps a piped backup, which each node reads again. */
type Surroundings = { readonly copyTo?: string; readonly command: Command; readonly output: Output };

async function restore(file: string, flags: RestoreFlags, { command, output, copyTo }: Surroundings): Promise<void> {
  const isOneNode = flags.storageModule !== undefined || (flags.storage === 'embedded' && flags.nodeId !== undefined);
  const target = flags.dataDir === undefined || isOneNode ? targetOf(flags) : null;
  if (target === null) refuseSingleNodeFlags(flags);
  if (command.getOptionValueSource('databaseUrl') === 'cli' && !(target !== null && 'databaseUrl' in target))
    throw usageError('--database-url and --data-dir name two stores: give only the one to restore into');
  const { json } = globalOptions(command);
  const startedAt = performance.now();
  const entry = serverEntry(flags.serverEntry);
  const interrupt = listenForInterrupt();
  try {
    const backup = await withProgress({ json }, (progress) =>
      checkBackupFile(file, progress, { copyTo, signal: interrupt.signal }),
    );
    refuseSameCluster(backup, flags);
    const memberCount = target === null ? flags.nodes : (target.peers.match(/=/g)?.length ?? 1);
    const restoredAtMs = target === null || memberCount === 1 ? Date.now() : null;
    const restoreNode = (each: RestoreTarget): Promise<RestoredNode> =>
      withProgress({ json }, (progress) => {
        progress(`preparing ${each.nodeId}`);
        const onRead = (byteCount: number): void =>
          progress(`restoring ${each.nodeId}`, percentOf(byteCount, backup.byteCount));
        return restoreOneNode(copyTo ?? file, each, {
          serverEntry: entry,
          restoredAtMs,
          signal: interrupt.signal,
          onRead,
        });
      });
    const restored = target === null ? await intoDirectory(flags, restoreNode, output) : [await restoreNode(target)];
    const durationMs = Math.round(performance.now() - startedAt);
    if (target !== null && flags.storage === 'embedded') ignoreEmbeddedStore(flags.dataDir ?? '');
    const dataDir = target === null ? (flags.dataDir ?? null) : null;
    tell(restored, { backup, durationMs, dataDir, memberCount }, { json, output });
  } catch (error) {
    const exitCode = interrupt.exitCode();
    if (exitCode === null) throw error;
    output.note('latchkey: interrupted; nothing was restored');
    output.exitWith(exitCode);
  } finally {
    interrupt.stopListening();
  }
}

async function intoDirectory(
  { dataDir = '', nodes, clusterId, storage: requested }: RestoreFlags,
  restoreNode: (target: RestoreTarget) => Promise<RestoredNode>,
  output: Output,
): Promise<readonly RestoredNode[]> {
  const { chooseStorage } = await import('../../supervisor/storage-choice.js');
  const { restoreDataDirectory } = await import('../../backup/restore-data-directory.js');
  const storage = requested ?? (await chooseStorage(dataDirectory(dataDir), null, output.note));
  return restoreDataDirectory({
    dataPath: dataDir,
    plan: { nodeCount: nodes, storage, clientPort: DEFAULT_CLIENT_PORT, peerPort: DEFAULT_PEER_PORT },
    clusterId: clusterId ?? null,
    startDatabase: (options) => startEmbeddedPostgres({ ...options, onInstall: output.note }),
    restoreNode,
  });
}

function targetOf({
  nodeId,
  clusterId,
  peers,
  databaseUrl,
  storage,
  storageModule,
  dataDir,
}: RestoreFlags): RestoreTarget {
  const missing = (option: string): Error => usageError(`${option} is missing (or --data-dir for a local cluster)`);
  if (nodeId === undefined) throw missing('--node-id');
  if (clusterId === undefined) throw missing('--cluster-id');
  if (peers === undefined) throw missing('--peers');
  if (storageModule !== undefined)
    return { nodeId, clusterId, peers, storageModule, databaseUrl: databaseUrl ?? '', dataDir: dataDir ?? '' };
  if (storage === 'embedded') {
    if (dataDir === undefined) throw usageError('--data-dir is missing: the embedded store needs a directory');
    return { nodeId, clusterId, peers, dataDir };
  }
  if (databaseUrl === undefined) throw missing('--database-url (or LATCHKEY_DATABASE_URL)');
  return { nodeId, clusterId, peers, databaseUrl };
}

function refuseSingleNodeFlags({ nodeId, peers }: RestoreFlags): void {
  if (nodeId !== undefined || peers !== undefined)
    throw usageError(
      '--data-dir makes all nodes of a local cluster: leave --node-id and --peers out, or add --storage embedded to restore one node',
    );
}

/** Fails early, before any file is created. The restore process checks this again. */
function refuseSameCluster({ header }: CheckedBackup, { clusterId }: RestoreFlags): void {
  if (clusterId === header.clusterId)
    throw failure(`the backup is of a cluster with the same id, ${clusterId}: choose a different --cluster-id`);
}

function tell(
  nodes: readonly RestoredNode[],
  done: {
    readonly backup: CheckedBackup;
    readonly durationMs: number;
    readonly dataDir: string | null;
    readonly memberCount: number;
  },
  { json, output }: { readonly json: boolean; readonly output: Output },
): void {
  const { backup, durationMs, dataDir, memberCount } = done;
  const [first] = nodes;
  if (first === undefined) throw failure('nothing was restored');
  const { clusterId, revision, rowCount, hasAuthentication, encryptionKeyIds } = first;
  const { clusterId: from, revision: fromRevision } = backup.header;
  const sha256 = backup.digest;
  if (json) {
    const nodeIds = nodes.map(({ nodeId }) => nodeId);
    return output.json({
      clusterId,
      nodes: nodeIds,
      revision,
      rows: rowCount,
      from,
      fromRevision,
      sha256,
      durationMs,
      hasAuthentication,
      encryptionKeyIds,
    });
  }
  const names = nodes.map(({ nodeId }) => nodeId).join(', ');
  const took = `in ${formatDuration(durationMs)}`;
  output.line(
    `restored ${names} of cluster ${clusterId} from revision ${fromRevision} of ${from}: ${rowCount} rows, ${took}`,
  );
  output.line(`its revisions go on after ${revision}; SHA-256 of the backup ${sha256}`);
  output.line(nextStep(dataDir, memberCount));
  for (const note of restoreNotes(first, dataDir)) output.line(note);
}

import { knownPeers, SoloTransport, type PartLogger, type Stores } from '@latchkey/node-service';
import type { PeerTransport, StoppedStore } from '@latchkey/replica';
import { TlsFileError } from '@latchkey/tls';
import { createPluginStores, createPluginTransport } from './load-plugin.js';
import { createEmbeddedStores, createMemoryStores } from './stock-adapters.js';
import { readDatabaseUrlFile } from '../settings/database-url-file.js';
import type { NodeSettings } from '../settings/settings.js';
import { SettingsError } from '../settings/settings-error.js';
import type { CopyWatch, PostgresPreview, PostgresRoster } from './postgres-log-store.js';

export type { CopyWatch } from './postgres-log-store.js';

export type StandbyAdapters = {
  readonly CopyWatch: typeof CopyWatch;
  readonly PostgresPreview: typeof PostgresPreview;
  readonly PostgresRoster: typeof PostgresRoster;
};

/**
 * A write that hangs for this many election timeouts is given up, and the node is silent until its database works. That
 * is well after a leader has stepped down.
 */
const PERSIST_ELECTION_TIMEOUTS = 10;
/** The lower bound of that timeout, because disks stall briefly even under nodes with a short election timeout. */
const MIN_PERSIST_TIMEOUT_MS = 5_000;

/** The only place that chooses the stores and the transport. Those that are not chosen are not loaded. */
export async function createStores(
  settings: NodeSettings,
  logger?: PartLogger,
  standby?: {
    readonly claimedAs: string;
    readonly copies?: CopyWatch;
    readonly previewEnd?: () => Promise<void> | null;
    readonly takePreviewedRows?: () => ReturnType<PostgresPreview['takeLogRows']>;
  },
): Promise<Stores> {
  const { nodeId, clusterId, dataDir, databaseUrl } = settings;
  switch (settings.storage) {
    case 'memory':
      return createMemoryStores();
    case 'embedded':
      return createEmbeddedStores({ nodeId, clusterId, dataDir, logger });
    case 'postgres': {
      const { createPostgresStores } = await import('./postgres-log-store.js');
      const persistTimeoutMs = Math.max(MIN_PERSIST_TIMEOUT_MS, PERSIST_ELECTION_TIMEOUTS * settings.electionTimeoutMs);
      return createPostgresStores({ url: databaseUrl, nodeId, clusterId, persistTimeoutMs, ...standby });
    }
    default:
      return createPluginStores(settings.storage, settings, logger);
  }
}

/** Lets the connections to Postgres follow the password in the URL's file. @throws LogStoreError for a malformed URL */
export async function followDatabaseUrl(
  { databaseUrl, databaseUrlFile }: NodeSettings,
  logger: PartLogger,
  onLockedOut: (error: Error) => void,
): Promise<void> {
  const { followLogins } = await import('./postgres-log-store.js');
  followLogins(databaseUrl, { readUrl: () => readDatabaseUrlFile(databaseUrlFile), onLockedOut, logger });
}

/** Only Postgres can have standbys. */
export async function loadStandbyAdapters(): Promise<StandbyAdapters> {
  const { CopyWatch, PostgresPreview, PostgresRoster } = await import('./postgres-log-store.js');
  return { CopyWatch, PostgresPreview, PostgresRoster };
}

/** Opens the embedded store in `dataDir` or, if that is empty, the Postgres store at `databaseUrl`. */
export async function openStoppedStore({
  dataDir,
  databaseUrl,
}: {
  readonly dataDir: string;
  readonly databaseUrl: string;
}): Promise<StoppedStore> {
  if (dataDir !== '') return (await import('./lmdb-log-store.js')).openStoppedLmdbStore(dataDir);
  return (await import('./postgres-log-store.js')).openStoppedPostgresStore(databaseUrl);
}

export async function createPeerTransport(settings: NodeSettings, logger: PartLogger): Promise<PeerTransport> {
  const { nodeId, clusterId, peerHost, peerPort, peerSecret, peerTls } = settings;
  if (peerTls === null && knownPeers(settings).get(nodeId)?.startsWith('https:') === true)
    throw new SettingsError('LATCHKEY_PEER_TLS_CERT_FILE', 'is needed by a node whose peer URL starts with https://');
  await peerTls?.credentials.verify().catch((error: unknown) => {
    throw error instanceof TlsFileError ? new SettingsError('LATCHKEY_PEER_TLS_CERT_FILE', error.message) : error;
  });
  if (settings.transport !== 'socketio') return createPluginTransport(settings.transport, settings, logger);
  // A peer secret means that other nodes may join, so with one even a single-node cluster listens.
  if (peerSecret === '' || settings.standby === true) return new SoloTransport();
  const { createSocketIoTransport } = await import('./socketio-peer-transport.js');
  return createSocketIoTransport({
    nodeId,
    clusterId,
    peers: knownPeers(settings),
    listenHost: peerHost,
    listenPort: peerPort,
    secret: peerSecret,
    previousSecret: settings.previousPeerSecret || undefined,
    tls: peerTls && { credentials: peerTls.credentials, allowPlaintext: peerTls.mode === 'optional' },
    observer: { warning: (message, details) => logger.warn(message, details), info: (message) => logger.info(message) },
  });
}

// The built-in adapters as plug-in factories, so that a plug-in can wrap one. Each is loaded on first use.
import { randomUUID } from 'node:crypto';
import type { Stores } from '@latchkey/node-service';
import type { PeerTransport } from '@latchkey/replica';
import type { StorageContext, TransportContext } from '../plugins/plugin.js';

/** Stores that lose everything when the process ends. */
export async function createMemoryStores(): Promise<Stores> {
  const memory = await import('./memory-log-store.js');
  const disk = new memory.MemoryDisk(randomUUID());
  return {
    logStore: new memory.MemoryLogStore(disk),
    checkpoints: new memory.MemoryCheckpointStore(disk),
    identity: new memory.MemoryIdentityStore(disk),
    verifier: null,
  };
}

const STDERR_LOGGER = {
  info: (): void => undefined,
  warn: (message: string, details: object = {}): void =>
    void process.stderr.write(`${message} ${JSON.stringify(details)}\n`),
};

/** The embedded store, in `dataDir`. Without a `logger`, it prints its warnings on stderr. */
export async function createEmbeddedStores(
  context: Pick<StorageContext, 'nodeId' | 'clusterId' | 'dataDir' | 'logger'>,
): Promise<Stores> {
  const { nodeId, clusterId, dataDir, logger = STDERR_LOGGER } = context;
  if (!dataDir) throw new Error('the embedded store needs a dataDir');
  const { createLmdbStores } = await import('./lmdb-log-store.js');
  return createLmdbStores({ directory: dataDir, nodeId, clusterId, logger });
}

/** The Postgres store, at `databaseUrl`. */
export async function createPostgresStores(
  context: Pick<StorageContext, 'nodeId' | 'clusterId' | 'databaseUrl'>,
): Promise<Stores> {
  const { nodeId, clusterId, databaseUrl } = context;
  if (!databaseUrl) throw new Error('the Postgres store needs a databaseUrl');
  const postgres = await import('./postgres-log-store.js');
  return postgres.createPostgresStores({ url: databaseUrl, nodeId, clusterId });
}

/** The Socket.IO transport. It needs a `secret` of at least 16 bytes. */
export async function createSocketIoTransport({
  logger,
  ...context
}: Omit<TransportContext, 'options'>): Promise<PeerTransport> {
  const socketIo = await import('./socketio-peer-transport.js');
  return socketIo.createSocketIoTransport({
    ...context,
    observer: { warning: (message, details) => logger.warn(message, details) },
  });
}

import type { PartLogger, Stores } from '@latchkey/node-service';
import type { NodeId } from '@latchkey/raft';
import type { PeerTransport } from '@latchkey/replica';

export type PluginOptions = Readonly<Record<string, unknown>>;

type PluginContext = {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  /** `storageOptions` or `transportOptions`, as the user wrote them. The plug-in validates them. */
  readonly options: PluginOptions;
};

export type StorageContext = PluginContext & {
  /** The node's data directory. Empty if not set. */
  readonly dataDir: string;
  /** The node's database URL. Empty if not set. */
  readonly databaseUrl: string;
  /** The node's log, for what a load repairs or discards. Absent in `latchkey restore`. */
  readonly logger?: PartLogger | undefined;
};

export type TransportContext = PluginContext & {
  /** The configured nodes, this one included, as `http://host:port`. */
  readonly peers: ReadonlyMap<NodeId, string>;
  readonly listenHost: string;
  readonly listenPort: number;
  /** The cluster's peer secret. Empty if not set. */
  readonly secret: string;
  readonly logger: PartLogger;
};

/** What a storage module exports as `createStores`. It must not open anything before `logStore.load()`. */
export type StorageFactory = (context: StorageContext) => Stores | Promise<Stores>;

/** What a transport module exports as `createTransport`. It must not open anything before `start()`. */
export type TransportFactory = (context: TransportContext) => PeerTransport | Promise<PeerTransport>;

export type Plugin<Factory> = {
  /** The factory, or the URL of the module that exports it. */
  readonly source: Factory | URL;
  readonly options: PluginOptions;
};

/** Plug-ins given in code, which take precedence over the settings. */
export type PluginFactories = {
  readonly storage?: StorageFactory | undefined;
  readonly transport?: TransportFactory | undefined;
};

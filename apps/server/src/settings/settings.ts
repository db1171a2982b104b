import type { NodeOptions } from '@latchkey/node-service';
import type { Plugin, StorageFactory, TransportFactory } from '../plugins/plugin.js';
import type { TransportSecurity } from './tls-settings.js';
import type { Trust } from './trust/trust.js';

export const SETTINGS = Symbol('NodeSettings');

export const STORAGE_KINDS = ['postgres', 'embedded', 'memory'] as const;
export type StorageKind = (typeof STORAGE_KINDS)[number];

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];
/** `byPart` wins over `general`. */
export type LogLevels = { readonly general: LogLevel; readonly byPart: ReadonlyMap<string, LogLevel> };

type SharedSettings = Omit<NodeOptions, 'canHavePeers' | 'certificates' | 'trust'> & TransportSecurity;

/** The validated settings of one node. */
export type NodeSettings = SharedSettings & {
  readonly clientHost: string;
  readonly clientPort: number;
  readonly maxConnections: number;
  readonly maxEventStreams: number;
  readonly allowedOrigins: readonly string[];
  readonly peerHost: string;
  readonly peerPort: number;
  readonly storage: StorageKind | Plugin<StorageFactory>;
  readonly transport: 'socketio' | Plugin<TransportFactory>;
  /** Empty unless the storage is `postgres` or a plug-in. */
  readonly databaseUrl: string;
  /** The file that `databaseUrl` came from. */
  readonly databaseUrlFile?: string;
  /** The directory of the `embedded` store. */
  readonly dataDir: string;
  readonly logLevels: LogLevels;
  readonly trustFile?: string;
  /** Set by `withTrust`. */
  readonly trust?: Trust;
  readonly standby?: boolean;
  /** Set by a process with standbys: what its node announces as the cluster's lineage. */
  readonly lineage?: () => string | null;
  /** `host` or `host:port`, with IPv6 in brackets. Default: the addresses that the client port listens on. */
  readonly advertiseAddress?: string;
};

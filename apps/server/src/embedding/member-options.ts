import type { PluginOptions, StorageFactory, TransportFactory } from '../plugins/plugin.js';

/** One member of a cluster. Each option has the meaning and default of its variable: `nodeId` is `LATCHKEY_NODE_ID`. */
export type MemberOptions = {
  readonly nodeId?: string | undefined;
  readonly clusterId?: string | undefined;
  /** The peer address of every initial member, this one included: `{ n1: 'host:7401' }` or `'n1=host:7401,…'`. */
  readonly peers?: Readonly<Record<string, string>> | string | undefined;
  readonly peerHost?: string | undefined;
  readonly peerPort?: number | undefined;
  readonly peerSecret?: string | undefined;
  /** `postgres`, `embedded`, `memory`, a module specifier or a factory. */
  readonly storage?: string | StorageFactory | undefined;
  readonly storageOptions?: PluginOptions | undefined;
  readonly databaseUrl?: string | undefined;
  readonly dataDir?: string | undefined;
  /** `socketio`, a module specifier or a factory. */
  readonly transport?: string | TransportFactory | undefined;
  readonly transportOptions?: PluginOptions | undefined;
  /** Any other setting, named as in a cluster file: `{ electionTimeoutMs: 1000 }`. */
  readonly settings?: Readonly<Record<string, string | number | boolean | undefined>> | undefined;
};

import type { TlsMode } from '@latchkey/tls';

/** Extra settings of a node, by their name in the cluster file: `heartbeatMs` becomes `LATCHKEY_HEARTBEAT_MS`. */
export type NodeSettings = Readonly<Record<string, string>>;

export const DURABLE_STORAGE_KINDS = ['postgres', 'embedded'] as const;
export const STORAGE_KINDS = [...DURABLE_STORAGE_KINDS, 'memory'] as const;
export type DurableStorageKind = (typeof DURABLE_STORAGE_KINDS)[number];
export type StorageKind = (typeof STORAGE_KINDS)[number] | 'plugin';

export type HostAndPort = { readonly host: string; readonly port: number };

/** The secret that authenticates peers: inline in the cluster file or, preferably, in a file of its own. */
export type PeerSecret =
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'inline'; readonly value: string }
  /** Comes from the environment. */
  | { readonly kind: 'absent' };

export type CertificateFiles = { readonly certFile: string; readonly keyFile: string };

/** Paths are absolute. */
export type ClusterSecurity = {
  /** Accepted beside the peer secret while that is rotated. */
  readonly previousSecretFile?: string;
  readonly encryptionKeysFile?: string;
  readonly bootstrapTokenFile?: string;
  readonly tls?: {
    readonly caFile: string;
    readonly clientMode: TlsMode;
    readonly peerMode: Exclude<TlsMode, 'mutual'>;
  };
};

export const NODE_ID = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$/;

export type NodeDescription = {
  readonly id: string;
  /** Where the other nodes reach this one. */
  readonly peerUrl: string;
  /** Where it listens for them. */
  readonly peerListen: HostAndPort;
  readonly client: HostAndPort;
  readonly databaseUrl: string | null;
  /** The absolute path of the node's embedded store. */
  readonly dataDir?: string;
  /** Present exactly if the cluster has `tls`. */
  readonly tls?: CertificateFiles;
  /** Not one of the first members: it waits to be added to the cluster (`member add`). */
  readonly join: boolean;
  readonly settings: NodeSettings;
};

/** Everything that a cluster file says: enough to start any of its nodes on any host. */
export type ClusterDescription = ClusterSecurity & {
  readonly clusterId: string;
  readonly secret: PeerSecret;
  readonly storage: StorageKind;
  /** A package name or an absolute path, when `storage` is `plugin`. */
  readonly storageModule?: string;
  /** `socketio` (the default), a package name or an absolute path. */
  readonly transport?: string;
  /** Settings for all nodes. A node's own settings override them. */
  readonly settings: NodeSettings;
  readonly nodes: readonly NodeDescription[];
};

/** Raft allows more nodes, but each write would wait for too many disks. */
export const MAX_NODES = 7;

export function clientUrl(node: Pick<NodeDescription, 'client' | 'tls'>): string {
  const { host, port } = node.client;
  const reachable = host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host;
  return `${node.tls === undefined ? 'http' : 'https'}://${urlHost(reachable)}:${port}`;
}

export const urlHost = (host: string): string => (host.includes(':') ? `[${host}]` : host);

/** The fields that name a file with a secret, and the variable that passes each to the node. */
export const SECRET_FILES = [
  ['previousSecretFile', 'LATCHKEY_PREVIOUS_PEER_SECRET_FILE'],
  ['encryptionKeysFile', 'LATCHKEY_ENCRYPTION_KEYS_FILE'],
  ['bootstrapTokenFile', 'LATCHKEY_BOOTSTRAP_TOKEN_FILE'],
] as const;

import { IsIn, IsInt, IsString, Matches, Max, Min } from 'class-validator';
import { MAX_VALUE_BYTES } from '@latchkey/contracts';
import {
  DEFAULT_IDENTITY_LIMITS,
  DEFAULT_QUOTA_BYTES,
  MIN_CLUSTER_VERSION,
  UPGRADE_STEP,
} from '@latchkey/node-service';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';

export const MIN_TOKEN_CHARACTERS = 32;
export const MAX_TOKEN_CHARACTERS = 256;
const TOKEN = new RegExp(`^$|^[\\x21-\\x7e]{${MIN_TOKEN_CHARACTERS},${MAX_TOKEN_CHARACTERS}}$`);
const TOKEN_RULE =
  `must be ${MIN_TOKEN_CHARACTERS} to ${MAX_TOKEN_CHARACTERS} random visible ASCII characters, ` +
  'such as the output of `openssl rand -hex 32`';

const MAX_PORT = 65_535;
/** The lowest value of `LATCHKEY_HISTORY_REVISIONS`, which keeps all history. */
const MIN_HISTORY_REVISIONS = 0;
/** A hundred days. A Node timer can wait for only 24 days, but an age is sampled in several shorter steps. */
const MAX_HISTORY_AGE_MS = 8_640_000_000;

/** A day. */
const MAX_VERIFY_INTERVAL_MS = 86_400_000;

/** The node's environment, variable by variable, with the defaults. Checked by class-validator. */
export class Environment {
  @Matches(/^[A-Za-z0-9_.-]{1,64}$/, { message: 'must be 1 to 64 letters, digits, dots, dashes or underscores' })
  LATCHKEY_NODE_ID = 'n1';

  @Matches(/^[A-Za-z0-9_.-]{1,64}$/, { message: 'must be 1 to 64 letters, digits, dots, dashes or underscores' })
  LATCHKEY_CLUSTER_ID = 'latchkey';

  @IsString()
  LATCHKEY_PEERS = '';

  /**
   * On a first member: the nodes that have joined since, or will. Before it founds a cluster alone, they must know of
   * none.
   */
  @IsString()
  LATCHKEY_JOINING_PEERS = '';

  /**
   * True for a new node of an existing cluster. `LATCHKEY_PEERS` then names members to connect to, and the node itself.
   */
  @IsIn(['true', 'false'], { message: 'must be true or false' })
  LATCHKEY_JOIN = 'false';

  /** True if the processes that share this node's database stand by for each other. */
  @IsIn(['true', 'false'], { message: 'must be true or false' })
  LATCHKEY_STANDBY = 'false';

  /** Where standbys reach this process's client port. */
  @IsString()
  LATCHKEY_ADVERTISE_ADDRESS = '';

  @Matches(/^\S{1,255}$/, { message: 'must be a host name or an address' })
  LATCHKEY_CLIENT_HOST = '127.0.0.1';

  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be a port: 0 to 65535' })
  @Max(MAX_PORT, { message: 'must be a port: 0 to 65535' })
  LATCHKEY_CLIENT_PORT = 7301;

  @Matches(/^\S{1,255}$/, { message: 'must be a host name or an address' })
  LATCHKEY_PEER_HOST = '127.0.0.1';

  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be a port: 0 to 65535' })
  @Max(MAX_PORT, { message: 'must be a port: 0 to 65535' })
  LATCHKEY_PEER_PORT = 7401;

  /** `postgres`, `embedded`, `memory`, or the module of a plug-in. */
  @IsString()
  LATCHKEY_STORAGE = 'postgres';

  /** A JSON object for the storage plug-in. */
  @IsString()
  LATCHKEY_STORAGE_OPTIONS = '';

  /** `socketio`, or the module of a plug-in. */
  @IsString()
  LATCHKEY_TRANSPORT = 'socketio';

  /** A JSON object for the transport plug-in. */
  @IsString()
  LATCHKEY_TRANSPORT_OPTIONS = '';

  /** A URL or `keyword=value` pairs. The Postgres store parses it in full. */
  @Matches(/^$|^\s*((jdbc:)?postgres(ql)?(\+\w+)?:\/\/|\w+\s*=)/i, {
    message: 'must be a URL such as postgres://user:password@host:5432/database',
  })
  LATCHKEY_DATABASE_URL = '';

  /** The directory of the embedded store. No default: a node started from another working directory would seem empty. */
  @IsString()
  LATCHKEY_DATA_DIR = '';

  @Matches(/^$|^.{16,1024}$/, { message: 'must have 16 to 1024 characters on one line' })
  LATCHKEY_PEER_SECRET = '';

  LATCHKEY_ENCRYPTION_KEYS = '';

  /** `off` lets a node listen beyond loopback while its cluster has no authentication. */
  @IsIn(['', 'off'], { message: 'must be off, or unset; LATCHKEY_BOOTSTRAP_TOKEN turns authentication on' })
  LATCHKEY_AUTH = '';

  @Matches(TOKEN, { message: TOKEN_RULE })
  LATCHKEY_BOOTSTRAP_TOKEN = '';

  @Matches(TOKEN, { message: TOKEN_RULE })
  LATCHKEY_RECOVERY_TOKEN = '';

  /** The rules by which callers sign in with a JWT. */
  @IsString()
  LATCHKEY_TRUST_FILE = '';

  /** The previous peer secret, which is accepted too during a rotation. */
  @Matches(/^$|^.{16,1024}$/, { message: 'must have 16 to 1024 characters on one line' })
  LATCHKEY_PREVIOUS_PEER_SECRET = '';

  @IsString()
  LATCHKEY_CLIENT_TLS_CERT_FILE = '';

  @IsString()
  LATCHKEY_CLIENT_TLS_KEY_FILE = '';

  @IsString()
  LATCHKEY_CLIENT_TLS_CA_FILE = '';

  @IsIn(['', 'optional', 'required', 'mutual'], { message: 'must be optional, required or mutual' })
  LATCHKEY_CLIENT_TLS_MODE: '' | 'optional' | 'required' | 'mutual' = '';

  @IsString()
  LATCHKEY_PEER_TLS_CERT_FILE = '';

  @IsString()
  LATCHKEY_PEER_TLS_KEY_FILE = '';

  @IsString()
  LATCHKEY_PEER_TLS_CA_FILE = '';

  @IsIn(['', 'optional', 'required'], { message: 'must be optional or required' })
  LATCHKEY_PEER_TLS_MODE: '' | 'optional' | 'required' = '';

  @IsInt({ message: 'must be an integer' })
  @Min(5, { message: 'must be between 5 and 60000 ms' })
  @Max(60_000, { message: 'must be between 5 and 60000 ms' })
  LATCHKEY_HEARTBEAT_MS = 150;

  @IsInt({ message: 'must be an integer' })
  @Min(20, { message: 'must be between 20 and 600000 ms' })
  @Max(600_000, { message: 'must be between 20 and 600000 ms' })
  LATCHKEY_ELECTION_TIMEOUT_MS = 600;

  /**
   * The number of log entries between two checkpoints. A restart replays up to that many, which takes a fraction of a
   * second. A checkpoint writes only the rows that changed, so a short interval costs little more than a long one. The
   * extra cost is for rows that are written again and again (a lease, one hot key), which every checkpoint saves.
   */
  @IsInt({ message: 'must be an integer' })
  @Min(1, { message: 'must be 1 or more' })
  LATCHKEY_SNAPSHOT_ENTRIES = 10_000;

  @IsInt({ message: 'must be an integer' })
  @Min(MIN_HISTORY_REVISIONS, { message: 'must be 0 (keep all) or more' })
  LATCHKEY_HISTORY_REVISIONS = 100_000;

  /** How far a watch or a reader of old revisions can fall behind. The default is a day. */
  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: `must be 0 (however old) or up to ${MAX_HISTORY_AGE_MS} ms` })
  @Max(MAX_HISTORY_AGE_MS, { message: `must be 0 (however old) or up to ${MAX_HISTORY_AGE_MS} ms` })
  LATCHKEY_HISTORY_MAX_AGE_MS = 86_400_000;

  /** The memory for the values of old versions. The rest is read from the database. */
  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be 0 (as few as possible) or more bytes' })
  LATCHKEY_HISTORY_MEMORY_BYTES = 67_108_864;

  /** Bounds the current keys and values of the whole cluster; the leader's setting applies. */
  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be a number of bytes, or 0 (unlimited)' })
  @Max(Number.MAX_SAFE_INTEGER, { message: 'must be a number of bytes, or 0 (unlimited)' })
  LATCHKEY_QUOTA_BYTES = DEFAULT_QUOTA_BYTES;

  /** Holds the cluster version back, so that a rollback stays possible after the last node is upgraded. */
  @IsInt({ message: 'must be an integer' })
  @Min(MIN_CLUSTER_VERSION, {
    message: `must be at least ${MIN_CLUSTER_VERSION}, the lowest cluster version that this release serves: ${UPGRADE_STEP}`,
  })
  @Max(CURRENT_BEHAVIOUR, { message: `must be at most ${CURRENT_BEHAVIOUR}` })
  LATCHKEY_MAX_CLUSTER_VERSION: number = CURRENT_BEHAVIOUR;

  /**
   * The pause between two scrubs. A pass over a small database takes a second or two, and a large one takes longer,
   * because scrubbing uses at most 2 % of the time.
   */
  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: `must be 0 (never) or up to ${MAX_VERIFY_INTERVAL_MS} ms` })
  @Max(MAX_VERIFY_INTERVAL_MS, { message: `must be 0 (never) or up to ${MAX_VERIFY_INTERVAL_MS} ms` })
  LATCHKEY_VERIFY_INTERVAL_MS = 30_000;

  @IsInt({ message: 'must be an integer' })
  @Min(1, { message: `must be between 1 and ${MAX_VALUE_BYTES} bytes` })
  @Max(MAX_VALUE_BYTES, { message: `must be between 1 and ${MAX_VALUE_BYTES} bytes` })
  LATCHKEY_MAX_VALUE_BYTES = MAX_VALUE_BYTES;

  @IsInt({ message: 'must be an integer' })
  @Min(1, { message: 'must be 1 or more' })
  LATCHKEY_MAX_CONNECTIONS = 10_000;

  @IsInt({ message: 'must be an integer' })
  @Min(1, { message: 'must be 1 or more' })
  LATCHKEY_MAX_EVENT_STREAMS = 5_000;

  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be 0 (unlimited) or more' })
  LATCHKEY_IDENTITY_MAX_CONNECTIONS: number = DEFAULT_IDENTITY_LIMITS.connections;

  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be 0 (unlimited) or more' })
  LATCHKEY_IDENTITY_MAX_LEASES: number = DEFAULT_IDENTITY_LIMITS.leases;

  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be 0 (unlimited) or more' })
  LATCHKEY_IDENTITY_MAX_WATCHES: number = DEFAULT_IDENTITY_LIMITS.watches;

  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be 0 (unlimited) or more' })
  LATCHKEY_IDENTITY_MAX_REPORTS: number = DEFAULT_IDENTITY_LIMITS.reports;

  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be 0 (unlimited) or more' })
  LATCHKEY_IDENTITY_MAX_REQUEST_RATE: number = DEFAULT_IDENTITY_LIMITS.requestRate;

  @IsInt({ message: 'must be an integer' })
  @Min(0, { message: 'must be 0 (unlimited) or more' })
  LATCHKEY_MAX_UNAUTHENTICATED_CONNECTIONS: number = DEFAULT_IDENTITY_LIMITS.unauthenticatedConnections;

  /** Prefixes of the locks that are held for long on purpose, separated by commas. */
  @IsString()
  LATCHKEY_LONG_HOLDS = '';

  /** Origins of the web pages that may use this node, separated by commas. */
  @IsString()
  LATCHKEY_ALLOWED_ORIGINS = '';

  @IsString()
  LATCHKEY_LOG_LEVEL = 'info';
}

export type VariableName = keyof Environment;

/** Variables whose value may be in a file named by `<variable>_FILE`, so that it is not in the environment. */
export const SECRET_VARIABLES: readonly VariableName[] = [
  'LATCHKEY_PEER_SECRET',
  'LATCHKEY_ENCRYPTION_KEYS',
  'LATCHKEY_BOOTSTRAP_TOKEN',
  'LATCHKEY_RECOVERY_TOKEN',
  'LATCHKEY_PREVIOUS_PEER_SECRET',
  'LATCHKEY_DATABASE_URL',
  'LATCHKEY_STORAGE_OPTIONS',
  'LATCHKEY_TRANSPORT_OPTIONS',
];

/**
 * `LATCHKEY_` variables that are not node settings. The CLI reads them, or passes them to the commands that it runs.
 */
export const FOREIGN_VARIABLES: ReadonlySet<string> = new Set([
  'LATCHKEY_ENDPOINTS',
  'LATCHKEY_TOKEN',
  'LATCHKEY_TOKEN_FILE',
  'LATCHKEY_CA',
  'LATCHKEY_CERT',
  'LATCHKEY_KEY',
  'LATCHKEY_FENCING_TOKEN',
  'LATCHKEY_LOCK_NAME',
  'LATCHKEY_CONFIG',
  'LATCHKEY_DATA',
  // These belong to docker-compose.yml.
  'LATCHKEY_DATABASE_PASSWORD',
  'LATCHKEY_N1_PORT',
  'LATCHKEY_N2_PORT',
  'LATCHKEY_N3_PORT',
]);

/**
 * `latchkey` runs on Postgres and `embedded` on the embedded store. `redlock` is three Redis servers with the
 * redlock client, for locks alone. `one-postgres` is Latchkey with a standby,
 * and `lease-table` is that Postgres without Latchkey.
 */
export const SYSTEM_NAMES = [
  'latchkey',
  'embedded',
  'one-postgres',
  'lease-table',
  'etcd',
  'zookeeper',
  'redlock',
] as const;
export type SystemName = (typeof SYSTEM_NAMES)[number];

/** What a workload needs. `leader`: more than one member, one of which can be lost. */
export type Ability = 'kv' | 'lock' | 'watch' | 'leader' | 'http' | 'sessions' | 'settings';

/** The most operations that etcd allows in a transaction. */
export const BULK_INSERT_KEYS = 128;

/** A system that can be measured: how to find it on this machine, and how to start it. */
export interface System {
  readonly name: SystemName;
  readonly title: string;
  /** False if no server copies its data to another. */
  readonly isReplicated?: boolean;
  readonly abilities: readonly Ability[];
  /** null when it is installed; else what is missing, for people. */
  missing(): string | null;
  /** As the installed programs say it. */
  version(): Promise<string>;
  /** Members with data below `directory`, which exists and is empty; none of them started. */
  create(directory: string, options: { readonly isBulkLoaded: boolean }): Promise<Cluster>;
}

/** One member: its main process, and whatever else it needs (Latchkey: its Postgres). Trees of processes below count, too. */
export type Member = {
  readonly id: string;
  readonly pid: number;
  readonly otherPids: readonly number[];
  readonly clientUrl?: string;
};

/**
 * - `load`: one client that does all the work, connected the shortest way (to the leader where the system has one).
 * - `crowd`: one of very many clients in this process.
 * - `replica`: like `crowd`, but with the default settings of a service.
 * - `failover`: told of all members, so that it can go elsewhere.
 */
export type Purpose = 'load' | 'crowd' | 'replica' | 'failover';

export interface Cluster {
  /** Starts all members and waits until they serve. */
  start(): Promise<void>;
  /** Those that run now. */
  members(): readonly Member[];
  /** @param member the only one to connect to */
  connect(purpose: Purpose, member?: Member): Promise<Client>;
  /** With the ability `http`. */
  connectHttp?(member: Member): KeyValueClient;
  /** With the ability `sessions`: a session that is kept alive over its own connection until this process ends. */
  openSession?(member: Member, ttlMs: number): Promise<Session>;
  /** Waits until all members run, have caught up and agree on a leader. @throws when that takes too long */
  settledLeader(): Promise<Member>;
  /** Starts what is not running, on the data it has, and returns without waiting for it to serve. */
  revive(): Promise<void>;
  /** Stops every member in order; the data stays. */
  halt(): Promise<void>;
  /** Ends every process, whatever state it is in. May be called again. */
  stop(): Promise<void>;
}

/** The same calls for every system, each by what its usual client offers. */
export interface Client {
  /** Resolves when the write is acknowledged as the system acknowledges by default. */
  put(key: string, value: Uint8Array): Promise<unknown>;
  /** `put` of a key that does not exist yet. */
  insert(key: string, value: Uint8Array): Promise<unknown>;
  /** Inserts up to `BULK_INSERT_KEYS`, for a system in which concurrent inserts are much slower. Not measured. */
  insertAll?(entries: readonly { readonly key: string; readonly value: Uint8Array }[]): Promise<unknown>;
  /** As linearizable as the system can. */
  get(key: string): Promise<Uint8Array | null>;
  /** Waits as long as it takes. */
  acquire(name: string): Promise<HeldLock>;
  /** Whatever a system needs before locks of these names can be taken; not measured. */
  prepareLocks(names: readonly string[]): Promise<void>;
  /** Resolves when the watch is in place: every later `put` of the key reaches `onValue`. */
  watch(key: string, onValue: (value: Uint8Array) => void): Promise<void>;
  /** With the ability `settings`: they are more than watched keys. */
  readonly settings?: Settings;
  close(): Promise<void>;
}

export type Settings = Pick<Client, 'insert' | 'put' | 'watch'>;

export type KeyValueClient = Pick<Client, 'put' | 'get' | 'close'>;

export type Session = { isAlive(): boolean };

export type HeldLock = {
  /** Aborts when the lock is lost, if the client can tell. */
  readonly signal?: AbortSignal;
  release(): Promise<unknown>;
};

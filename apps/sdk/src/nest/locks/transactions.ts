// Finds the database transactions that a `@Locked` call runs in, and learns when they end.
import { EventEmitter } from 'node:events';
import { hasTransaction, isDatabase, isPgClient } from '../../fencing/connections.js';
import { originalOf, type SqlRunner } from '../../fencing/sql-runner.js';
import { isStartersTransaction } from '../../fencing/starters-transactions.js';
import { failTransaction } from '../../fencing/transaction-state.js';
import { chainStore, enclosingFrames } from '../../locks/call-chain.js';
import type { HeldEntry } from '../../locks/held-entry.js';
import { dropRivals, hasMethod, identityOf, ignoringErrors, isOpaqueTransaction, search } from './argument-search.js';
import { guardCommit } from './commit-guard.js';
import { Enclosure } from './enclosure.js';
import { BEGIN, inheritedClient, possibleTransactions, transactionOf, type PgTransaction } from './pg-transactions.js';
import { transactionIn, type TransactionSource } from './transaction-source.js';

type DataSource = { readonly subscribers: object[]; readonly manager?: unknown };
/** TypeORM 1 renamed `connection` to `dataSource`. */
type QueryRunner = SqlRunner & {
  readonly isTransactionActive: boolean;
  readonly isReleased: boolean;
  readonly dataSource?: DataSource;
  readonly connection: DataSource;
};
type Event = { readonly queryRunner: QueryRunner; readonly query?: string };

/** TypeORM has no event for a transaction whose connection is lost or released. */
const RUNNER_POLL_MS = 250;
/**
 * A single statement that begins or configures a transaction. It touches no data, and must not keep the lock:
 * a task of the method may send it, and then wait for that lock.
 */
const PREAMBLE = /^\s*(?:begin|start|set)\b[^;]*(?:;\s*)?$/i;

const enclosures = new WeakMap<object, Enclosure>();
/** The enclosures of opaque transactions whose end is known. */
const followed = new WeakSet<Enclosure>();
const calls = chainStore<readonly CallTransactions[]>();

type Statement = {
  /** Whether it checks this call's fence. */
  readonly fences: boolean;
  readonly begins: boolean;
  readonly isPreamble: boolean;
};

type StillOpen = {
  readonly unprotected: Enclosure[];
  /** The next holder's check of the fence waits for their commit. */
  readonly fenced: readonly Enclosure[];
  /** Whether the caller has a transaction whose end cannot be seen. */
  readonly isBlind: boolean;
};

/** The transactions of one call: those that its arguments or its async context show, and those that its statements use. */
export class CallTransactions {
  readonly #runners = new Set<QueryRunner>();
  readonly #clients = new Set<SqlRunner>();
  /** The caller's transactions of libraries that do not tell of their end. */
  readonly #opaque = new Set<object>();
  /** What the call was given. Unless it stands for another object, as a savepoint does, it shows whether it is open. */
  readonly #given = new Set<object>();
  readonly #used = new Set<PgTransaction>();
  /** Those of them in which the call has sent more than a preamble. */
  readonly #withData = new WeakSet<PgTransaction>();
  /** The connections on which the method, or a task of it, has begun a transaction. */
  readonly #begun = new WeakSet<SqlRunner>();
  /** Where the call has checked a fence. */
  readonly #fenced = new Set<QueryRunner | PgTransaction>();
  state: 'waiting' | 'running' | 'ended' = 'waiting';
  readonly possible: readonly PgTransaction[] = possibleTransactions();
  /** Its lock, which may be kept after the method. */
  hold: { readonly names: readonly string[]; readonly entry: HeldEntry } | undefined;
  /** Whether the method has sent a statement through TypeORM or `pg`. */
  hasSentStatement = false;
  #inheritsUnseen = false;
  #runningSinceMs = Infinity;
  /** The connections and opaque transactions in its arguments. */
  readonly #passed: ReadonlySet<object>;
  /** Why the method, which still runs, may send no more statements. */
  refusal: { readonly error: unknown } | undefined;

  constructor(sources: readonly TransactionSource[], args: readonly unknown[]) {
    for (const argument of args) search(argument, (value) => this.#add(value));
    dropRivals(this.#runners, isActive, dataSourceOf);
    dropRivals(this.#clients, mayBeOpen, databaseOf);
    this.#passed = new Set([...this.#runners, ...this.#clients, ...this.#opaque]);
    for (const source of sources) ignoringErrors(() => this.#addSource(source));
  }

  /**
   * Those that have begun before the call, and whose locks it may share. A task of the method that took the lock inherits
   * that method's transaction from a library's context, but may write elsewhere.
   */
  sharing(names: readonly string[]): readonly Enclosure[] {
    const isTask = calls.getStore()?.some(({ held }) => held.some((name) => names.includes(name))) === true;
    const isOwn = (each: object): boolean => !isTask || this.#passed.has(each);
    return [
      ...[...this.#runners].filter(isOwn).filter(isActive).map(enclosureOfRunner),
      ...[...this.#clients].filter(isOwn).filter(mayBeOpen).map(enclosureOfClient),
      // They do not tell their databases.
      ...(this.#opaque.size > 1 ? [] : [...this.#opaque]).filter(isOwn).map(enclosureOfOpaque),
    ];
  }

  get held(): readonly string[] {
    return this.hold?.entry.isReleased === false ? this.hold.names : [];
  }

  /** That of a `pg` client which has sent BEGIN in the caller's async context. */
  get inherited(): readonly Enclosure[] {
    const client = inheritedClient();
    return client === undefined ? [] : [enclosureOfClient(client)];
  }

  /** Whether its arguments or its async context show a transaction. */
  get isShown(): boolean {
    return this.#runners.size + this.#clients.size + this.#opaque.size > 0 || inheritedClient() !== undefined;
  }

  /** The caller's transaction on this database. */
  runnerOf(database: unknown): SqlRunner | undefined {
    return [...this.#runners].find((runner) => isActive(runner) && dataSourceOf(runner) === database);
  }

  /** Encloses the wait for the lock, the record of its fence, and the method. */
  async around<Result>(call: () => Promise<Result>): Promise<Result> {
    const enclosing = (calls.getStore() ?? []).filter(
      ({ state, held, refusal }) => state === 'running' || held.length > 0 || refusal,
    );
    try {
      return await calls.run([...enclosing, this], call);
    } catch (error) {
      if (this.state === 'running') this.#abandon(error);
      throw error;
    } finally {
      this.state = 'ended';
    }
  }

  async during<Result>(method: () => Promise<Result>): Promise<Result> {
    this.state = 'running';
    this.#runningSinceMs = performance.now();
    try {
      return await method();
    } finally {
      this.state = 'ended';
      this.refusal = undefined;
    }
  }

  /** At `maxHoldMs` the call rejects while its method runs on. Once the caller has rolled back, a statement would commit by itself. */
  #abandon(error: unknown): void {
    // A transaction in a closure shows only in that nobody else has used it meanwhile.
    const mayBeCallers = (each: PgTransaction): boolean =>
      each.isOpen && (this.#used.has(each) || each.idleSinceMs <= this.#runningSinceMs);
    if (this.possible.some(mayBeCallers)) this.refusal = { error };
    for (const { client, isOpen, isStreaming } of this.#used) {
      if (!isOpen) continue;
      // A rollback would wait behind the stream.
      if (isStreaming) Object(client).end(() => undefined);
      else enclosureOfClient(client).fail(error);
    }
  }

  /** Those that are open after the method. */
  async stillOpen(hasCheckedFence: boolean): Promise<StillOpen> {
    const isFenced = new Map<Enclosure, boolean>();
    for (const client of this.#clients)
      if (await hasTransaction(client).catch(() => false)) isFenced.set(enclosureOfClient(client), hasCheckedFence);
    for (const used of this.#used)
      if (used.isOpen && this.#withData.has(used)) isFenced.set(enclosureOfClient(used.client), this.#fenced.has(used));
    // A library that runs on `pg` ends its transaction there.
    const ends = [...isFenced.keys()].map(({ ended }) => ended);
    // The method may have committed one itself.
    const mayBeOpenStill = (each: object): boolean => !this.#given.has(each) || isOpaqueTransaction(Object(each));
    const opaque = [...this.#opaque].filter(mayBeOpenStill).map(enclosureOfOpaque);
    const isSeen = ends.length > 0;
    for (const enclosure of isSeen ? opaque.filter((each) => !followed.has(each)) : []) {
      followed.add(enclosure);
      void Promise.all(ends).then(() => enclosure.end());
    }
    const hasUnfenced = ends.length === 0 ? !hasCheckedFence : [...isFenced.values()].includes(false);
    const shared = hasUnfenced ? opaque.filter((each) => followed.has(each)) : [];
    for (const runner of this.#runners)
      if (isActive(runner)) isFenced.set(enclosureOfRunner(runner), this.#fenced.has(runner));
    const all = [...isFenced.keys()];
    return {
      unprotected: [...all.filter((each) => !isFenced.get(each)), ...shared],
      fenced: all.filter((each) => isFenced.get(each)),
      isBlind: opaque.some((each) => !followed.has(each)) || (this.#inheritsUnseen && !isSeen),
    };
  }

  /** Such a transaction may be a task's, which would read old data under a lock that is kept for the caller's commit too. */
  hasBegun(enclosure: Enclosure): boolean {
    return [...this.#runners, ...[...this.#used].map(({ client }) => client)].some(
      (each) => this.#begun.has(each) && !this.#passed.has(each) && enclosures.get(each) === enclosure,
    );
  }

  noteRunner(runner: QueryRunner, { fences, begins, isPreamble }: Statement): void {
    if (begins) this.#begun.add(runner);
    if (isPreamble) return;
    this.#forget(this.#runners, ({ isReleased }) => isReleased);
    this.#runners.add(runner);
    if (fences) this.#fenced.add(runner);
  }

  notePgClient(client: SqlRunner, { fences, begins, isPreamble }: Statement): void {
    if (begins) this.#begun.add(client);
    const transaction = transactionOf(client);
    if (transaction === undefined) return;
    this.#forget(this.#used, ({ hasEnded }) => hasEnded);
    this.#used.add(transaction);
    if (!isPreamble) this.#withData.add(transaction);
    if (fences) this.#fenced.add(transaction);
  }

  /** A long method may use any number of them. */
  #forget<Used extends QueryRunner | PgTransaction>(all: Set<Used>, isOver: (used: Used) => boolean): void {
    for (const used of all) if (isOver(used)) [all, this.#fenced].forEach((set) => set.delete(used));
  }

  #addSource(source: TransactionSource): void {
    const isDataSource = source.isTransactionActive === undefined;
    if (isDataSource) subscribeTo(Object(source));
    const transaction = transactionIn(source);
    if (transaction === undefined) return;
    // A detached task may still write there. Its statements show that, unless they cannot be seen.
    if (isStartersTransaction(transaction)) this.#inheritsUnseen ||= !isDataSource && !isDatabase(transaction);
    else if (!this.#add(transaction) && !isDataSource) this.#opaque.add(identityOf(transaction));
  }

  /** Returns whether the value is a connection of TypeORM or `pg`. */
  #add(value: unknown): boolean {
    if (Object(value) !== value) return false;
    const candidate = Object(value);
    if (isOpaqueTransaction(candidate)) {
      this.#opaque.add(identityOf(candidate));
      this.#given.add(candidate);
    }
    if (!hasMethod(candidate, 'query')) return false;
    // A repository, a manager or a runner.
    const runner = ('target' in candidate ? candidate.manager : candidate)?.queryRunner ?? candidate;
    if (typeof runner.isTransactionActive === 'boolean') {
      subscribeTo(dataSourceOf(runner));
      this.#runners.add(Object(originalOf(runner)));
    } else if (isPgClient(candidate) && candidate.connection instanceof EventEmitter)
      this.#clients.add(originalOf(candidate));
    else return false;
    return true;
  }
}

const dataSourceOf = (runner: QueryRunner): DataSource => runner.dataSource ?? runner.connection;
const databaseOf = (client: SqlRunner): string =>
  ['host', 'port', 'database'].map((key) => Reflect.get(client, key)).join();
const isActive = (runner: QueryRunner): boolean => runner.isTransactionActive && !runner.isReleased;
const mayBeOpen = (client: SqlRunner): boolean => Object(client).getTransactionStatus?.() !== 'I';

/** The events of a savepoint are the same, but leave the transaction active. */
async function afterTransaction({ queryRunner }: Event): Promise<void> {
  if (!queryRunner.isTransactionActive) await enclosures.get(queryRunner)?.end();
}

function noteStatement(text: string, note: (call: CallTransactions, statement: Statement) => void): void {
  const enclosing = calls.getStore() ?? [];
  for (const call of enclosing) {
    if (call.state !== 'running') continue;
    call.hasSentStatement = true;
    const fences = call === enclosing.at(-1) && text.includes('INSERT INTO latchkey_fence');
    note(call, { fences, begins: BEGIN.test(text), isPreamble: PREAMBLE.test(text) });
  }
}

export const notePgStatement = (client: SqlRunner, text: string): void =>
  noteStatement(text, (call, statement) => call.notePgClient(client, statement));

export const refusalOfCall = (): CallTransactions['refusal'] =>
  calls.getStore()?.find(({ refusal }) => refusal)?.refusal;

/** Whether the caller holds a lock, for which others may be waiting. */
export const isInLockedCall = (): boolean =>
  enclosingFrames().some(({ entry }) => entry !== null) || calls.getStore()?.at(-1)?.state === 'waiting';

const SUBSCRIBER = {
  beforeQuery: ({ queryRunner, query = '' }: Event): void =>
    noteStatement(query, (call, statement) => call.noteRunner(queryRunner, statement)),
  beforeTransactionCommit: ({ queryRunner }: Event): void => enclosures.get(queryRunner)?.assertHeld(),
  afterTransactionCommit: afterTransaction,
  afterTransactionRollback: afterTransaction,
};

/** At each call, because `initialize()` replaces the list. */
function subscribeTo({ subscribers }: DataSource): void {
  if (!subscribers.includes(SUBSCRIBER)) subscribers.push(SUBSCRIBER);
}

/**
 * If a lock ends first, the transaction is made to fail. That unlocks its rows for the next holder, even if its caller hangs.
 * @param watch calls `end` when the transaction ends, and returns the function that stops it
 */
function enclosureOf(connection: SqlRunner, watch: (end: () => void) => () => void): Enclosure {
  const known = enclosures.get(connection);
  if (known !== undefined) return known;
  // Taken before `watch` can guard the connection.
  const unguarded = { query: connection.query.bind(connection) };
  const stop = watch(() => void enclosure.end());
  const enclosure = new Enclosure(
    () => {
      enclosures.delete(connection);
      stop();
    },
    () => void failTransaction(unguarded),
  );
  enclosures.set(connection, enclosure);
  return enclosure;
}

const enclosureOfRunner = (runner: QueryRunner): Enclosure =>
  enclosureOf(runner, (end) => {
    const timer = setInterval(() => isActive(runner) || end(), RUNNER_POLL_MS).unref();
    return () => clearInterval(timer);
  });

const enclosureOfClient = (client: SqlRunner): Enclosure =>
  enclosureOf(client, (end) => {
    const messages: EventEmitter = Object(client).connection;
    const onReady = ({ status }: { readonly status: string }): void => void (status === 'I' && end());
    messages.on('readyForQuery', onReady).on('end', end);
    const stopGuarding = guardCommit(client, () => enclosures.get(client)?.assertHeld());
    return () => {
      stopGuarding();
      messages.off('readyForQuery', onReady).off('end', end);
    };
  });

function enclosureOfOpaque(transaction: object): Enclosure {
  const enclosure = enclosures.get(transaction) ?? new Enclosure(() => enclosures.delete(transaction));
  enclosures.set(transaction, enclosure);
  return enclosure;
}

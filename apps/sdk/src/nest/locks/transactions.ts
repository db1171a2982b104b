// Finds the database transactions that a `@Locked` call runs in, and learns when they end.
import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { hasTransaction, isPgClient } from '../../fencing/connections.js';
import { originalOf } from '../../fencing/lent-client.js';
import type { SqlRunner } from '../../fencing/sql-runner.js';
import { failTransaction } from '../../fencing/transaction-state.js';
import { isPlainObject } from '../../options/option-checks.js';
import { guardCommit } from './commit-guard.js';
import { Enclosure } from './enclosure.js';

type DataSource = { readonly subscribers: object[]; readonly manager?: unknown };
/** TypeORM 1 renamed `connection` to `dataSource`. */
type QueryRunner = SqlRunner & {
  readonly isTransactionActive: boolean;
  readonly isReleased: boolean;
  readonly dataSource?: DataSource;
  readonly connection: DataSource;
};
type Event = { readonly queryRunner: QueryRunner; readonly query?: string };

/** TypeORM's `DataSource`, whose manager typeorm-transactional replaces during a transaction, or the `TransactionHost` of nestjs-cls. */
export type TransactionSource = { readonly manager?: unknown; readonly tx?: unknown; isTransactionActive?(): boolean };

/** TypeORM has no event for a transaction whose connection is lost or released. */
const RUNNER_POLL_MS = 250;
/** The search for a transaction in an argument. Below its own fields it enters only plain objects, because a request leads to the whole application. */
const MAX_DEPTH = 4;
const MAX_SEARCHED_OBJECTS = 64;

/** Checks only the prototype, because a provider may be a proxy that works only during a request. */
export function isTransactionSource(provider: object): provider is TransactionSource {
  const prototype: object = Object.getPrototypeOf(provider) ?? {};
  return ['createQueryRunner', 'isTransactionActive'].some((name) => name in prototype);
}

const enclosures = new WeakMap<object, Enclosure>();
const calls = new AsyncLocalStorage<readonly CallTransactions[]>();

/** The transactions of one call: those that its arguments or its async context show, and those that its statements use. */
export class CallTransactions {
  readonly #runners = new Set<QueryRunner>();
  readonly #clients = new Set<SqlRunner>();
  /** The runners on which the call has checked a fence. The next holder's check waits for their commit. */
  readonly #fenced = new Set<QueryRunner>();
  #isRunning = false;
  /** Whether the caller has a transaction of a library that does not tell of its end. */
  hasOpaque = false;

  constructor(sources: readonly TransactionSource[], args: readonly unknown[]) {
    for (const source of sources) ignoringErrors(() => this.#addSource(source));
    for (const argument of args) this.#search(argument);
  }

  /** Those that have begun before the call. */
  get visible(): readonly Enclosure[] {
    const clients = [...this.#clients].filter((client) => Object(client).getTransactionStatus?.() !== 'I');
    return [...[...this.#runners].filter(isActive).map(enclosureOfRunner), ...clients.map(enclosureOfClient)];
  }

  /** The caller's transaction on this database. */
  runnerOf(database: unknown): SqlRunner | undefined {
    return [...this.#runners].find((runner) => isActive(runner) && dataSourceOf(runner) === database);
  }

  async during<Result>(method: () => Promise<Result>): Promise<Result> {
    this.#isRunning = true;
    try {
      return await calls.run([...(calls.getStore() ?? []).filter((call) => call.#isRunning), this], method);
    } finally {
      this.#isRunning = false;
    }
  }

  /** Those that are open after the method, and that no fence protects. */
  async unprotected(hasCheckedFence: boolean): Promise<readonly Enclosure[]> {
    const open: Enclosure[] = [];
    if (!hasCheckedFence)
      for (const client of this.#clients)
        if (await hasTransaction(client).catch(() => false)) open.push(enclosureOfClient(client));
    const runners = [...this.#runners].filter((runner) => isActive(runner) && !this.#fenced.has(runner));
    return [...open, ...runners.map(enclosureOfRunner)];
  }

  noteStatement({ queryRunner, query }: Event, isInnermost: boolean): void {
    if (!this.#isRunning) return;
    this.#runners.add(queryRunner);
    if (isInnermost && query?.includes('INSERT INTO latchkey_fence')) this.#fenced.add(queryRunner);
  }

  #search(argument: unknown): void {
    ignoringErrors(() => this.#add(argument));
    const depths = new Map([[argument, 0]]);
    // A Map's iterator also visits what is added meanwhile, so the nearest objects come first.
    for (const [parent, depth] of depths)
      ignoringErrors(() => {
        for (const field of fieldsOf(parent))
          ignoringErrors(() => {
            if (this.#add(field) || Object(field) !== field || depths.has(field)) return;
            const mayEnter = depth === 0 || (depth + 1 < MAX_DEPTH && isPlainObject(field));
            if (mayEnter && depths.size < MAX_SEARCHED_OBJECTS) depths.set(field, depth + 1);
          });
      });
  }

  #addSource(source: TransactionSource): void {
    if (source.isTransactionActive === undefined) {
      subscribeTo(Object(source));
      this.#add(source.manager);
    } else if (source.isTransactionActive() && !this.#add(source.tx)) this.hasOpaque = true;
  }

  /** Returns whether the value is a connection of TypeORM or `pg`. */
  #add(value: unknown): boolean {
    if (Object(value) !== value) return false;
    const candidate = Object(value);
    this.hasOpaque ||= isOpaqueTransaction(candidate);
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

/** An object that only resembles a connection must neither fail the call nor hide the transaction of another. */
function ignoringErrors(look: () => unknown): void {
  try {
    look();
  } catch {
    // It is no connection.
  }
}

/** The fields of an options object, a request or a context. Getters are not read, because those of an entity may run queries. */
function fieldsOf(argument: unknown): readonly unknown[] {
  if (typeof argument !== 'object' || argument === null || Symbol.iterator in argument) return [];
  return Reflect.ownKeys(argument).map((key) => Object.getOwnPropertyDescriptor(argument, key)?.value);
}

/** A request's JSON can have any field, but no method. */
const hasMethod = (value: object, name: string): boolean =>
  name in value && typeof Reflect.get(value, name) === 'function';

/** An open transaction of Knex or Kysely, Sequelize, Drizzle or Prisma. */
function isOpaqueTransaction(value: Record<string, unknown>): boolean {
  const has = (name: string): boolean => hasMethod(value, name);
  if (has('transaction')) {
    if ('isTransaction' in value) return value['isTransaction'] === true && Object(value).isCompleted?.() !== true;
    return 'nestedIndex' in value && has('rollback');
  }
  if (has('afterCommit')) return 'sequelize' in value && value['finished'] === undefined;
  return has('$executeRaw') && !has('$connect');
}

const dataSourceOf = (runner: QueryRunner): DataSource => runner.dataSource ?? runner.connection;
const isActive = (runner: QueryRunner): boolean => runner.isTransactionActive && !runner.isReleased;

/** The events of a savepoint are the same, but leave the transaction active. */
async function afterTransaction({ queryRunner }: Event): Promise<void> {
  if (!queryRunner.isTransactionActive) await enclosures.get(queryRunner)?.end();
}

const SUBSCRIBER = {
  beforeQuery(event: Event): void {
    const enclosing = calls.getStore() ?? [];
    for (const call of enclosing) call.noteStatement(event, call === enclosing.at(-1));
  },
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

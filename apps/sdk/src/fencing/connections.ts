// How to get one connection, and a transaction on it, from each thing that `fencedWrite` accepts.
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { watchClient, watchRunner } from './connection-watches.js';
import { assertMayJoin, noteOwnTransaction, noteSavepoint, type Watch } from './open-writes.js';
import { isBusy, originalOf, type SqlRunner } from './sql-runner.js';
import { isStartersTransaction } from './starters-transactions.js';
import { terminateTransaction, transactionStatus } from './transaction-state.js';
import { inBackground } from '../waiting/background.js';

/** What `fencedWrite` passes to its callback: a client for a `pg` pool, an `EntityManager` for a TypeORM `DataSource` or `Repository`, and otherwise its first argument. */
export type FencedClient<Sql> = Sql extends {
  readonly totalCount: number;
  connect(): Promise<infer Client>;
  connect(callback: never): void;
}
  ? Client
  : Sql extends { readonly manager: infer Manager } & ({ createQueryRunner(): unknown } | { readonly target: unknown })
    ? Manager
    : Sql;

export type Transaction = {
  /** Whether it is part of a transaction that was open already. */
  readonly isInherited: boolean;
  commit(): Promise<unknown>;
  rollback(): Promise<unknown>;
};

export type Connection = {
  /** Runs the SDK's statements, and identifies the connection. */
  readonly sql: SqlRunner;
  /** What the callback gets. */
  readonly client: SqlRunner;
  /** Whether `sql` is of neither `pg` nor TypeORM: an adapter, which could hide a pool, or a stub. */
  readonly isOwnObject: boolean;
  readonly watch: Watch | undefined;
  /** @param isNested whether an enclosing `fencedWrite` has a transaction on this connection */
  begin(isNested: boolean): Promise<Transaction>;
};

type Pooled = Connection & { release(isBroken: boolean): unknown };

export type Lent = Pooled & {
  /** Closes and releases the connection, and ends the transaction with that id even if a statement runs. */
  destroy(transactionId: string | null): Promise<void>;
};

export type Pool = {
  /** The same for all objects that stand for one pool. */
  readonly identity: object;
  take(): Promise<Lent>;
};

type PgClient = SqlRunner & {
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  release(destroy: boolean): void;
};
type PgPool = SqlRunner & { connect(): Promise<PgClient> };
type QueryRunner = SqlRunner & {
  readonly manager: EntityManager;
  readonly isTransactionActive: boolean;
  connect?(): Promise<unknown>;
  startTransaction(): Promise<void>;
  commitTransaction(): Promise<void>;
  rollbackTransaction(): Promise<void>;
  release(): Promise<void>;
};
type DataSource = SqlRunner & { readonly subscribers?: object[]; createQueryRunner(): QueryRunner };
/** TypeORM 1 renamed `connection` to `dataSource`. */
type EntityManager = SqlRunner & {
  readonly queryRunner?: QueryRunner;
  readonly dataSource?: DataSource;
  readonly connection: DataSource;
};

/** Anything that is not a pool of `pg` or TypeORM counts as one connection. */
export function connectionSource(sql: SqlRunner): Pool | Connection {
  if (isPgPool(sql)) return pgPool(sql);
  const manager = entityManagerOf(sql);
  if (manager === null) return plainConnection(sql);
  const { queryRunner } = manager;
  const dataSource = manager.dataSource ?? manager.connection;
  // Under typeorm-transactional, a detached task would join the transaction of its starter.
  const isStarters = hasMethod(sql, 'createQueryRunner') && isStartersTransaction(manager);
  if (queryRunner === undefined || isStarters) return typeOrmPool(dataSource);
  return typeOrmConnection(queryRunner, sql === queryRunner ? sql : manager, dataSource);
}

/** Whether it is a `pg` pool, a TypeORM `DataSource`, or something else of these libraries that can begin a transaction. */
export function isDatabase(value: unknown): value is SqlRunner {
  if (!hasMethod(value, 'query')) return false;
  const source = connectionSource(value as SqlRunner);
  return 'take' in source || !source.isOwnObject;
}

const hasMethod = (value: unknown, name: string): boolean => typeof Object(value)[name] === 'function';

const isPgPool = (sql: SqlRunner): sql is PgPool => hasMethod(sql, 'connect') && 'totalCount' in sql;

function pgPool(pool: PgPool): Pool {
  return {
    identity: pool,
    async take() {
      const client = await pool.connect();
      // Without a listener, a lost connection ends the process. The next statement reports the loss.
      const ignore = (): void => undefined;
      client.on('error', ignore);
      const release = (isBroken: boolean): void => {
        client.off('error', ignore);
        client.release(isBroken);
      };
      return destroyable({ ...plainConnection(client, () => false), release }, () => client, pool);
    },
  };
}

function destroyable(connection: Pooled, pgClient: () => unknown, pool: SqlRunner): Lent {
  const destroy = async (transactionId: string | null): Promise<void> => {
    // TypeORM cannot release a connection as broken, but its pool drops one that has ended.
    const closed = Promise.allSettled([Object(await pgClient()).end?.()]);
    await connection.release(true);
    // After the close, or the pool would emit Postgres's farewell as an error.
    // Not awaited, because the pool may have no free connection. If it fails, the statement keeps the row until it ends.
    if (transactionId !== null)
      inBackground(() => closed.then(() => terminateTransaction(pool, transactionId))).catch(() => undefined);
  };
  return { ...connection, destroy, release: (isBroken) => (isBroken ? destroy(null) : connection.release(false)) };
}

function plainConnection(
  sql: SqlRunner,
  isOpen: () => boolean | Promise<boolean> = () => willHaveTransaction(sql),
): Connection {
  return {
    sql,
    client: sql,
    isOwnObject: !isPgClient(sql),
    watch: isPgClient(sql) ? watchClient : undefined,
    async begin(isNested) {
      if (isNested) return savepoint(sql);
      if (await isOpen()) return join(sql);
      noteOwnTransaction(originalOf(sql));
      // Another user of the client may have sent a BEGIN meanwhile.
      if (isBusy(sql) && (await isOpen())) return join(sql);
      await sql.query('BEGIN');
      return { isInherited: false, commit: () => send(sql, 'COMMIT'), rollback: () => rollBack(sql) };
    },
  };
}

/** In JavaScript, `query` may return or throw without a promise. */
const send = async (sql: SqlRunner, text: string): Promise<unknown> => sql.query(text);

/** `pg` takes 0 for the client's own limit. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;

/** At its `query_timeout`, `pg` drops a rollback that waits behind a statement. The client's later statements would stay in the transaction. */
const rollBack = (sql: SqlRunner): Promise<unknown> =>
  send(sql, 'ROLLBACK').catch((error: unknown) => {
    if (isBusy(sql)) sql.query(Object({ text: 'ROLLBACK', query_timeout: NO_TIMEOUT_MS })).catch(() => undefined);
    throw error;
  });

function join(sql: SqlRunner): Promise<Transaction> {
  assertMayJoin(originalOf(sql));
  return savepoint(sql);
}

async function savepoint(sql: SqlRunner): Promise<Transaction> {
  const noteRollback = noteSavepoint();
  await sql.query('SAVEPOINT latchkey_fence');
  const commit = (): Promise<unknown> => send(sql, 'RELEASE SAVEPOINT latchkey_fence');
  const rollback = (): Promise<unknown> =>
    send(sql, 'ROLLBACK TO SAVEPOINT latchkey_fence').finally(noteRollback).then(commit);
  return { isInherited: true, commit, rollback };
}

export const isPgClient = (sql: SqlRunner): boolean => 'getTransactionStatus' in sql || 'connectionParameters' in sql;

/** `pg` reports its status from 8.21 on. */
export async function hasTransaction(sql: SqlRunner & { getTransactionStatus?(): string | null }): Promise<boolean> {
  if (isPgClient(sql)) return (sql.getTransactionStatus?.() ?? (await transactionStatus(sql))) === 'T';
  // BEGIN on a hidden pool would leave a transaction open there, and no test tells a pool from one connection. Only a stub gets further.
  const status = await transactionStatus(sql).catch(() => null);
  if (status === 'I' || status === 'T') throw unknownObject();
  return false;
}

/** The status that `pg` reports is old while a statement is under way, which may be a BEGIN. */
const willHaveTransaction = async (sql: SqlRunner): Promise<boolean> =>
  isBusy(sql) ? (await transactionStatus(sql)) === 'T' : hasTransaction(sql);

export const unknownObject = (): InvalidArgumentError =>
  new InvalidArgumentError(
    'fencedWrite() cannot tell whether this object is one connection or a pool. Pass the pg pool or client, or the TypeORM DataSource, itself. With another library, run fenceSql() in its transaction',
    { details: { field: 'sql' } },
  );

/** Under typeorm-transactional, the manager of a `DataSource` or `Repository` is that of the current transaction. */
function entityManagerOf(sql: SqlRunner): EntityManager | null {
  const hasManager = hasMethod(sql, 'createQueryRunner') || hasMethod(sql, 'startTransaction') || 'target' in sql;
  const manager = hasManager ? Object(sql).manager : sql;
  // A proxy that makes up a function for every name has all the methods, too.
  const isManager =
    typeof manager === 'object' &&
    hasMethod(manager, 'getRepository') &&
    hasMethod(manager.dataSource ?? manager.connection, 'createQueryRunner');
  return isManager ? manager : null;
}

function typeOrmPool(dataSource: DataSource): Pool {
  return {
    identity: dataSource,
    async take() {
      const runner = dataSource.createQueryRunner();
      try {
        // Otherwise the first statement would wait for the pool, where nothing can end the wait.
        await runner.connect?.();
      } catch (error) {
        await runner.release();
        throw error;
      }
      const connection: Pooled = {
        ...typeOrmConnection(runner, runner.manager, dataSource),
        release: () => runner.release(),
      };
      return destroyable(connection, () => runner.connect?.(), dataSource);
    },
  };
}

/** TypeORM must know of the transaction, or `save` would begin and commit one inside it. */
function typeOrmConnection(runner: QueryRunner, client: SqlRunner, dataSource: DataSource): Connection {
  return {
    sql: runner,
    client,
    isOwnObject: false,
    watch: watchRunner(dataSource.subscribers ?? []),
    async begin() {
      // Not one of TypeORM's savepoints: while that is open, the caller's commit would only release it, and report success.
      if (runner.isTransactionActive) return savepoint(runner);
      await runner.startTransaction().catch(async (error: unknown) => {
        // A subscriber can throw after the transaction has begun.
        await runner.rollbackTransaction().catch(() => undefined);
        throw error;
      });
      // A mock may never be active.
      const wasActive = runner.isTransactionActive;
      const end = async (step: () => Promise<void>): Promise<void> => {
        await step();
        // The callback may have left a savepoint open.
        if (runner.isTransactionActive) await end(step);
      };
      return {
        isInherited: false,
        // `commitTransaction` throws if the callback has called it.
        commit: () =>
          wasActive && !runner.isTransactionActive ? runner.query('COMMIT') : end(() => runner.commitTransaction()),
        rollback: () =>
          end(() => runner.rollbackTransaction()).catch(async () => {
            // TypeORM can count a savepoint that Postgres lacks, and would return the connection to its pool in a failed transaction.
            await runner.query('ROLLBACK');
            // No public method resets that count. While it stands, `save` on this runner begins no transaction.
            Object.assign(runner, { isTransactionActive: false, transactionDepth: 0 });
          }),
      };
    },
  };
}

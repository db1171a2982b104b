// How to get one connection, and a transaction on it, from each thing that `fencedWrite` accepts.
import type { SqlRunner } from './sql-runner.js';
import { TransactionEnd } from './transaction-end.js';
import { warnOfOpenTransaction } from './transaction-state.js';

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
  /** Whether `sql` cannot report its transaction, and is only assumed to be one connection that has none. */
  readonly isAssumed: boolean;
  /** @param isNested whether an enclosing `fencedWrite` has a transaction on this connection */
  begin(isNested: boolean): Promise<Transaction>;
  /** For a pool's connection: whether its transaction is known to have ended. */
  readonly isUnfenced?: () => boolean;
};

type Pooled = Connection & { release(isBroken: boolean): unknown };

export type Pool = {
  /** The same for all objects that stand for one pool. */
  readonly identity: object;
  take(): Promise<Pooled>;
  hasWaiters(): boolean;
};

type PgClient = SqlRunner & {
  getTransactionStatus?(): string | null;
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  release(destroy: boolean): void;
};
type PgPool = SqlRunner & { readonly waitingCount: number; connect(): Promise<PgClient> };
type QueryRunner = SqlRunner & {
  readonly manager: EntityManager;
  readonly isTransactionActive: boolean;
  connect?(): Promise<unknown>;
  startTransaction(): Promise<void>;
  commitTransaction(): Promise<void>;
  rollbackTransaction(): Promise<void>;
  release(): Promise<void>;
};
type DataSource = { readonly driver: { readonly master?: Partial<PgPool> }; createQueryRunner(): QueryRunner };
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
  if (queryRunner === undefined) return typeOrmPool(manager.dataSource ?? manager.connection);
  return typeOrmConnection(queryRunner, sql === queryRunner ? sql : manager);
}

const hasMethod = (value: unknown, name: string): boolean => typeof Object(value)[name] === 'function';

const isPgPool = (sql: SqlRunner): sql is PgPool => hasMethod(sql, 'connect') && 'totalCount' in sql;

function pgPool(pool: PgPool): Pool {
  return {
    identity: pool,
    hasWaiters: () => pool.waitingCount !== 0,
    async take() {
      const client = await pool.connect();
      // Without a listener, a lost connection ends the process. The next statement reports the loss.
      const ignore = (): void => undefined;
      client.on('error', ignore);
      const release = (isBroken: boolean): void => {
        client.off('error', ignore);
        client.release(isBroken);
      };
      return watched({ ...plainConnection(client), release }, () => client);
    },
  };
}

/** Watches the `pg` client under `connection`, from BEGIN until the release. */
function watched(connection: Pooled, pgClient: () => unknown): Pooled {
  const end = new TransactionEnd();
  return {
    ...connection,
    isUnfenced: end.isUnfenced,
    async begin(isNested) {
      const transaction = await connection.begin(isNested);
      if (!isNested) end.watch(await pgClient());
      return transaction;
    },
    release(isBroken) {
      end.stop();
      return connection.release(isBroken);
    },
  };
}

function plainConnection(sql: SqlRunner & Pick<PgClient, 'getTransactionStatus'>): Connection {
  // In JavaScript, `query` may return or throw without a promise.
  const send = async (text: string): Promise<unknown> => sql.query(text);
  return {
    sql,
    client: sql,
    isAssumed: !hasMethod(sql, 'getTransactionStatus'),
    async begin(isNested) {
      if (isNested) {
        await sql.query('SAVEPOINT latchkey_fence');
        const commit = (): Promise<unknown> => send('RELEASE SAVEPOINT latchkey_fence');
        return { isInherited: true, commit, rollback: () => send('ROLLBACK TO SAVEPOINT latchkey_fence').then(commit) };
      }
      // A savepoint would lose the writes of a program that sends its own BEGIN, and relies on this COMMIT.
      const isInherited = sql.getTransactionStatus?.() === 'T';
      if (isInherited) warnOfOpenTransaction();
      await sql.query('BEGIN');
      return { isInherited, commit: () => send('COMMIT'), rollback: () => send('ROLLBACK') };
    },
  };
}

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
    // A driver that does not count its waiters may have some.
    hasWaiters: () => dataSource.driver.master?.waitingCount !== 0,
    take() {
      const runner = dataSource.createQueryRunner();
      const connection: Pooled = { ...typeOrmConnection(runner, runner.manager), release: () => runner.release() };
      return Promise.resolve(watched(connection, () => runner.connect?.()));
    },
  };
}

/** TypeORM must know of the transaction, or `save` would begin and commit one inside it. It nests with savepoints. */
function typeOrmConnection(runner: QueryRunner, client: SqlRunner): Connection {
  return {
    sql: runner,
    client,
    isAssumed: false,
    async begin() {
      const isOutermost = !runner.isTransactionActive;
      await runner.startTransaction().catch(async (error: unknown) => {
        // A subscriber can throw after the transaction has begun.
        if (isOutermost) await runner.rollbackTransaction().catch(() => undefined);
        throw error;
      });
      const end = async (step: () => Promise<void>): Promise<void> => {
        await step();
        // The callback may have left a savepoint open.
        if (isOutermost && runner.isTransactionActive) await end(step);
      };
      return {
        isInherited: !isOutermost,
        commit: () => end(() => runner.commitTransaction()),
        rollback: () =>
          end(() => runner.rollbackTransaction()).catch(async (error: unknown) => {
            if (!isOutermost) throw error;
            // TypeORM can count a savepoint that Postgres lacks, and would return the connection to its pool in a failed transaction.
            await runner.query('ROLLBACK');
            // No public method resets that count. While it stands, `save` on this runner begins no transaction.
            Object.assign(runner, { isTransactionActive: false, transactionDepth: 0 });
          }),
      };
    },
  };
}

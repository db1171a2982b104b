import type { SqlRunner } from '../fencing/sql-runner.js';
import type { FakeClient, FakePool } from './fake-postgres.js';

/** TypeORM 1 renamed the manager's `connection` to `dataSource`. */
type SourceField = 'connection' | 'dataSource';

export class FakeDataSource {
  readonly subscribers: { beforeQuery(event: { queryRunner: object; query: string }): void }[] = [];
  readonly manager: SqlRunner;

  constructor(
    readonly pool: FakePool,
    private readonly field: SourceField = 'dataSource',
  ) {
    this.manager = this.createManager();
  }

  query(text: string, values?: unknown[]): Promise<unknown> {
    return this.pool.query(text, values);
  }

  createQueryRunner(): FakeQueryRunner {
    return new FakeQueryRunner(this);
  }

  createManager(queryRunner?: FakeQueryRunner): SqlRunner {
    const query: SqlRunner['query'] = (text, values) => (queryRunner ?? this).query(text, values);
    return Object({ query, queryRunner, getRepository: () => undefined, [this.field]: this });
  }
}

export const repositoryOf = (manager: SqlRunner): SqlRunner =>
  Object({ target: 'notes', manager, query: manager.query.bind(manager) });

/** Counts its savepoints itself, as TypeORM does. */
export class FakeQueryRunner {
  readonly manager: SqlRunner;
  /** Stands for a subscriber. */
  afterStart = (): unknown => undefined;
  isTransactionActive = false;
  private readonly client: Promise<FakeClient>;
  private transactionDepth = 0;

  constructor(readonly dataSource: FakeDataSource) {
    this.manager = dataSource.createManager(this);
    this.client = dataSource.pool.connect();
  }

  connect(): Promise<FakeClient> {
    return this.client;
  }

  async query(text: string, values?: unknown[]): Promise<unknown> {
    for (const subscriber of this.dataSource.subscribers) subscriber.beforeQuery({ queryRunner: this, query: text });
    return Object(await (await this.client).query(text, values)).rows;
  }

  async startTransaction(): Promise<void> {
    await this.query(this.transactionDepth === 0 ? 'START TRANSACTION' : `SAVEPOINT typeorm_${this.transactionDepth}`);
    this.transactionDepth += 1;
    this.isTransactionActive = true;
    await this.afterStart();
  }

  commitTransaction(): Promise<void> {
    return this.end('COMMIT', 'RELEASE');
  }

  rollbackTransaction(): Promise<void> {
    return this.end('ROLLBACK', 'ROLLBACK TO');
  }

  async release(): Promise<void> {
    (await this.client).release(false);
  }

  private async end(outermost: string, nested: string): Promise<void> {
    if (this.transactionDepth === 0) throw new Error('the transaction is not started');
    await this.query(
      this.transactionDepth === 1 ? outermost : `${nested} SAVEPOINT typeorm_${this.transactionDepth - 1}`,
    );
    this.transactionDepth -= 1;
    this.isTransactionActive = this.transactionDepth > 0;
  }
}

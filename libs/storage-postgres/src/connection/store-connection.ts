import type { ClientBase, QueryConfig } from 'pg';
import { DataSource, type QueryRunner } from 'typeorm';
import { ClaimEntity } from '../entities/claim.entity.js';
import { IdentityEntity } from '../entities/identity.entity.js';
import { PeerEntity } from '../entities/peer.entity.js';
import { StoreEntity } from '../entities/store.entity.js';
import { CreateLog1763700000000 } from '../migrations/1763700000000-create-log.js';
import { CreateCheckpoint1764500000000 } from '../migrations/1764500000000-create-checkpoint.js';
import { CreateIdentity1765300000000 } from '../migrations/1765300000000-create-identity.js';
import { AddClaims1765800000000 } from '../migrations/1765800000000-add-claims.js';
import { AddKnownIndex1765900000000 } from '../migrations/1765900000000-add-known-index.js';
import { DropLogChecks1766000000000 } from '../migrations/1766000000000-drop-log-checks.js';
import { DropPageStatistics1766100000000 } from '../migrations/1766100000000-drop-page-statistics.js';
import { CreateLogSegments1766200000000 } from '../migrations/1766200000000-create-log-segments.js';
import { AddLimitedReads1766300000000 } from '../migrations/1766300000000-add-limited-reads.js';
import { AddLimitedAnswers1766400000000 } from '../migrations/1766400000000-add-limited-answers.js';
import { AddJoined1765700000000 } from '../migrations/1765700000000-add-joined.js';
import { AddLoss1765500000000 } from '../migrations/1765500000000-add-loss.js';
import { CreateViews1765400000000 } from '../migrations/1765400000000-create-views.js';
import { CreatePages1765600000000 } from '../migrations/1765600000000-create-pages.js';
import { MIGRATIONS_TABLE, SCHEMA } from '../schema-names.js';
import { connectAsAddressed } from './link/connect-as-addressed.js';
import { DatabaseLink, type LinkConfig } from './link/database-link.js';
import { ignoredParameters } from './link/ignored-parameters.js';
import { logIn, warnOnce } from './link/logins.js';
import { isShared, prepareSession, releaseSession, type Session, type SessionLocator } from './pooler/session-setup.js';
import { noteStep, startWait } from './link/slow-steps.js';
import { SERVER_CHANGED, type Settings } from './pooler/transaction-scope.js';
import { AddLockViews1766500000000 } from '../migrations/1766500000000-add-lock-views.js';
import { AddInstancesView1766600000000 } from '../migrations/1766600000000-add-instances-view.js';

/** The server cancels a statement after this long. */
export const STATEMENT_TIMEOUT_MS = 15_000;
/** Longest wait for another session: a migration or claim of a process that starts at the same time. */
const LOCK_TIMEOUT_MS = 10_000;
/**
 * The server ends a session that is idle in a transaction for this long: a save whose process hangs, an unread view, or
 * a claim whose host has died. Otherwise a dead host's connection would keep its locks for two hours.
 */
const MAX_IDLE_IN_TRANSACTION_MS = 60_000;
const CLOSE_TIMEOUT_MS = 2_000;

/**
 * Sorting is off, because every ordered read has a matching index. Without statistics, as for a table that was vacuumed
 * but never analyzed, the planner would read and sort all remaining rows for each page. JIT is off, because compiling
 * takes longer than any of these statements runs, and before Postgres 18 an unavoidable sort would trigger it.
 *
 * An administrator's limits on transactions and idle sessions are off. A checkpoint, a snapshot and the sum of all rows
 * each take one transaction of any length, so they could time out on every attempt.
 */
const SESSION_SETTINGS = {
  enable_sort: 'off',
  jit: 'off',
  // The penalty of an unavoidable sort also hides the cost of starting workers, which then slow every load.
  max_parallel_workers_per_gather: 0,
  synchronous_commit: 'on',
  default_transaction_isolation: 'read committed',
  statement_timeout: STATEMENT_TIMEOUT_MS,
  lock_timeout: LOCK_TIMEOUT_MS,
  client_min_messages: 'warning',
  transaction_timeout: 0,
  idle_session_timeout: 0,
};

/** By URL. A pooler keeps idle connections open through a restart, so they learn of it from newer ones. */
const latestServers = new Map<string, string>();

/** TypeORM would spend a round trip on each. Every table name has its schema, and no server is older. */
const DRIVER_FACTS = { version: '13.0', database: 'current', searchSchema: 'public' };

type OpenOptions = {
  /** Called with the link of each login that is tried. */
  readonly onLink?: (link: DatabaseLink) => void;
  /** The `share` of another connection. */
  readonly share?: Session['share'];
};

type SessionOptions = OpenOptions & { readonly applicationName: string; readonly maxIdleInTransactionMs: number };

/**
 * One connection, used until the first error and then thrown away: nothing about a session is assumed after a failure.
 * Identity and migrations use TypeORM's `runner`. The log and checkpoints are on the hot path, and use its `pg` client
 * directly.
 */
export class StoreConnection {
  private lostBecause: Error | null = null;
  url = '';
  private login: LinkConfig = {};
  private session: Session = { locator: 0, server: '' };

  private constructor(
    readonly dataSource: DataSource,
    readonly runner: QueryRunner,
    readonly client: ClientBase,
    readonly link: DatabaseLink,
  ) {
    // This listener also keeps a lost connection from raising an unhandled 'error' event.
    client.on('error', (error) => {
      this.lostBecause ??= error;
    });
    client.on('end', () => {
      this.lostBecause ??= new Error('the connection was closed');
    });
  }

  static async open(
    url: string,
    applicationName: string,
    maxIdleInTransactionMs = MAX_IDLE_IN_TRANSACTION_MS,
    options: OpenOptions = {},
  ): Promise<StoreConnection> {
    const session = { ...options, applicationName, maxIdleInTransactionMs };
    for (const message of ignoredParameters(url, process.env, Object.keys(SESSION_SETTINGS))) warnOnce(url, message);
    return logIn(url, (parameters) =>
      connectAsAddressed(parameters, (config) => StoreConnection.connect(url, config, session)),
    );
  }

  private static async connect(url: string, config: LinkConfig, session: SessionOptions): Promise<StoreConnection> {
    const link = new DatabaseLink(url);
    session.onLink?.(link);
    // The name is not sent at login, because pgbouncer would leave it on the application's sessions.
    const { application_name: shownName = session.applicationName, ...login } = config;
    const dataSource = new DataSource({
      type: 'postgres',
      schema: SCHEMA,
      entities: [StoreEntity, IdentityEntity, PeerEntity, ClaimEntity],
      migrations: [
        CreateLog1763700000000,
        CreateCheckpoint1764500000000,
        CreateIdentity1765300000000,
        CreateViews1765400000000,
        AddLoss1765500000000,
        CreatePages1765600000000,
        AddJoined1765700000000,
        AddClaims1765800000000,
        AddKnownIndex1765900000000,
        DropLogChecks1766000000000,
        DropPageStatistics1766100000000,
        CreateLogSegments1766200000000,
        AddLimitedReads1766300000000,
        AddLimitedAnswers1766400000000,
        AddLockViews1766500000000,
        AddInstancesView1766600000000,
      ],
      migrationsTableName: MIGRATIONS_TABLE,
      installExtensions: false,
      logging: false,
      poolSize: 1,
      // A lost connection shows in the statement that waits for it, or in the next.
      poolErrorHandler: () => undefined,
      extra: link.configure(login),
    });
    Object.assign(dataSource.driver, DRIVER_FACTS);
    try {
      await dataSource.initialize();
      const runner = dataSource.createQueryRunner();
      // TypeORM does not depend on node-postgres' types, so the client needs a cast.
      const client = (await runner.connect()) as ClientBase;
      const connection = new StoreConnection(dataSource, runner, client, link);
      connection.login = login;
      connection.url = url;
      const settings = {
        ...SESSION_SETTINGS,
        idle_in_transaction_session_timeout: session.maxIdleInTransactionMs,
        application_name: shownName,
      };
      connection.session =
        session.share?.(client, session.applicationName, settings) ??
        (await connection.prepare(session.applicationName, settings));
      link.step = isShared(client) ? 'pooledStatement' : 'statement';
      return connection;
    } catch (error) {
      link.destroy();
      throw error;
    }
  }

  get locator(): SessionLocator {
    return this.session.locator;
  }

  get share(): Session['share'] {
    return this.session.share;
  }

  get receivedBytes(): number {
    return this.link.receivedBytes;
  }

  /** The error that ended the connection, even while it was idle; null if none is known. */
  get lostReason(): Error | null {
    if (isShared(this.client) && latestServers.get(this.url) !== this.session.server)
      this.lostBecause ??= new Error(SERVER_CHANGED);
    return this.lostBecause;
  }

  /** Opens and closes a second connection like this one, at the cost of one statement. @throws any error of the client */
  logInAgain(onLink?: OpenOptions['onLink']): Promise<void> {
    return logIn(this.url, async ({ password }) => {
      const link = new DatabaseLink(this.url);
      onLink?.(link);
      const { Client, ...config } = link.configure({ ...this.login, password });
      const client = new Client(config);
      // The call that waits reports the same error.
      client.on('error', () => undefined);
      try {
        await client.connect();
        // A pooler accepts a login before it has a session to give.
        await client.query('SELECT');
      } finally {
        void client.end();
      }
    });
  }

  /** Closes the socket immediately. A statement in flight fails here, but the server may still complete it. */
  destroy(): void {
    this.link.destroy();
    void this.end();
  }

  /**
   * Closes the connection gracefully, or forcibly if the server hangs. Never throws.
   * @param last a statement to try first, within the same time
   */
  async end(last?: string | QueryConfig): Promise<void> {
    const closeTimer = setTimeout(() => this.link.destroy(), CLOSE_TIMEOUT_MS);
    try {
      if (last !== undefined) await this.client.query(last).catch(() => undefined);
      // A pooler would have to close a server session that is left in a transaction.
      await releaseSession(this.client);
      await this.runner.release();
      if (this.dataSource.isInitialized) await this.dataSource.destroy();
    } catch {
      // The connection is already broken.
    } finally {
      clearTimeout(closeTimer);
    }
  }

  private async prepare(name: string, settings: Settings): Promise<Session> {
    const waitedMs = startWait();
    const session = await prepareSession(this.client, name, settings);
    if (!isShared(this.client)) return session;
    latestServers.set(this.url, session.server);
    // The two statements need neither a disk nor a lock, and the login has shown the network's share.
    noteStep(this.url, 'queue', waitedMs() / 2 - this.link.loginMs);
    return session;
  }
}

import { invariant, InvariantViolation, type LogPosition, type SnapshotMeta } from '@latchkey/raft';
import {
  LogStoreError,
  type Checkpoint,
  type CheckpointStore,
  type CheckpointView,
  type SnapshotInstallation,
  type SnapshotStaging,
} from '@latchkey/replica';
import { codeOf } from '@latchkey/text';
import type { ClientBase, QueryConfig, QueryResultRow } from 'pg';
import { excuseIfReplaced, refusalOf, writeCheckpoint, type Writer } from './checkpoint/checkpoint-save.js';
import { readRecord } from './checkpoint/checkpoint-record.js';
import { BEGIN_VIEW, PostgresCheckpointView } from './checkpoint/checkpoint-view.js';
import { shownAddress } from './connection/link/database-address.js';
import { moveBase } from './log/log-compaction.js';
import { INSUFFICIENT_PRIVILEGE } from './log/log-segments.js';
import { PageVacuum } from './checkpoint/page-vacuum.js';
import { storeFailure, type FailureStage } from './connection/postgres-failure.js';
import type { PostgresLogStore } from './postgres-log-store.js';
import { RowLookups } from './checkpoint/row-lookups.js';
import { GENERATION_SEQUENCE } from './schema-names.js';
import { PostgresStaging, type RunStatements } from './checkpoint/snapshot-staging.js';
import { dropOtherGenerations, GenerationSweep } from './checkpoint/state-garbage.js';
import { openWithSpares } from './connection/spare-connections.js';
import { sessionName, sessionNames } from './connection/pooler/session-names.js';
import { StoreConnection } from './connection/store-connection.js';
import { begin, together } from './connection/statements/statement-batch.js';
import { endReserve, takeReserved } from './connection/takeover-connections.js';

/** Each view holds a connection, and keeps the database from reusing the space of rows deleted while it is open. */
export const MAX_OPEN_VIEWS = 4;
/** Allows enough memory to hash the keys removed from pages. Otherwise the server scans all of them for each row. */
const BEGIN_SAVE = `BEGIN; SET LOCAL work_mem = '16MB'`;
/** The most calls that may wait for the connection. The driver makes only a few at once, so more indicate a bug. */
const MAX_WAITING_CALLS = 64;

/**
 * Stores checkpoints in the database of a `PostgresLogStore`, under its claim. Calls run one at a time on a separate
 * connection, so that log writes never wait for a checkpoint.
 */
export class PostgresCheckpointStore implements CheckpointStore {
  private connection: StoreConnection | null = null;
  private queueTail: Promise<unknown> = Promise.resolve();
  private waitingCount = 0;
  private isClosed = false;
  private staging: PostgresStaging | null = null;
  private readonly lookups: RowLookups;
  private readonly views = new Set<PostgresCheckpointView>();
  private openingCount = 0;
  private readonly vacuum: PageVacuum;

  constructor(
    private readonly logStore: PostgresLogStore,
    private readonly maxIdleInTransactionMs?: number,
  ) {
    this.lookups = new RowLookups(logStore.options);
    this.vacuum = new PageVacuum(logStore.options);
  }

  /**
   * Connects before the first save, by which time other clients may have taken all connections. A node that can write
   * its log but cannot save checkpoints keeps everything in memory.
   */
  async connect(): Promise<void> {
    if (this.isClosed || this.connection?.lostReason === null) return;
    const previewEnd = this.logStore.options.previewEnd?.() ?? null;
    if (previewEnd === null) await this.enqueue(() => this.connected());
    // The preview has this connection's slot during the load. After a failure, the first save tries again and reports it.
    else void previewEnd.then(() => this.connect()).catch(() => undefined);
  }

  save(checkpoint: Checkpoint): Promise<void> {
    return this.onConnection(async (client, writer, willWrite) => {
      // On a rolled-back database, these changes would produce a wrong checkpoint with valid checksums.
      await this.logStore.confirmed.assertNotRolledBack(client);
      await client.query(BEGIN_SAVE);
      const sweptCount = await writeCheckpoint(client, checkpoint, writer);
      willWrite();
      await client.query('COMMIT');
      this.logStore.confirmed.raise({ checkpointIndex: checkpoint.meta.index });
      this.vacuum.swept(sweptCount);
    });
  }

  readRows(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | null)[]> {
    return this.lookups.read(keys, this.writer());
  }

  /** Runs a short query between checkpoints, which saves its caller a connection. Null if the role may not run it. */
  async select<Row extends QueryResultRow>(query: QueryConfig): Promise<readonly Row[] | null> {
    let rows: readonly Row[] | null = null;
    await this.onConnection(async (client) => {
      try {
        ({ rows } = await client.query<Row>(query));
      } catch (error) {
        // A failure would discard the connection, and other clients may take its slot.
        if (codeOf(error) !== INSUFFICIENT_PRIVILEGE) throw error;
      }
    });
    return rows;
  }

  async openView(): Promise<CheckpointView | null> {
    const writer = this.writer();
    const { url, nodeId } = this.logStore.options;
    const database = shownAddress(url);
    for (const view of this.views) if (!view.isOpen) this.views.delete(view);
    if (this.views.size + this.openingCount >= MAX_OPEN_VIEWS) {
      throw new LogStoreError('unavailable', `${MAX_OPEN_VIEWS} views are open already`);
    }
    this.openingCount += 1;
    try {
      const connection =
        (await takeReserved(url, 'step')) ??
        (await StoreConnection.open(url, sessionName(nodeId, 'view'), this.maxIdleInTransactionMs));
      void endReserve(url);
      return await this.logStore.unblocked(connection, () => this.viewOn(connection, writer, database));
    } catch (error) {
      throw await this.logStore.explain(storeFailure(error, { stage: 'reading', database }));
    } finally {
      this.openingCount -= 1;
    }
  }

  async compactLog(base: LogPosition, signal?: AbortSignal): Promise<void> {
    await this.onConnection(async (client, writer, willWrite) => {
      willWrite();
      const through = await moveBase(client, base, writer);
      await this.logStore.segments.dropGarbage(client, through, writer, sessionNames(this.logStore.options.nodeId));
      await this.dropRows(client, signal);
    });
    // What a view might still see cannot be reclaimed.
    if (![...this.views].some((view) => view.isOpen)) this.vacuum.beginWhenDue();
  }

  async stageSnapshot(snapshot: SnapshotMeta): Promise<SnapshotStaging> {
    await this.staging?.discard();
    let generation = 0;
    await this.onConnection(async (client) => {
      const { rows } = await client.query<{ readonly generation: number }>(
        `SELECT nextval('${GENERATION_SEQUENCE}')::int AS generation`,
      );
      generation = rows[0]?.generation ?? 0;
    });
    invariant(generation > 0, 'the database returned no staging generation');
    const run: RunStatements = (work) => this.onConnection(work);
    this.staging = new PostgresStaging(snapshot, generation, run, () => void this.sweep(generation));
    return this.staging;
  }

  installSnapshot({ staging, hardState, keepsTail }: SnapshotInstallation): Promise<void> {
    return this.enqueue(async () => {
      const { staging: own } = this;
      invariant(own !== null && own === staging, 'a snapshot was installed that is not staged');
      own.close();
      this.staging = null;
      const { snapshot, generation, totals } = own;
      await this.logStore.installSnapshot({ snapshot, generation, totals, hardState, keepsTail });
    });
  }

  /**
   * Queues `work`, which resets the database. First abandons any staged snapshot, and aborts open views, which would
   * keep the tables from being truncated.
   */
  reset(work: () => Promise<void>): Promise<void> {
    return this.enqueue(async () => {
      this.staging?.abandon();
      this.staging = null;
      for (const view of this.views) view.abort();
      await work();
    });
  }

  /** Called when the log store closes. Idempotent. A call in flight fails. */
  async close(): Promise<void> {
    this.isClosed = true;
    const views = [...this.views].map((view) => view.close());
    await Promise.all([this.connection?.end(), this.lookups.close(), this.vacuum.close(), ...views]);
    await this.queueTail;
    await this.connection?.end();
    this.connection = null;
  }

  private async viewOn(
    connection: StoreConnection,
    writer: Writer,
    database: string,
  ): Promise<PostgresCheckpointView | null> {
    try {
      const [, { epoch, record }] = await together([
        begin(connection.client, BEGIN_VIEW),
        readRecord(connection.client),
      ]);
      if (this.isClosed) throw closedMeanwhile();
      if (epoch !== writer.epoch) throw await refusalOf(connection.client, writer);
      if (record.meta === null) {
        await connection.end();
        return null;
      }
      const view = new PostgresCheckpointView(connection, { ...record, meta: record.meta }, database);
      this.views.add(view);
      return view;
    } catch (error) {
      connection.destroy();
      throw error;
    }
  }

  private async dropRows(client: ClientBase, signal?: AbortSignal): Promise<void> {
    const { record } = await readRecord(client);
    const staged = this.staging?.isInUse === true ? [this.staging.generation] : [];
    await dropOtherGenerations(client, [record.generation, ...staged], signal);
  }

  /** Deletes a generation. Each slice is queued separately, so that other calls wait for at most one. */
  private async sweep(generation: number): Promise<void> {
    const sweep = new GenerationSweep(generation);
    try {
      while (!sweep.isDone && !this.isClosed) await this.onConnection((client) => sweep.dropSlice(client));
    } catch {
      // The next compaction drops the rest.
    }
  }

  private writer(): Writer {
    invariant(!this.isClosed, 'a closed store was used');
    const claim = this.logStore.lastClaim;
    invariant(claim !== null, 'the checkpoints were used before the log was loaded');
    return { epoch: claim.epoch, owner: this.logStore.owner };
  }

  /** Queues `work` on the connection. The connection is discarded after any failure, and reopened on demand. */
  private onConnection(
    work: (client: ClientBase, writer: Writer, willWrite: () => void) => Promise<void>,
  ): Promise<void> {
    const writer = this.writer();
    return this.enqueue(async () => {
      let stage: FailureStage = 'reading';
      try {
        const connection = await this.connected();
        if (this.isClosed) throw closedMeanwhile();
        const willWrite = (): void => {
          stage = 'writing';
        };
        await this.logStore.unblocked(connection, ({ client }) => work(client, writer, willWrite));
      } catch (thrown) {
        const error =
          this.connection === null ? thrown : await excuseIfReplaced(thrown, this.connection.client, writer);
        this.connection?.destroy();
        this.connection = null;
        if (error instanceof InvariantViolation) throw error;
        const database = shownAddress(this.logStore.options.url);
        throw await this.logStore.explain(storeFailure(error, { stage, database }));
      }
    });
  }

  private async connected(): Promise<StoreConnection> {
    const { url, nodeId } = this.logStore.options;
    if (this.connection?.lostReason !== null) {
      const name = sessionName(nodeId, 'checkpoints');
      this.connection = await openWithSpares(url, name, this.maxIdleInTransactionMs);
    }
    return this.connection;
  }

  private async enqueue<Result>(work: () => Promise<Result>): Promise<Result> {
    invariant(this.waitingCount < MAX_WAITING_CALLS, 'too many pending calls to the checkpoint store');
    this.waitingCount += 1;
    const before = this.queueTail;
    const queued = before.then(work).finally(() => {
      this.waitingCount -= 1;
    });
    this.queueTail = queued.catch(() => undefined);
    return queued;
  }
}

function closedMeanwhile(): LogStoreError {
  return new LogStoreError('unavailable', 'the store was closed during the operation');
}

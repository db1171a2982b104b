import { invariant } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import { storeFailure } from '../connection/postgres-failure.js';
import { markOf, sessionName, sessionNames } from '../connection/pooler/session-names.js';
import { configure } from '../connection/pooler/session-setup.js';
import { StoreConnection } from '../connection/store-connection.js';
import type { PostgresCheckpointStore } from '../postgres-checkpoint-store.js';
import type { PostgresLogStore } from '../postgres-log-store.js';
import { CHURNED_TABLES, MIB } from './churned-tables.js';
import { HOLDERS, type SnapshotHolder } from './snapshot-holders.js';
import { LONG_STATEMENT_TIMEOUT_MS } from '../connection/pg-internals.js';
import { TableSpace, type Hold } from './table-space.js';

const ROUND_INTERVAL_MS = 10_000;
const SLACK_BYTES = 8 * MIB;
const MAX_NAMED_HOLDERS = 3;

const SURVEY = `
  SELECT ${HOLDERS} AS holders, pg_snapshot_xmax(pg_current_snapshot())::text::float8 AS "nextXid",
         ARRAY[${CHURNED_TABLES.map(({ name }) => `pg_total_relation_size('${name}')`).join(', ')}]::float8[] AS sizes`;

type Survey = {
  readonly holders: readonly SnapshotHolder[];
  readonly nextXid: number;
  readonly sizes: readonly number[];
};

/** Limits what other programs' transactions add to the store. See docs/internals/decisions/0045-shared-database.md. */
export class StoreUpkeep {
  private readonly spaces: readonly TableSpace[];
  /** The next transaction id at the last two rounds. */
  private xids = { last: 0, beforeLast: 0 };
  private found: readonly string[] = [];
  private timer: NodeJS.Timeout | undefined;
  private connection: StoreConnection | null = null;
  private isClosed = false;

  constructor(
    private readonly logStore: PostgresLogStore,
    private readonly checkpoints: PostgresCheckpointStore,
    slackBytes: number = SLACK_BYTES,
  ) {
    const { nodeId } = logStore.options;
    this.spaces = CHURNED_TABLES.map((table) => new TableSpace(table, { nodeId, slackBytes }));
  }

  problems(): readonly string[] {
    return this.found;
  }

  /** Called before each load. */
  async connect(): Promise<void> {
    this.timer ??= setTimeout(() => void this.runAndRepeat(), ROUND_INTERVAL_MS).unref();
  }

  async close(): Promise<void> {
    this.isClosed = true;
    clearTimeout(this.timer);
    this.connection?.destroy();
  }

  /** Costs one statement unless a table is bloated. @throws LogStoreError */
  async runRound(): Promise<void> {
    const survey = await this.survey();
    if (survey === null) return;
    const { holders, nextXid } = survey;
    const { last, beforeLast } = this.xids;
    this.xids = { last: nextXid, beforeLast: last };
    // It takes two rounds to tell a long transaction from a replica, which reports its horizon only every 10 s.
    if (beforeLast === 0) return;
    const old = holders.filter(({ horizon }) => horizon < beforeLast);
    const hold = holdOf(old);
    const recent = holders.filter(({ horizon }) => horizon < last);
    for (const space of this.spaces)
      space.wasHeld ||= recent.some(({ canRead }) => canRead || space.table.garbage === undefined);
    const due = this.spaces.filter((space) => space.isDue(hold));
    for (const space of due) if (!this.isClosed) await this.tend(space, hold);
    if (due.length > 0 && !this.isClosed) await this.survey();
    this.found = this.describe(old);
  }

  private async runAndRepeat(): Promise<void> {
    try {
      if (this.logStore.claim !== null) await this.runRound();
    } catch (error) {
      // The log's writes meet the same outage, and report it.
      if (!(error instanceof LogStoreError)) throw error;
    }
    if (!this.isClosed) this.timer?.refresh();
  }

  /** Null if the server hides its sessions from this role. */
  private async survey(): Promise<Survey | null> {
    const { nodeId } = this.logStore.options;
    // Beside an old write, even the node's short statements have an old horizon. Only a view lasts.
    const own = sessionNames(nodeId).filter((name) => name !== sessionName(nodeId, 'view'));
    const rows = await this.checkpoints.select<Survey>({
      name: 'latchkey-survey-1',
      text: SURVEY,
      values: [own.map(markOf)],
    });
    if (rows === null) return null;
    const [survey] = rows;
    invariant(survey !== undefined, 'the database returned no survey');
    for (const [at, space] of this.spaces.entries()) space.sizeBytes = survey.sizes[at] ?? 0;
    return survey;
  }

  private async tend(space: TableSpace, hold: Hold): Promise<void> {
    const { url, nodeId } = this.logStore.options;
    try {
      this.connection = await StoreConnection.open(url, sessionName(nodeId, 'vacuum'));
      await configure(this.connection.client, { statement_timeout: LONG_STATEMENT_TIMEOUT_MS });
      if (!this.isClosed) await space.tend(this.connection.client, hold);
    } catch (error) {
      const failure = storeFailure(error, { stage: 'reading', database: 'database' });
      space.failure = failure instanceof LogStoreError ? failure.summary : failure.message;
    } finally {
      await this.connection?.end();
      this.connection = null;
    }
  }

  private describe(holders: readonly SnapshotHolder[]): readonly string[] {
    const bloated = this.spaces.filter(({ wastedBytes }) => wastedBytes > 0);
    if (bloated.length === 0) return [];
    const size = Math.ceil(bloated.reduce((sum, { wastedBytes }) => sum + wastedBytes, 0) / MIB);
    const names = [...new Set(holders.map(({ name }) => name))].slice(0, MAX_NAMED_HOLDERS).join(', ');
    if (names !== '') return [`its tables hold ${size} MiB of old rows, which Postgres keeps for ${names}`];
    const [cause] = bloated.flatMap(({ failure }) => failure ?? []);
    return cause === undefined
      ? []
      : [`its tables hold ${size} MiB of unused space, which it could not free: ${cause}`];
  }
}

function holdOf(holders: readonly SnapshotHolder[]): Hold {
  if (holders.length === 0) return 'none';
  return holders.some(({ canRead }) => canRead) ? 'readers' : 'strangers';
}

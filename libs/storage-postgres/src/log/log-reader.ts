import { nodeId, term, type HardState, type LogEntry, type LogPosition } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { readRecord, type CheckpointRecord } from '../checkpoint/checkpoint-record.js';
import { CopiedTuples } from '../connection/statements/copied-tuples.js';
import { copyOut, send, together, type Bind } from '../connection/statements/statement-batch.js';
import { STATEMENT_TIMEOUT_MS } from '../connection/store-connection.js';
import { checksumOfState, type DurableRow } from './durable-row.js';
import { entriesOf, nameOf, type LogRow, type LogTail } from './log-row.js';
import { safeIntegerFrom } from '../connection/statements/safe-integer.js';
import { BATCH_TABLE, CHECKPOINT_TABLE, STORE_ROW, STORE_TABLE } from '../schema-names.js';

export type StoredState = {
  readonly hardState: HardState;
  /** The entries after `checkpoint.base`. */
  readonly entries: readonly LogEntry[];
  readonly tail: LogTail;
  readonly checkpoint: CheckpointRecord;
};

/** A page of rows is about this large, so that a long log needs little memory besides its entries. */
const PAGE_BYTES = 4 * 1024 * 1024;
/** Leaves room for larger rows, because a page that outgrows its buffer is copied into one of twice the size. */
const PAGE_FILL = 0.875;
const MIN_PAGE_ROWS = 8;
const MAX_PAGE_ROWS = 5_000;
const FIRST_PAGE_BYTES = PAGE_BYTES / 2;

/** SQL for the index after which the rows of the log start, and those that are needed beyond the checkpoint. */
const CUT = `(SELECT max(cut_index) FROM ${CHECKPOINT_TABLE})`;
const SAVED = `(SELECT max(snapshot_index) FROM ${CHECKPOINT_TABLE})`;
const SAVED_ROW = `(
  SELECT first_index, last_index, last_term, checksum FROM ${BATCH_TABLE}
  WHERE first_index > ${CUT} AND first_index <= ${SAVED} ORDER BY first_index DESC LIMIT 1) AS saved`;
const TAIL_CUT = `greatest(${CUT}, (
  SELECT CASE WHEN last_index = ${SAVED} THEN last_index ELSE first_index - 1 END FROM ${SAVED_ROW}))`;
/** Of a row that ends with the checkpoint, the tail needs only the end. Its bytes may be a large value. */
const READ_SAVED_END = `SELECT last_term, checksum FROM ${SAVED_ROW} WHERE last_index = ${SAVED}`;

/** Locks before the snapshot is taken, so that no segment is truncated between reading the log's start and its rows. */
export const BEGIN_READING = `
  BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY;
  LOCK TABLE ${BATCH_TABLE} IN ACCESS SHARE MODE`;

export const COLUMNS = 'first_index, last_index, first_term, last_term, previous_checksum, checksum, bytes';
export const COLUMN_COUNT = 7;

const READ_STATE = `SELECT epoch, current_term, voted_for, last_index, last_checksum, state_checksum FROM ${STORE_ROW}`;

/** SQL for the rows that start after an index, which may be SQL itself, and before another if there is one. */
function rowsBetween(bind: Bind, after: string | number, before?: number): string {
  const rows = `${BATCH_TABLE} WHERE first_index > ${typeof after === 'string' ? after : bind(after, 'bigint')}`;
  return before === undefined ? rows : `${rows} AND first_index < ${bind(before, 'bigint')}`;
}

const boundedPage = (rows: string, maxBytes: number): string => `
  SELECT ${COLUMNS}
  FROM (
    SELECT *, sum(octet_length(bytes)) OVER (ORDER BY first_index ROWS UNBOUNDED PRECEDING) AS byte_sum
    FROM (SELECT * FROM ${rows} ORDER BY first_index LIMIT ${MAX_PAGE_ROWS}) AS next) AS page
  WHERE byte_sum - octet_length(bytes) < ${maxBytes}
  ORDER BY first_index`;

type BatchColumns = {
  readonly first_index: string;
  readonly last_index: string;
  readonly first_term: string;
  readonly last_term: string;
  readonly previous_checksum: string;
  readonly checksum: string;
  readonly bytes: Buffer;
};

type SavedEnd = Pick<BatchColumns, 'last_term' | 'checksum'>;

type StateColumns = {
  readonly epoch: string;
  readonly current_term: string;
  readonly voted_for: string | null;
  readonly last_index: string;
  readonly last_checksum: string;
  readonly state_checksum: string;
};

/**
 * Reads the hard state and the whole log. Verifies each row's checksum, that indexes and the checksum chain are
 * continuous, and that the log runs from the cut to the end recorded by the last write. Call it after `BEGIN_READING`,
 * so that a concurrent claim cannot make the result inconsistent.
 * @param known the rows of a `readTail` just before. They are not fetched again if the log still ends with them
 * @throws LogStoreError corrupt, naming the row; fenced
 */
export async function readState(
  client: ClientBase,
  epoch: number,
  known: readonly LogRow[] = [],
): Promise<StoredState> {
  const before = known[0]?.firstIndex;
  const [{ currentTerm, votedFor, tail }, { record: checkpoint }, page] = await together([
    readStateRow(client, epoch),
    readRecord(client),
    readFirstPage(client, CUT, before),
  ]);
  const entries: LogEntry[] = [];
  const take = (row: LogRow): void => addEntries(row, checkpoint.base, entries);
  let end = await readLog(client, { cut: checkpoint.cut, before }, page, take);
  if (leadsFromTo(known, end, tail)) {
    for (const row of known) take(row);
    end = tail;
  } else if (before !== undefined) {
    end = await readLog(client, { cut: end }, await readFirstPage(client, end.lastIndex), take);
  }
  assertEnds(end, tail);
  assertCheckpointInLog(checkpoint, tail);
  const hardState = { currentTerm: term(currentTerm), votedFor: votedFor === null ? null : nodeId(votedFor) };
  return { hardState, entries, tail, checkpoint };
}

/** Whether a chain of rows leads from one end of the log to another. A checksum covers all earlier rows. */
function leadsFromTo(rows: readonly LogRow[], from: LogTail, to: LogTail): boolean {
  const [first, last] = [rows[0], rows.at(-1)];
  const follows = first?.firstIndex === from.lastIndex + 1 && first.previousChecksum === from.checksum;
  return follows && last?.lastIndex === to.lastIndex && last.checksum === to.checksum;
}

/** Reads and verifies only the entries after the checkpoint, within the caller's snapshot. @throws as `readState` does */
export async function readTail(
  client: ClientBase,
): Promise<Pick<StoredState, 'checkpoint' | 'entries'> & { readonly logRows: readonly LogRow[] }> {
  const [{ record: checkpoint, epoch }, [columns], [savedEnd], page] = await together([
    readRecord(client),
    send<StateColumns>(client, READ_STATE),
    send<SavedEnd>(client, READ_SAVED_END),
    readFirstPage(client, TAIL_CUT),
  ]);
  const { tail } = stateFrom(columns, epoch);
  assertCheckpointInLog(checkpoint, tail);
  const base = checkpoint.meta ?? checkpoint.base;
  const cut = savedEnd === undefined ? cutBefore(page, checkpoint, base) : cutAt(savedEnd, base);
  const entries: LogEntry[] = [];
  const logRows: LogRow[] = [];
  const end = await readLog(client, { cut }, page, (logRow) => {
    addEntries(logRow, base, entries);
    logRows.push(logRow);
  });
  assertEnds(end, tail);
  return { checkpoint, entries, logRows };
}

/** Where the chain stands before the row that has `base` in its middle, which is the first of `page`. */
function cutBefore(page: Buffer, checkpoint: CheckpointRecord, base: LogPosition): LogTail {
  const rows = new CopiedTuples(page, BATCH_TABLE);
  const row = base.index > checkpoint.base.index && rows.next(COLUMN_COUNT) ? copiedRow(rows) : null;
  const hasBase = row !== null && row.firstIndex <= base.index;
  return hasBase ? { lastIndex: row.firstIndex - 1, checksum: row.previousChecksum } : checkpoint.cut;
}

/** The next row, or else the recorded end of the log, vouches for the checksum. */
function cutAt(columns: SavedEnd, base: LogPosition): LogTail {
  const what = (column: string): string => `${column} of the log row up to entry ${base.index}`;
  assertBase({ index: base.index, term: safeIntegerFrom(columns.last_term, what('last_term')) }, base);
  return { lastIndex: base.index, checksum: safeIntegerFrom(columns.checksum, what('checksum')) };
}

/** @throws LogStoreError corrupt when the log's last rows are missing, or there are too many */
export function assertEnds(end: LogTail, tail: LogTail): void {
  if (end.lastIndex === tail.lastIndex && end.checksum === tail.checksum) return;
  const message = `the log ends with entry ${end.lastIndex}, but the last write ended with entry ${tail.lastIndex}`;
  throw new LogStoreError('corrupt', message);
}

/** @throws LogStoreError corrupt when there is a gap between what is applied and what can be replayed */
export function assertCheckpointInLog({ meta, base }: CheckpointRecord, tail: LogTail): void {
  const checkpointIndex = meta?.index ?? 0;
  if (checkpointIndex < base.index) {
    throw new LogStoreError(
      'corrupt',
      `the checkpoint ${checkpointIndex} is before the log, which begins after ${base.index}`,
    );
  }
  if (tail.lastIndex < checkpointIndex) {
    throw new LogStoreError(
      'corrupt',
      `the log ends with entry ${tail.lastIndex}, before the checkpoint ${checkpointIndex}`,
    );
  }
}

/** Returns the last row that starts before `index`, or null. */
export async function readRowBefore(client: ClientBase, index: number): Promise<LogRow | null> {
  const { rows } = await client.query<BatchColumns>({
    name: 'latchkey-row-before-1',
    text: `SELECT ${COLUMNS} FROM ${BATCH_TABLE} WHERE first_index < $1 ORDER BY first_index DESC LIMIT 1`,
    values: [index],
  });
  return rows[0] === undefined ? null : rowFrom(rows[0]);
}

/**
 * Returns the next rows that start after `index`, at least one if any exists. Only the last can exceed `maxBytes`.
 * @throws LogStoreError corrupt
 */
export async function readPageAfter(client: ClientBase, index: number, maxBytes: number): Promise<LogRow[]> {
  const query = (bind: Bind): string => boundedPage(rowsBetween(bind, index), maxBytes);
  const copied = await copyOut(client, query, 2 * maxBytes, STATEMENT_TIMEOUT_MS);
  const tuples = new CopiedTuples(copied, BATCH_TABLE);
  const rows: LogRow[] = [];
  while (tuples.next(COLUMN_COUNT)) rows.push(copiedRow(tuples));
  return rows;
}

/** @throws LogStoreError corrupt; fenced when the store was claimed since `epoch`, unless that is null */
export async function readStateRow(client: ClientBase, epoch: number | null): Promise<DurableRow> {
  return stateFrom((await send<StateColumns>(client, READ_STATE))[0], epoch);
}

function stateFrom(columns: StateColumns | undefined, epoch: number | null): DurableRow {
  if (columns === undefined) throw new LogStoreError('corrupt', `${STORE_TABLE} is missing its row`);
  if (epoch !== null && safeIntegerFrom(columns.epoch, 'the epoch') !== epoch) {
    throw new LogStoreError('fenced', 'another process has claimed the database');
  }
  const state = {
    currentTerm: safeIntegerFrom(columns.current_term, 'the current term'),
    votedFor: columns.voted_for,
    tail: {
      lastIndex: safeIntegerFrom(columns.last_index, 'the last index'),
      checksum: safeIntegerFrom(columns.last_checksum, 'the last checksum'),
    },
  };
  if (checksumOfState(state) !== safeIntegerFrom(columns.state_checksum, "the state's checksum")) {
    throw new LogStoreError('corrupt', `the row of ${STORE_TABLE} is damaged: checksum mismatch`);
  }
  return state;
}

/** The server limits its size, because nothing is known about the rows yet. A short log needs no other page. */
function readFirstPage(client: ClientBase, after: string | number, before?: number): Promise<Buffer> {
  return copyOut(client, (bind) => boundedPage(rowsBetween(bind, after, before), FIRST_PAGE_BYTES), PAGE_BYTES);
}

/** Verifies a row, and adds its entries after the base to `entries`. Their data points into the fetched buffers. */
function addEntries(row: LogRow, base: LogPosition, entries: LogEntry[]): void {
  for (const entry of entriesOf(row)) {
    if (entry.index > base.index) entries.push(entry);
    else if (entry.index === base.index) assertBase(entry, base);
  }
}

/** Passes on the chain of rows after `cut` that start before `before`, and returns its end. */
async function readLog(
  client: ClientBase,
  { cut, before }: { readonly cut: LogTail; readonly before?: number | undefined },
  firstPage: Buffer,
  take: (row: LogRow) => void,
): Promise<LogTail> {
  let tail = cut;
  for (let copied = firstPage, pageRows = MAX_PAGE_ROWS; ;) {
    const rows = new CopiedTuples(copied, BATCH_TABLE);
    let rowCount = 0;
    for (; rows.next(COLUMN_COUNT); rowCount += 1) {
      const row = copiedRow(rows);
      assertFollows(row, tail);
      take(row);
      tail = { lastIndex: row.lastIndex, checksum: row.checksum };
    }
    if (rowCount < pageRows && (copied !== firstPage || copied.length < FIRST_PAGE_BYTES)) return tail;
    const fitting = Math.floor((PAGE_FILL * PAGE_BYTES * rowCount) / copied.length);
    pageRows = Math.min(MAX_PAGE_ROWS, Math.max(MIN_PAGE_ROWS, fitting));
    const query = (bind: Bind): string =>
      `SELECT ${COLUMNS} FROM ${rowsBetween(bind, tail.lastIndex, before)} ORDER BY first_index LIMIT ${bind(pageRows, 'bigint')}`;
    copied = await copyOut(client, query, PAGE_BYTES);
  }
}

/** In the order of `COLUMNS`. */
export function copiedRow(rows: CopiedTuples): LogRow {
  const [firstIndex, lastIndex, firstTerm, lastTerm] = [
    rows.readBigint(),
    rows.readBigint(),
    rows.readBigint(),
    rows.readBigint(),
  ];
  return {
    firstIndex,
    lastIndex,
    firstTerm,
    lastTerm,
    previousChecksum: rows.readBigint(),
    checksum: rows.readBigint(),
    bytes: rows.readBytes(),
  };
}

function assertBase({ index, term: found }: Record<'index' | 'term', number>, base: LogPosition): void {
  if (found === base.term) return;
  throw new LogStoreError('corrupt', `entry ${index} is of term ${found}, but was compacted as of term ${base.term}`);
}

/** @throws LogStoreError corrupt */
export function assertFollows(row: Pick<LogRow, 'firstIndex' | 'lastIndex' | 'previousChecksum'>, tail: LogTail): void {
  if (row.firstIndex !== tail.lastIndex + 1) {
    throw new LogStoreError('corrupt', `${nameOf(row)} comes after entry ${tail.lastIndex}: rows are missing`);
  }
  if (row.previousChecksum !== tail.checksum) {
    throw new LogStoreError('corrupt', `${nameOf(row)} does not chain to the previous row`);
  }
}

function rowFrom(columns: BatchColumns): LogRow {
  const what = (column: string) => `${column} of the log row from entry ${columns.first_index} on`;
  return {
    firstIndex: safeIntegerFrom(columns.first_index, 'the first index of a log row'),
    lastIndex: safeIntegerFrom(columns.last_index, what('last_index')),
    firstTerm: safeIntegerFrom(columns.first_term, what('first_term')),
    lastTerm: safeIntegerFrom(columns.last_term, what('last_term')),
    previousChecksum: safeIntegerFrom(columns.previous_checksum, what('previous_checksum')),
    checksum: safeIntegerFrom(columns.checksum, what('checksum')),
    bytes: columns.bytes,
  };
}

// @module-tag postgres
import { logIndex, term, type LogEntry } from '@latchkey/raft';
import { Client } from 'pg';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assignments, recordValues } from '../checkpoint/checkpoint-record.js';
import { BATCH_TABLE, CHECKPOINT_TABLE, STORE_TABLE } from '../schema-names.js';
import { command, failureOf, meta, N1 } from '../test-support/log-stores.js';
import { emptyStoreUrl } from '../test-support/reused-database.js';
import { checksumOfState } from './durable-row.js';
import { COLUMNS, readPageAfter, readRowBefore, readState, readStateRow, readTail } from './log-reader.js';
import { EMPTY_LOG, rowsOf, type LogRow, type LogTail } from './log-row.js';

const EPOCH = 7;
const UNSAFE = '4611686018427387904';

const termAt = (index: number): number => Math.ceil(index / 2);
const positionAt = (index: number, inTerm = termAt(index)) => ({ index: logIndex(index), term: term(inTerm) });
const endOf = (rows: readonly LogRow[]): LogTail => {
  const { lastIndex, checksum } = rows.at(-1) ?? EMPTY_LOG;
  return { lastIndex, checksum };
};

function chainOf(batches: readonly LogEntry[][]): LogRow[] {
  const rows: LogRow[] = [];
  for (const batch of batches) rows.push(...rowsOf(batch, endOf(rows)));
  return rows;
}

const BATCHES = [[1], [2, 3, 4], [5], [6, 7]].map((batch) => batch.map((index) => command(index, termAt(index))));
const [ENTRIES, ROWS] = [BATCHES.flat(), chainOf(BATCHES)];

type Marks = Partial<Record<'base' | 'baseTerm' | 'saved' | 'savedTerm', number> & Record<'cut' | 'tail', LogTail>>;

/** Writes the rows in a transaction that never commits, so that a test can also store what no node would. */
async function storeOf(rows: readonly LogRow[] = ROWS) {
  const client = new Client(await emptyStoreUrl());
  await client.connect();
  onTestFinished(async () => {
    await client.query('ROLLBACK');
    await client.end();
  });
  await client.query('BEGIN');
  const numbers = ['firstIndex', 'lastIndex', 'firstTerm', 'lastTerm', 'previousChecksum', 'checksum'] as const;
  let offset = 1;
  const starts = rows.map(({ bytes }) => (offset += bytes.length) - bytes.length);
  await client.query(
    `INSERT INTO ${BATCH_TABLE} (${COLUMNS}) SELECT a, b, c, d, e, f, substr($9::bytea, start, length)
     FROM unnest($1::int8[], $2::int8[], $3::int8[], $4::int8[], $5::int8[], $6::int8[], $7::int[], $8::int[])
       AS given (a, b, c, d, e, f, start, length)`,
    [
      ...numbers.map((name) => rows.map((row) => row[name])),
      starts,
      rows.map(({ bytes }) => bytes.length),
      Buffer.concat(rows.map(({ bytes }) => bytes)),
    ],
  );
  const mark = async (marks: Marks, votedFor: string | null = N1): Promise<void> => {
    const {
      base = 0,
      saved = base,
      tail = endOf(rows),
      cut = endOf(rows.filter((row) => row.lastIndex <= base)),
    } = marks;
    const place = saved === 0 ? null : { ...meta(saved), ...positionAt(saved, marks.savedTerm) };
    const record = {
      meta: place,
      generation: 0,
      totals: { count: 0, sum: 0 },
      base: positionAt(base, marks.baseTerm),
      cut,
    };
    await client.query(`UPDATE ${CHECKPOINT_TABLE} SET epoch = ${EPOCH}, ${assignments(1)}`, recordValues(record));
    await client.query(
      `UPDATE ${STORE_TABLE} SET epoch = ${EPOCH}, current_term = 9, voted_for = $1, last_index = $2, last_checksum = $3,
         state_checksum = $4`,
      [votedFor, tail.lastIndex, tail.checksum, checksumOfState({ currentTerm: 9, votedFor, tail })],
    );
  };
  await mark({});
  await client.query('SAVEPOINT whole');
  return { client, mark };
}

/** The entries whose data lies in the given rows, and so was not fetched again. */
const takenFrom = (rows: readonly LogRow[], entries: readonly LogEntry[]): number[] =>
  entries
    .filter((entry) => entry.type === 'command' && rows.some(({ bytes }) => bytes.buffer === entry.data.buffer))
    .map(({ index }) => index);

describe('a log whose rows have the entries 1, 2 to 4, 5, and 6 to 7', () => {
  it('is read from its base on, and its tail from any checkpoint on', async () => {
    const { client, mark } = await storeOf();
    const places = [0, 3, 4].flatMap((base) => [0, 1, 2, 3, 4, 5, 6, 7].slice(base).map((saved) => ({ base, saved })));
    for (const { base, saved } of places) {
      const votedFor = saved % 2 === 0 ? N1 : null;
      await mark({ base, saved }, votedFor);
      const { entries, logRows } = await readTail(client);
      expect([entries, logRows]).toEqual([ENTRIES.slice(saved), ROWS.filter(({ lastIndex }) => lastIndex > saved)]);
      const state = await readState(client, EPOCH, logRows);
      expect(state).toMatchObject({ hardState: { currentTerm: 9, votedFor }, tail: endOf(ROWS) });
      expect(state.entries).toEqual(ENTRIES.slice(base));
      expect(takenFrom(logRows, state.entries)).toEqual(expect.arrayContaining(entries.map(({ index }) => index)));
    }
  });

  it('is fetched again if the rows of a preview differ from it at either end', async () => {
    const { client } = await storeOf();
    for (const [at, change] of [
      [0, { firstIndex: 4 }],
      [0, { previousChecksum: 1 }],
      [1, { lastIndex: 8 }],
      [1, { checksum: 1 }],
    ] as const) {
      const known = ROWS.slice(2).map((row, position) => (position === at ? { ...row, ...change } : row));
      expect((await readState(client, EPOCH, known)).entries).toEqual(ENTRIES);
    }
  });

  it('gives the row before an index, and a page of at least one row after it', async () => {
    const { client } = await storeOf();
    for (const [index, row] of [null, null, ROWS[0], ROWS[1], ROWS[1], ROWS[1], ROWS[2]].entries())
      expect(await readRowBefore(client, index)).toEqual(row);
    expect(await readPageAfter(client, 1, 1)).toEqual(ROWS.slice(1, 2));
    expect(await readPageAfter(client, 1, 1_000)).toEqual(ROWS.slice(1));
    expect(await readPageAfter(client, 7, 1_000)).toEqual([]);
    await client.query(`UPDATE ${BATCH_TABLE} SET last_term = ${UNSAFE}`);
    expect((await failureOf(readRowBefore(client, 3))).message).toContain('last_term of the log row from entry 2 on');
  });

  it('is paged with one text, because `pg_stat_statements` keeps an entry for each', async () => {
    const { client } = await storeOf();
    const query = vi.spyOn(client.connection, 'query');
    for (const index of [1, 4]) await readPageAfter(client, index, 1_000);
    const [first, second] = query.mock.calls.map(([text]) => /COPY .*/s.exec(text)?.[0]);
    expect([first, second]).toEqual([expect.any(String), first]);
  });

  it('is not read after another claim, except by a reader without a claim', async () => {
    const { client } = await storeOf();
    await client.query(`UPDATE ${STORE_TABLE} SET epoch = epoch + 1`);
    expect(await failureOf(readState(client, EPOCH))).toMatchObject({ code: 'fenced' });
    expect(await readStateRow(client, null)).toEqual({ currentTerm: 9, votedFor: N1, tail: endOf(ROWS) });
  });
});

describe('damage', () => {
  type Case = readonly [problem: string, marks: Marks, statement?: string];
  const without = (rows: string): string => `DELETE FROM ${BATCH_TABLE} WHERE ${rows}`;

  async function expectRefused(read: (client: Client) => Promise<unknown>, cases: readonly Case[]): Promise<void> {
    const { client, mark } = await storeOf();
    for (const [problem, marks, statement = ''] of cases) {
      await mark(marks);
      await client.query(statement);
      const { code, message } = await failureOf(read(client));
      expect([code, message]).toEqual(['corrupt', expect.stringContaining(problem)]);
      await client.query('ROLLBACK TO whole');
    }
  }

  it.each([
    ['a load', (client: Client) => readState(client, EPOCH)],
    ['a preview', readTail],
  ])('is not taken for a shorter or another log by %s', (_reader, read) =>
    expectRefused(read, [
      ['ends with entry 5, but', {}, without('first_index = 6')],
      ['ends with entry 0, but', { saved: 3 }, without('true')],
      ['but the last write ended with entry 5', { tail: endOf(ROWS.slice(0, -1)) }],
      ['but the last write ended with entry 8', { tail: { ...endOf(ROWS), lastIndex: 8 } }],
      ['but the last write ended with entry 7', { tail: { lastIndex: 7, checksum: 1 } }],
      ['after entry 4: rows are missing', {}, without('first_index = 5')],
      ['after entry 0: rows are missing', { saved: 3 }, without('first_index < 5')],
      ['does not chain', { base: 3, cut: { lastIndex: 1, checksum: 1 } }],
      ['5 to 5 is damaged', {}, `UPDATE ${BATCH_TABLE} SET bytes = bytes || '\\x00'::bytea WHERE first_index = 5`],
      ['entry 3 is of term 2, but', { base: 3, baseTerm: 1, savedTerm: 1 }],
      ['the checkpoint 1 is before the log', { base: 4, saved: 1 }],
      ['the checkpoint 0 is before the log', { base: 1, saved: 0 }],
      ['before the checkpoint 8', { saved: 8 }],
      ['is damaged: checksum mismatch', {}, `UPDATE ${STORE_TABLE} SET voted_for = NULL`],
      ['is missing its row', {}, `DELETE FROM ${STORE_TABLE}`],
    ]),
  );

  it('of the row that ends with the checkpoint is found by a preview, which does not fetch that row', () =>
    expectRefused(readTail, [
      ['entry 4 is of term 2, but', { saved: 4, savedTerm: 3 }],
      ['does not chain', { saved: 4 }, `UPDATE ${BATCH_TABLE} SET checksum = 1 WHERE last_index = 4`],
      ['last_term of the log row up to entry 4', { saved: 4 }, `UPDATE ${BATCH_TABLE} SET last_term = ${UNSAFE}`],
    ]));
});

it.each([
  { count: 3, byteCount: 8, pages: 1 },
  { count: 5_001, byteCount: 8, pages: 2 },
  // The first page has 2 MiB, and the others have up to 4 MiB.
  { count: 41, byteCount: 200_000, pages: 3 },
])('$count rows of $byteCount bytes are read in $pages round trips', async ({ count, byteCount, pages }) => {
  const rows = chainOf(Array.from({ length: count }, (_, at) => [command(at + 1, 1, byteCount)]));
  const { client } = await storeOf(rows);
  const query = vi.spyOn(client, 'query');
  const { entries } = await readState(client, EPOCH);
  expect([entries.length, entries.every(({ index }, at) => index === at + 1)]).toEqual([count, true]);
  expect(query).toHaveBeenCalledTimes(pages);
});

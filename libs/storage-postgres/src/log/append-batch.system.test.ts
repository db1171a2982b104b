// @module-tag postgres
import { InvariantViolation, logIndex, term, type HardState, type LogEntry } from '@latchkey/raft';
import type { PersistBatch } from '@latchkey/replica';
import { describe, expect, it, onTestFinished } from 'vitest';
import { StoreConnection } from '../connection/store-connection.js';
import { createPostgresStores } from '../postgres-stores.js';
import { STORE_TABLE } from '../schema-names.js';
import { append, CLUSTER, command, failureOf, loadedStoreAt, meta, N1 } from '../test-support/log-stores.js';
import { emptyStoreUrl } from '../test-support/reused-database.js';
import { MAX_ROW_BYTES, rowsOf } from './log-row.js';
import { confirmOwner, fenced, locateStoreRow, LOG_SEGMENTS, writeLog } from './log-writer.js';

const run = (first: number, last: number, inTerm = 1, byteCount?: number): LogEntry[] =>
  Array.from({ length: last - first + 1 }, (_, at) => command(first + at, inTerm, byteCount));
const replace = (index: number, ...entries: LogEntry[]): PersistBatch => ({
  ...append(...entries),
  truncateFrom: logIndex(index),
});
/** Comparing every byte of a large entry is slow. */
const outline = (entry: LogEntry): unknown =>
  entry.type === 'command' && [entry.index, entry.term, entry.data.length, entry.data.at(-1)];

async function loaded() {
  const url = await emptyStoreUrl();
  const stores = createPostgresStores({ url, nodeId: N1, clusterId: CLUSTER });
  onTestFinished(() => stores.logStore.close());
  await stores.logStore.load();
  return stores;
}

describe('the log on Postgres', () => {
  it('holds what each batch leaves, wherever a truncation falls among its rows', async () => {
    const { logStore } = await loaded();
    let [log, vote]: [LogEntry[], HardState] = [[], { currentTerm: term(0), votedFor: null }];
    const persist = async (batch: PersistBatch): Promise<void> => {
      await logStore.persist(batch);
      log = [...log.slice(0, (batch.truncateFrom ?? Infinity) - 1), ...batch.entries];
      vote = batch.hardState ?? vote;
    };
    for (const batch of [
      { ...append(...run(1, 5)), hardState: { currentTerm: term(8), votedFor: N1 } },
      replace(5, ...run(5, 6, 2)),
      replace(7, command(7, 3)),
      replace(8),
      replace(9),
      replace(4),
      replace(1, ...run(1, 3, 4, MAX_ROW_BYTES / 2)),
      append(...run(5, 6, 4, MAX_ROW_BYTES / 2)),
      { ...append(), hardState: { currentTerm: term(9), votedFor: null } },
    ]) {
      await persist(batch);
      // This one relies on what the store has cached.
      await persist(append(command(log.length + 1, log.at(-1)?.term)));
      const { entries, hardState } = await logStore.load();
      expect([entries.map(outline), hardState]).toEqual([log.map(outline), vote]);
    }
  });

  it('can be truncated down to its compacted part, and takes no batch with a hole or an overlap', async () => {
    const { logStore, checkpoints } = await loaded();
    for (const entries of [run(1, 2), run(3, 3), run(4, 6)]) await logStore.persist(append(...entries));
    await checkpoints.save({ meta: meta(3), changes: [] });
    await checkpoints.compactLog(meta(3));
    for (const batch of [replace(3), append(command(8)), append(command(7), command(7)), replace(6, command(7))])
      await expect(logStore.persist(batch)).rejects.toBeInstanceOf(InvariantViolation);
    await logStore.persist(replace(4, command(4, 2)));
    expect((await logStore.load()).entries).toEqual([command(4, 2)]);

    // The row of entry 4 stays behind as garbage, and the snapshot starts a new chain of checksums.
    const staging = await checkpoints.stageSnapshot(meta(4));
    await checkpoints.installSnapshot({ staging, hardState: null, keepsTail: false });
    for (const batch of [append(command(5)), replace(5, command(5, 3))]) await logStore.persist(batch);
    expect((await logStore.load()).entries).toEqual([command(5, 3)]);
  });
});

describe('a statement of the owner', () => {
  async function owned() {
    const url = await emptyStoreUrl();
    const logStore = await loadedStoreAt(url);
    const connection = await StoreConnection.open(url, 'test');
    onTestFinished(() => connection.end());
    const [{ client }, epoch] = [connection, logStore.claim?.epoch ?? 0];
    const place = (await locateStoreRow(client, epoch)) ?? '';
    return { logStore, client, fence: { epoch, place, confirmed: logStore.confirmed, answerTimeoutMs: 60_000 } };
  }

  it('follows the row of the store, but not into another epoch or an older copy', async () => {
    const { logStore, client, fence } = await owned();
    expect((await client.query('SHOW enable_seqscan')).rows).toEqual([{ enable_seqscan: 'off' }]);
    await logStore.persist(append(command(1)));
    const moved = await confirmOwner(client, fence);
    expect([moved, fence.place === moved]).toEqual([await locateStoreRow(client, fence.epoch), false]);

    const places: string[] = [];
    const missing = async (place: string): Promise<null> => (places.push(place), null);
    for (const stale of [{ place: moved }, { epoch: fence.epoch - 1 }, {}])
      expect(await failureOf(fenced(client, { ...fence, ...stale }, missing))).toMatchObject({ code: 'fenced' });
    expect(places).toEqual([moved, fence.place, fence.place, moved]);

    await client.query(`BEGIN; UPDATE ${STORE_TABLE} SET last_index = 0`);
    expect(await failureOf(confirmOwner(client, fence))).toMatchObject({ isRollback: true });
  });

  it('of an earlier epoch neither appends, truncates nor votes, although it knows the place', async () => {
    const { logStore, client, fence } = await owned();
    await logStore.persist(append(command(1)));
    const place = (await locateStoreRow(client, fence.epoch)) ?? '';
    const state = { currentTerm: term(5), votedFor: N1, tail: { lastIndex: 2, checksum: 0 } };
    const rows = rowsOf([command(2)], { lastIndex: 1, checksum: 0 });
    for (const segment of LOG_SEGMENTS) {
      for (const dropFrom of [null, 1]) {
        const write = { ...fence, epoch: fence.epoch - 1, place, state, dropFrom, rows, segment };
        expect(await failureOf(writeLog(client, write))).toMatchObject({ code: 'fenced' });
      }
    }
    expect(await logStore.load()).toMatchObject({ entries: [command(1)], hardState: { votedFor: null } });
  });
});

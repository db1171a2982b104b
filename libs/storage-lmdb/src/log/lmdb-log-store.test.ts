import { readdirSync } from 'node:fs';
import { InvariantViolation, logIndex, nodeId, term, type HardState, type LogEntry } from '@latchkey/raft';
import type { PersistBatch } from '@latchkey/replica';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { LmdbCheckpointStore } from '../checkpoint/lmdb-checkpoint-store.js';
import { StoreDirectory } from '../store-directory.js';
import { LmdbLogStore } from './lmdb-log-store.js';
import { entryRecord, readEntryBytes } from './log-entries.js';
import { emptyHead, headRecord } from './log-head.js';

const N1 = nodeId('n1');
const MEMBERSHIP = { voters: [N1], votersOutgoing: [], learners: [nodeId('n2')] };
/** The first cluster version whose log is in segments. */
const SEGMENTS = 6;

const positionAt = (index: number, inTerm = 1) => ({ index: logIndex(index), term: term(inTerm) });
const command = (index: number, inTerm = 1): LogEntry => ({
  type: 'command',
  ...positionAt(index, inTerm),
  data: Uint8Array.of(index, inTerm),
});
const append = (...entries: LogEntry[]): PersistBatch => ({ hardState: null, truncateFrom: null, entries });
const replace = (index: number, ...entries: LogEntry[]) => ({ ...append(...entries), truncateFrom: logIndex(index) });
const hasSegment = (path: string): boolean => readdirSync(path).some((name) => name.endsWith('.segment'));

async function loaded(path = scratchDirectory()) {
  const directory = new StoreDirectory({ directory: path, nodeId: N1, clusterId: 'test' });
  const store = new LmdbLogStore(directory);
  onTestFinished(() => store.close());
  const durable = await store.load();
  const compact = async (index: number): Promise<void> => {
    const checkpoints = new LmdbCheckpointStore(directory);
    await checkpoints.save({ meta: { ...positionAt(index), membership: MEMBERSHIP }, changes: [] });
    await checkpoints.compactLog(positionAt(index));
  };
  return { path, store, durable, compact, log: directory.owned().log };
}

describe.each([SEGMENTS - 1, SEGMENTS])('the log of cluster version %i', (version) => {
  it('holds what each batch leaves', async () => {
    const { path, store } = await loaded();
    await store.requireClusterVersion(version);
    let [entries, hardState]: [LogEntry[], HardState] = [[], { currentTerm: term(0), votedFor: null }];
    for (const batch of [
      append({ type: 'noop', ...positionAt(1) }, { type: 'membership', ...positionAt(2), membership: MEMBERSHIP }),
      { ...append(), hardState: { currentTerm: term(2), votedFor: N1 } },
      append(command(3), command(4)),
      replace(3, command(3, 2)),
      replace(9, command(4, 2)),
      replace(2),
    ]) {
      await store.persist(batch);
      entries = [...entries.slice(0, (batch.truncateFrom ?? Infinity) - 1), ...batch.entries];
      hardState = batch.hardState ?? hardState;
      expect(await store.load()).toEqual({ entries, hardState, base: positionAt(0, 0), checkpoint: null });
    }
    expect(hasSegment(path)).toBe(version === SEGMENTS);
  });

  it('takes no write and confirms no claim once another process has loaded it', async () => {
    const { path, store } = await loaded();
    await store.requireClusterVersion(version);
    await store.persist(append(command(1)));
    await store.confirmClaim();
    const next = await loaded(path);
    await expect(store.persist(append(command(2)))).rejects.toMatchObject({ code: 'fenced' });
    await expect(store.confirmClaim()).rejects.toMatchObject({ code: 'fenced' });
    await next.store.persist(append(command(2, 2)));
    expect((await next.store.load()).entries).toEqual([command(1), command(2, 2)]);
  });
});

describe('the log in LMDB', () => {
  it('frees exactly the compacted and the truncated entries, and takes no batch that does not follow', async () => {
    const { store, log, compact } = await loaded();
    await store.persist(append(...[1, 2, 3, 4, 5, 6].map((index) => command(index))));
    await store.persist(replace(5));
    await compact(2);
    const isStored = (index: number): boolean => log.get(entryRecord(command(index)).key) !== null;
    expect([1, 2, 3, 4, 5, 6].filter(isStored)).toEqual([3, 4]);
    expect(() => readEntryBytes(log, 2)).toThrow('log entry 2 is missing');
    for (const batch of [replace(2), append(command(4)), append(command(5), command(7))])
      await expect(store.persist(batch)).rejects.toBeInstanceOf(InvariantViolation);
    expect(await store.load()).toMatchObject({ base: positionAt(2), entries: [command(3), command(4)] });
    await store.persist(replace(3));
    expect((await store.load()).entries).toEqual([]);
  });

  it('commits nothing for an empty batch, and nothing once it is closed', async () => {
    const { store, log } = await loaded();
    const commit = vi.spyOn(log, 'commit');
    await store.persist(append());
    await store.close();
    await expect(store.persist(append(command(1)))).rejects.toMatchObject({ code: 'unavailable' });
    expect(commit).not.toHaveBeenCalled();
  });

  it.each([
    ['its head', headRecord(emptyHead()).key],
    ['its last entry', entryRecord(command(1)).key],
    ['its label', Buffer.from('@label')],
  ])('is not taken for an empty one without %s', async (_what, key) => {
    const { store, log } = await loaded();
    await store.persist(append(command(1)));
    await log.exclusive(() => log.commit([{ key, value: null }]));
    await expect(store.load()).rejects.toMatchObject({ code: 'corrupt' });
  });
});

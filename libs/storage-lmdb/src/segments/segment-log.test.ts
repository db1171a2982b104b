import { setImmediate } from 'node:timers/promises';
import { invariant, InvariantViolation, logIndex, nodeId, seededRandom, term, type LogEntry } from '@latchkey/raft';
import { LogStoreError, type PersistBatch } from '@latchkey/replica';
import { describe, expect, it, vi } from 'vitest';
import { emptyHead, type LogHead } from '../log/log-head.js';
import { SimulatedDisk } from '../test-support/simulated-disk.js';
import type { DiskFile } from './disk.js';
import { numberOfSegment, SECTOR_BYTES, segmentName } from './segment-format.js';
import { SegmentLog, type Installation } from './segment-log.js';
import { SegmentWriter } from './segment-writer.js';

/** A segment holds four records of one small entry. */
const SIZES = { firstBytes: 4 * SECTOR_BYTES, maxBytes: 4 * SECTOR_BYTES };
const VOTE = { currentTerm: term(3), votedFor: nodeId('n2') };
const DISK_ERROR = Object.assign(new Error('no space'), { syscall: 'write' });

const entryAt = (index: number): LogEntry => ({ type: 'noop', index: logIndex(index), term: term(1) });
const baseAt = (index: number) => ({ index: logIndex(index), term: term(1) });
const snapshotAt = (index: number, keepsTail: boolean): Installation => ({
  base: baseAt(index),
  generation: 'g',
  hardState: null,
  keepsTail,
});

/** A log on a simulated disk that counts the open files. */
class Store {
  readonly disk: SimulatedDisk;
  readonly files: DiskFile[] = [];
  readonly logger = { info: vi.fn(), warn: vi.fn() };
  openCount = 0;
  log: SegmentLog;

  constructor(head: LogHead = emptyHead()) {
    this.disk = new SimulatedDisk(head, true, seededRandom(1, 'disk'));
    const create = this.disk.create.bind(this.disk);
    this.disk.create = async (name) => {
      const file = { ...(await create(name)), close: async () => void (this.openCount -= 1) };
      this.openCount += 1;
      this.files.push(file);
      return file;
    };
    this.log = new SegmentLog(this.disk, this.disk.heads, SIZES);
  }

  get starts(): number[] | undefined {
    return this.disk.head.segments?.map(({ indexBefore }) => indexBefore);
  }

  load() {
    const older = ({ base, lastIndex }: LogHead): LogEntry[] => [1, 2].slice(base.index, lastIndex).map(entryAt);
    return this.log.load(older, this.logger);
  }

  append(index: number, more: Partial<PersistBatch> = {}): Promise<void> {
    return this.log.append({ hardState: null, truncateFrom: null, entries: [entryAt(index)], ...more });
  }

  async verified(): Promise<unknown[]> {
    const pages: unknown[] = [];
    for await (const page of this.log.verify()) pages.push(page);
    return pages;
  }
}

async function written(count: number): Promise<Store> {
  const store = new Store();
  await store.load();
  for (let index = 1; index <= count; index += 1) await store.append(index);
  return store;
}

describe('the segments of a log', () => {
  it('are filled to their last byte, numbered in order, and prepared from half full', async () => {
    const store = await written(2);
    const fileCount = async (): Promise<number> => (await setImmediate(), store.files.length);
    expect(await fileCount()).toBe(1);
    await store.append(3);
    expect(await fileCount()).toBe(2);
    for (let index = 4; index <= 9; index += 1) await store.append(index);
    const { segments = [], lastSegmentNumber } = store.disk.head;
    expect([store.starts, segments.map(({ id }) => numberOfSegment(id)), lastSegmentNumber]).toEqual([
      [0, 4, 8],
      [1, 2, 3],
      3,
    ]);
    await store.log.release();
    expect(store.openCount).toBe(0);
  });

  it('go once the base has reached the start of the next, and the base never goes back', async () => {
    const store = await written(9);
    const compact = async (index: number): Promise<unknown[]> => {
      await store.log.compact(baseAt(index));
      return [store.starts, (await store.log.removeUnused()).length, store.disk.head.base.index];
    };
    expect([await compact(3), await compact(4), await compact(2)]).toEqual([
      [[0, 4, 8], 0, 3],
      [[4, 8], 1, 4],
      [[4, 8], 0, 4],
    ]);
    const { head } = store.disk;
    await store.log.compact(baseAt(4));
    expect(store.disk.head).toBe(head);
  });

  it('go after a compaction even if a recovery has written them', async () => {
    const store = await written(1);
    await store.load();
    const recovered = (store.disk.head.segments ?? []).map(({ id }) => segmentName(id));
    for (const index of [2, 3]) await store.append(index);
    await store.log.compact(baseAt(2));
    expect(recovered).toHaveLength(2);
    expect(await store.log.removeUnused()).toEqual(expect.arrayContaining(recovered));
  });

  it('take over from the older entries only once those are compacted', async () => {
    const store = new Store({ ...emptyHead(), lastIndex: 2 });
    await store.load();
    await store.append(2, { truncateFrom: logIndex(2), hardState: VOTE });
    await store.append(2, { truncateFrom: logIndex(2) });
    await store.log.compact(baseAt(1));
    expect([store.starts, store.disk.head.lastIndex, store.log.end(store.disk.head)]).toEqual([
      [2],
      2,
      { hardState: VOTE, lastIndex: 2 },
    ]);
    expect(await store.load()).toMatchObject({ entries: [entryAt(2)], hardState: VOTE });
  });

  it('free the older entries that were truncated, once the segment that did it is gone', async () => {
    const store = new Store({ ...emptyHead(), lastIndex: 2 });
    await store.load();
    for (let count = 0; count < 5; count += 1) await store.append(2, { truncateFrom: logIndex(2), entries: [] });
    await store.log.compact(baseAt(1));
    expect([store.starts, store.disk.head.lastIndex]).toEqual([[1], 1]);
  });

  it('leave a head without segments in charge of the end of the log, and in its old format', async () => {
    const store = new Store({ ...emptyHead(), lastIndex: 2 });
    const endAt = (lastIndex: number): number => store.log.end({ ...store.disk.head, lastIndex }).lastIndex;
    expect(endAt(5)).toBe(5);
    await store.load();
    const commit = vi.spyOn(store.disk.heads, 'commit');
    await store.log.seal();
    expect([endAt(6), commit.mock.calls]).toEqual([6, []]);
    await store.log.install(snapshotAt(1, true));
    expect(endAt(7)).toBe(7);
    await store.log.install(snapshotAt(9, false));
    expect(Object.keys(store.disk.head).toSorted()).toEqual(Object.keys(emptyHead()).toSorted());
  });

  it.each([
    [true, 5],
    [false, 2],
  ])('keep the vote through a snapshot that keeps the tail: %s', async (keepsTail, lastIndex) => {
    const store = await written(4);
    await store.append(5, { hardState: VOTE });
    await store.log.install(snapshotAt(2, keepsTail));
    expect(store.log.end(store.disk.head)).toEqual({ hardState: VOTE, lastIndex });
    await store.append(lastIndex + 1);
    expect(await store.load()).toMatchObject({ hardState: VOTE, lastIndex: lastIndex + 1 });
  });

  it('do not count after a reset, which numbers new ones above all files', async () => {
    const store = await written(5);
    const list = await store.disk.list();
    vi.spyOn(store.disk, 'list').mockResolvedValueOnce([...list, 'log.mdb']);
    await store.log.reset(store.disk.heads.commit);
    expect(store.disk.head).toMatchObject({ lastIndex: 0, lastSegmentNumber: 2 });
    await store.append(1);
    expect((await store.load()).entries).toEqual([entryAt(1)]);
  });
});

describe('a log takes no write', () => {
  async function expectRefusal({ log, disk }: Store, error: object): Promise<void> {
    const { head } = disk;
    await expect(log.append({ hardState: VOTE, truncateFrom: null, entries: [] })).rejects.toMatchObject(error);
    await expect(log.install(snapshotAt(9, false))).rejects.toMatchObject(error);
    await log.seal();
    expect(disk.head).toBe(head);
  }

  it('before a load, and does not guess where its segments end', async () => {
    const store = await written(1);
    await store.log.release();
    await expectRefusal(store, { code: 'unavailable' });
    store.log = new SegmentLog(store.disk, store.disk.heads, SIZES);
    await expectRefusal(store, { code: 'unavailable' });
    expect(() => store.log.end(store.disk.head)).toThrow('not loaded');
  });

  it('after a failed one, until the next load', async () => {
    const store = await written(1);
    for (const file of store.files) file.write = () => Promise.reject(DISK_ERROR);
    const error = { code: 'outcomeUnknown', cause: DISK_ERROR, summary: 'the store cannot be written' };
    await expect(store.append(2)).rejects.toMatchObject(error);
    await expectRefusal(store, error);
    await store.load();
    await store.append(2);
  });

  it('that truncates a compacted entry, or leaves a hole', async () => {
    for (const batch of [{ truncateFrom: logIndex(1), entries: [] }, { entries: [entryAt(3), entryAt(5)] }]) {
      const store = await written(2);
      await store.log.compact(baseAt(1));
      await expect(store.append(0, batch)).rejects.toBeInstanceOf(InvariantViolation);
    }
  });

  it('into a segment that the head does not name', async () => {
    for (const segments of [undefined, []]) {
      const store = await written(1);
      store.disk.head = { ...emptyHead(), ...(segments && { segments }) };
      await expect(store.log.seal()).rejects.toBeInstanceOf(InvariantViolation);
    }
  });

  it('into a new segment whose commit has failed, and closes that', async () => {
    const store = await written(0);
    vi.spyOn(store.disk.heads, 'commit').mockRejectedValueOnce(new LogStoreError('fenced', 'claimed'));
    await expect(store.append(1)).rejects.toMatchObject({ code: 'fenced' });
    expect(store.openCount).toBe(0);
  });
});

describe('a load', () => {
  it('reports a recovery, a torn record and deleted files, but nothing after a clean stop', async () => {
    const store = await written(1);
    const file = segmentName(store.disk.head.segments?.[0]?.id ?? '');
    await store.files[0]?.write(Buffer.of(1), SECTOR_BYTES);
    const stray = segmentName('0'.repeat(16));
    await (await store.disk.create(stray)).close();
    await store.load();
    await store.append(2);
    await store.log.seal();
    await store.load();
    const torn = { file, offset: SECTOR_BYTES, byteCount: SECTOR_BYTES, lastIndex: 1 };
    expect(store.logger.warn.mock.calls).toEqual([[expect.any(String), torn]]);
    expect(store.logger.info.mock.calls.map(([, details]) => details)).toEqual([
      { files: [stray] },
      { file, lastIndex: 1 },
    ]);
    expect(store.openCount).toBe(0);
  });

  it('deletes no file for a process that has lost the claim, and reports errors of the disk', async () => {
    const { log, disk } = await written(1);
    vi.spyOn(disk, 'list').mockRejectedValueOnce(DISK_ERROR);
    await expect(log.removeUnused()).rejects.toMatchObject({ code: 'unavailable' });
    vi.spyOn(disk.heads, 'assertOwner').mockImplementation(() => invariant(false, 'claimed'));
    await expect(log.removeUnused()).rejects.toThrow('claimed');
  });
});

describe('a check of a running log', () => {
  const PAGE = { rowCount: 1, byteCount: SECTOR_BYTES };

  it('reads every acknowledged record, and none of a segment that another process writes', async () => {
    expect(await (await written(0)).verified()).toEqual([]);
    const store = await written(5);
    expect(await store.verified()).toEqual([PAGE, PAGE, PAGE, PAGE, PAGE]);
    const { head } = store.disk;
    await store.load();
    expect(await store.verified()).toHaveLength(5);
    await store.append(6);
    store.disk.head = head;
    expect(await store.verified()).toHaveLength(4);
    await store.log.release();
    expect(await store.verified()).toHaveLength(4);
  });

  it.each([
    ['nothing', async () => undefined, 'corrupt'],
    ['a compaction', (log: SegmentLog) => log.compact(baseAt(4)), 1],
    ['a snapshot', (log: SegmentLog) => log.install(snapshotAt(9, false)), 1],
  ])('misses a file only if %s has removed it meanwhile', async (_what, meanwhile, found) => {
    const store = await written(5);
    vi.spyOn(store.disk, 'read').mockImplementationOnce(() => meanwhile(store.log).then(() => null));
    const outcome = store.verified().then(
      ({ length }) => length,
      ({ code }: LogStoreError) => code,
    );
    expect(await outcome).toBe(found);
  });

  it('reports a rollback if the file no longer holds the last record', async () => {
    (await written(0)).log.assertInPlace();
    const { log, files, disk } = await written(2);
    log.assertInPlace();
    const findReplacement = vi.fn<DiskFile['findReplacement']>(() => 'it was deleted');
    for (const file of files) file.findReplacement = findReplacement;
    expect(() => log.assertInPlace()).toThrow(expect.objectContaining({ isRollback: true }));
    const bytes = await disk.read(segmentName(disk.head.segments?.[0]?.id ?? ''));
    expect(findReplacement.mock.calls).toEqual([[bytes?.subarray(SECTOR_BYTES, SECTOR_BYTES + 24), SECTOR_BYTES]]);
    findReplacement.mockImplementation(() => {
      throw DISK_ERROR;
    });
    expect(() => log.assertInPlace()).toThrow(expect.objectContaining({ code: 'unavailable' }));
  });
});

describe('a new segment', () => {
  const PIECE = 512 * 1024;

  async function create(write: DiskFile['write'], isAwaited = () => false) {
    const file = { write, sync: vi.fn(), close: vi.fn(() => Promise.reject(DISK_ERROR)), findReplacement: vi.fn() };
    const { disk } = new Store();
    disk.create = async () => file;
    const writer = await SegmentWriter.create(disk, '0'.repeat(16), 3.5 * PIECE, isAwaited).catch(
      (error: unknown) => error,
    );
    return { file, writer };
  }

  it.each([
    [Infinity, [1, 1, 1, 0.5]],
    [1, [1, 2.5]],
  ])('is filled in pieces, and at once when a commit waits after %d of them', async (awaitedAfter, pieces) => {
    const sizes: number[] = [];
    const write = async ({ length }: Buffer): Promise<number> => (sizes.push(length / PIECE), length);
    const { file, writer } = await create(write, () => sizes.length >= awaitedAfter);
    if (writer instanceof SegmentWriter) writer.findReplacement();
    expect([sizes, file.sync.mock.calls, file.findReplacement.mock.calls]).toEqual([
      pieces,
      [],
      [[Buffer.alloc(0), 0]],
    ]);
  });

  it('fails, and is closed, if the disk accepts no bytes', async () => {
    const { file, writer } = await create(async () => 0);
    expect([writer, file.close.mock.calls.length]).toMatchObject([
      { syscall: 'write', message: expect.stringContaining('no bytes') },
      1,
    ]);
  });
});

import {
  copyFileSync,
  cpSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { logIndex, nodeId, term, type LogEntry } from '@latchkey/raft';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { createLmdbStores, type LmdbStores } from '../lmdb-stores.js';
import { openStoppedLmdbStore } from '../open-stopped-store.js';
import { diskAt } from './disk.js';
import { SECTOR_BYTES } from './segment-format.js';
import { SEGMENT_SIZES, SegmentSupply } from './segment-supply.js';
import { SegmentWriter } from './segment-writer.js';

const CORRUPT = { code: 'corrupt' };
let directory: string;
const opened: LmdbStores[] = [];

beforeEach(() => {
  directory = join(scratchDirectory(), 'data');
});
afterEach(closeAll);

async function closeAll(): Promise<void> {
  for (const { logStore } of opened.splice(0)) await logStore.close();
}

async function load(at = directory) {
  const logger = { info: vi.fn(), warn: vi.fn() };
  const stores = createLmdbStores({ directory: at, nodeId: nodeId('n1'), clusterId: 'test', logger });
  opened.push(stores);
  return { ...stores, logger, ...(await stores.logStore.load()) };
}

const entryAt = (index: number, length = 100): LogEntry => ({
  type: 'command',
  index: logIndex(index),
  term: term(1),
  data: new Uint8Array(length).fill(index),
});
const append = ({ logStore }: LmdbStores, ...entries: LogEntry[]) =>
  logStore.persist({ hardState: null, truncateFrom: null, entries });
const segments = (at = directory) =>
  readdirSync(at).flatMap((name) => (name.endsWith('.segment') ? join(at, name) : []));

/** Three records of one sector each. */
async function written(): Promise<LmdbStores> {
  const stores = await load();
  await stores.logStore.requireClusterVersion?.(6);
  for (const index of [1, 2, 3]) await append(stores, entryAt(index));
  return stores;
}

/** The files as a kill would leave them. */
function killed(): string {
  const copy = join(scratchDirectory(), 'copy');
  cpSync(directory, copy, { recursive: true, filter: (path) => !path.endsWith('-lock') });
  return copy;
}

function flip(at: string, offset: number): void {
  const [path = ''] = segments(at);
  const bytes = readFileSync(path);
  bytes[offset] = (bytes[offset] ?? 0) ^ 1;
  writeFileSync(path, bytes, { flag: 'r+' });
}

describe('the migration to segments', () => {
  it('waits for cluster version 6, and keeps the older entries, which can still be truncated', async () => {
    const stores = await load();
    await stores.logStore.requireClusterVersion?.(5);
    await append(stores, entryAt(1), entryAt(2), entryAt(3));
    expect(segments()).toEqual([]);
    await stores.logStore.requireClusterVersion?.(6);
    await stores.logStore.persist({ hardState: null, truncateFrom: logIndex(3), entries: [entryAt(3, 7)] });
    expect(segments()).toHaveLength(1);
    const expected = [entryAt(1), entryAt(2), entryAt(3, 7)];
    const stopped = await openStoppedLmdbStore(killed());
    await stopped.close();
    expect([stopped.durable.entries, (await load(killed())).entries]).toEqual([expected, expected]);
  });
});

describe('damage', () => {
  const OFFSETS = [0, 5, 13, 19, 22, 30, 120];

  it.each(OFFSETS)('at byte %d of a record is a torn write only in the last record after a crash', async (offset) => {
    await written();
    const [torn, damaged] = [killed(), killed()];
    flip(torn, 2 * SECTOR_BYTES + offset);
    expect((await load(torn)).entries).toEqual([entryAt(1), entryAt(2)]);
    flip(damaged, SECTOR_BYTES + offset);
    await expect(load(damaged)).rejects.toMatchObject(CORRUPT);
    await closeAll();
    flip(directory, 2 * SECTOR_BYTES + offset);
    await expect(load()).rejects.toThrow('checksum mismatch in the record at byte 1024');
  });

  it.each([
    ['is missing', (path: string) => rmSync(path)],
    ['is truncated', (path: string) => truncateSync(path, 2 * SECTOR_BYTES)],
    ['checksum mismatch', (path: string) => writeFileSync(path, Buffer.alloc(2 * SECTOR_BYTES), { flag: 'r+' })],
  ])('is reported after a crash: %s', async (message, damage) => {
    await written();
    const copy = killed();
    damage(segments(copy)[0] ?? '');
    await expect(load(copy)).rejects.toThrow(message);
  });

  it.each([
    ['noise', 0xa5, 1],
    ['zeros', 0, 0],
  ])(
    'that fills a page with %s is reported unless it is the last page after a crash',
    async (_with, byte, warnings) => {
      const stores = await written();
      for (let index = 4; index <= 11; index += 1) await append(stores, entryAt(index));
      const fillPage = (at: string, page: number): string => {
        const [path = ''] = segments(at);
        writeFileSync(path, readFileSync(path).fill(byte, page * 4_096, (page + 1) * 4_096), { flag: 'r+' });
        return at;
      };
      await expect(load(fillPage(killed(), 0))).rejects.toMatchObject(CORRUPT);
      // The limit that decision 34 states: three acknowledged records are gone.
      const { entries, logger } = await load(fillPage(killed(), 1));
      expect([entries.length, logger.warn.mock.calls.length]).toEqual([8, warnings]);
      expect(logger.info).toHaveBeenCalledWith(expect.any(String), expect.objectContaining({ lastIndex: 8 }));
      await closeAll();
      await expect(load(fillPage(directory, 1))).rejects.toMatchObject(CORRUPT);
    },
  );

  it('is not assumed because a torn value contains records', async () => {
    const stores = await written();
    const records = readFileSync(segments()[0] ?? '').subarray(0, 3 * SECTOR_BYTES);
    // The padding puts them at sector boundaries again.
    const data = new Uint8Array(Buffer.concat([Buffer.alloc(SECTOR_BYTES - 55), records]));
    await append(stores, { ...entryAt(4), type: 'command', data });
    const copy = killed();
    expect(readFileSync(segments(copy)[0] ?? '').indexOf(records, 1)).toBe(4 * SECTOR_BYTES);
    flip(copy, 3 * SECTOR_BYTES);
    expect((await load(copy)).entries).toHaveLength(3);
  });

  it('to the last record is found by the verifier', async () => {
    const { verifier } = await written();
    const verify = async () => {
      let rowCount = 0;
      for await (const page of verifier.verify({ maxBytesPerPage: 1 }))
        rowCount += page.table === 'log' ? page.rowCount : 0;
      return rowCount;
    };
    expect(await verify()).toBe(3);
    flip(directory, 2 * SECTOR_BYTES + 100);
    await expect(verify()).rejects.toMatchObject(CORRUPT);
  });
});

describe('a load logs', () => {
  it.each([
    ['header', 0],
    ['body', 120],
  ])('the place of a record with a torn %s, once', async (_part, offset) => {
    await written();
    const copy = killed();
    const [file] = segments(copy);
    flip(copy, 2 * SECTOR_BYTES + offset);
    expect((await load(copy)).logger.warn.mock.calls).toEqual([
      [
        expect.stringMatching(/dropped a torn record.*never acknowledged/),
        { file, offset: 2 * SECTOR_BYTES, byteCount: SECTOR_BYTES, lastIndex: 2 },
      ],
    ]);
    await closeAll();
    expect((await load(copy)).logger.warn.mock.calls).toEqual([]);
  });

  it('the recovery after a crash, and the files that it deletes', async () => {
    await written();
    const copy = killed();
    const [file] = segments(copy);
    const spare = join(copy, 'log-0000000200000000.segment');
    writeFileSync(spare, Buffer.alloc(SECTOR_BYTES));
    const { logger } = await load(copy);
    expect(logger.info.mock.calls).toEqual([
      [expect.stringContaining('deleted segments'), { files: [basename(spare)] }],
      [expect.stringContaining('not closed cleanly'), { file, lastIndex: 3 }],
    ]);
    expect(logger.warn.mock.calls).toEqual([]);
  });

  it('nothing after a clean stop', async () => {
    await written().then(closeAll);
    const { logger } = await load();
    expect([logger.info.mock.calls, logger.warn.mock.calls]).toEqual([[], []]);
  });
});

describe('an old copy of log.mdb', () => {
  it.each([
    ['a running store', written],
    ['a stopped store', () => written().then(closeAll)],
    ['a store without segments', load],
  ])('of %s is reported, and the newer segments stay until the store starts anew', async (_of, prepare) => {
    await prepare();
    const copy = killed();
    await closeAll();
    const stores = await load();
    await stores.logStore.requireClusterVersion?.(6);
    await append(stores, entryAt(stores.entries.length + 1));
    await closeAll();
    copyFileSync(join(copy, 'log.mdb'), join(directory, 'log.mdb'));
    const before = segments();

    const stale = { ...CORRUPT, message: expect.stringMatching(/log\.mdb .* older than log-.*\.segment/) };
    await expect(openStoppedLmdbStore(directory)).rejects.toMatchObject(stale);
    await expect(load()).rejects.toMatchObject(stale);
    expect(segments()).toEqual(before);

    const damaged = killed();
    await opened[0]?.identity.startAnew({ storeId: 'new', wantsVoteBack: true, joinedIndex: logIndex(0) });
    await closeAll();
    // As after a crash before their removal.
    for (const path of segments(damaged)) copyFileSync(path, path.replace(damaged, directory));
    expect((await load()).entries).toEqual([]);
  });
});

describe('a running store', () => {
  it.each([
    ['deleted', (_copy: string, path: string) => rmSync(path)],
    ['overwritten', (copy: string, path: string) => copyFileSync(segments(copy)[0] ?? '', path)],
  ])('reports a rollback when its segment is %s', { tags: ['linux'] }, async (_how, replace) => {
    const stores = await written();
    const copy = killed();
    await append(stores, entryAt(4));
    replace(copy, segments()[0] ?? '');
    await expect(append(stores, entryAt(5))).rejects.toMatchObject({ code: 'corrupt', isRollback: true });
  });

  it('acknowledges no entry that reaches the disk after another process has read the log', async () => {
    const first = await written();
    const delayed = vi.spyOn(SegmentWriter.prototype, 'append');
    delayed.mockImplementation(async function (this: SegmentWriter, record) {
      delayed.mockRestore();
      await load();
      await this.append(record);
    });
    await expect(append(first, entryAt(4))).rejects.toMatchObject({ code: 'fenced' });
  });

  it('loses no acknowledged entry to a process that takes over in the middle of its writes', async () => {
    let writer = await written();
    let acknowledged = 3;
    for (let round = 0; round < 10; round += 1) {
      const writing = (async () => {
        for (;;) {
          await append(writer, entryAt(acknowledged + 1));
          acknowledged += 1;
        }
      })().catch((error: unknown) => error);
      const next = await load();
      expect(await writing).toMatchObject({ code: 'fenced' });
      expect(next.entries.length - acknowledged).toBeOneOf([0, 1]);
      [writer, acknowledged] = [next, next.entries.length];
    }
    expect((await load()).entries).toHaveLength(acknowledged);
  });

  it('deletes the segments that are compacted, and keeps its files private', { tags: ['posix'] }, async () => {
    const stores = await written();
    for (let index = 4; index < 12; index += 1) await append(stores, entryAt(index, SEGMENT_SIZES.firstBytes));
    expect(segments().length).toBeGreaterThan(2);
    const position = { index: logIndex(11), term: term(1) };
    const membership = { voters: [], votersOutgoing: [], learners: [] };
    await stores.checkpoints.save({ meta: { ...position, membership }, changes: [] });
    await stores.checkpoints.compactLog(position);
    await closeAll();
    expect(segments().map((path) => statSync(path).mode & 0o077)).toEqual([0]);
    expect(await load()).toMatchObject({ base: position, entries: [] });
  });
});

it('fills a spare segment in pieces, and the rest of it at once when a commit waits for it', async () => {
  const disk = diskAt(scratchDirectory());
  const sizes: number[] = [];
  let taken: Promise<SegmentWriter> | undefined;
  const create: typeof disk.create = async (name) => {
    const file = await disk.create(name);
    const write: typeof file.write = (bytes, position) => {
      if (sizes.push(bytes.length / 1024) === 2) taken = supply.take(1);
      return file.write(bytes, position);
    };
    return { ...file, write };
  };
  const supply = new SegmentSupply({ ...disk, create }, { firstBytes: 2 ** 22, maxBytes: 2 ** 22 }, () => 1);
  supply.prepare();
  await (await vi.waitUntil(() => taken, 60_000)).close();
  expect(sizes).toEqual([512, 512, 3_072]);
});

it('syncs after each write where a synchronous write does not flush the drive', () => {
  expect((['linux', 'darwin', 'win32'] as const).map((name) => diskAt(directory, name).isWriteSynchronous)).toEqual([
    true,
    false,
    false,
  ]);
});

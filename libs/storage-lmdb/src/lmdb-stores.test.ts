import { readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { logIndex, nodeId, term, type SnapshotMeta } from '@latchkey/raft';
import { LogStoreError, type StateRow } from '@latchkey/replica';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../test/support/scratch.js';
import { MAX_OPEN_VIEWS, MAX_VIEW_IDLE_MS } from './checkpoint/lmdb-checkpoint-view.js';
import { openEnvironment } from './file/environment.js';
import { PAGE_BYTES } from './file/file-structure.js';
import { createLmdbStores, type LmdbStores } from './lmdb-stores.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const ROWS = Array.from({ length: 40 }, (_, at) => ({
  key: bytes(`key ${100 + at}`),
  value: bytes(`value ${at}`.padEnd(at === 39 ? 10_000 : 200)),
}));

let directory: string;
const opened: LmdbStores[] = [];
const path = (file: string): string => join(directory, file);
const sizeOf = (file: string): number => statSync(path(file)).size;

beforeEach(() => {
  directory = scratchDirectory();
});

afterEach(async () => {
  vi.useRealTimers();
  await closeAll();
});

async function closeAll(): Promise<void> {
  for (const { logStore } of opened.splice(0)) await logStore.close();
}

async function load(id = 'n1'): Promise<LmdbStores> {
  const stores = createLmdbStores({ directory, nodeId: nodeId(id), clusterId: 'test' });
  opened.push(stores);
  await stores.logStore.load();
  return stores;
}

function metaAt(index: number): SnapshotMeta {
  return { index: logIndex(index), term: term(1), membership: { voters: [], votersOutgoing: [], learners: [] } };
}

async function write(stores: LmdbStores, index: number, rows: readonly StateRow[] = ROWS): Promise<LmdbStores> {
  const entry = {
    type: 'command',
    index: logIndex(index),
    term: term(1),
    data: bytes('a command'.padEnd(3_000)),
  } as const;
  await stores.logStore.persist({ hardState: null, truncateFrom: null, entries: [entry] });
  await stores.checkpoints.save({ meta: metaAt(index), changes: [rows] });
  return stores;
}

async function rowsOf({ checkpoints }: LmdbStores): Promise<StateRow[]> {
  const view = await checkpoints.openView();
  const rows: StateRow[] = [];
  for (let page = await view?.nextPage(1); Array.isArray(page); page = await view?.nextPage(1))
    rows.push(...(page as StateRow[]));
  await view?.close();
  return rows;
}

async function verify({ verifier }: LmdbStores, betweenPages?: () => Promise<void>): Promise<string[]> {
  const tables = new Set<string>();
  for await (const { table } of verifier.verify({ maxBytesPerPage: 2_000 })) {
    tables.add(table);
    await betweenPages?.();
  }
  return [...tables];
}

describe('row keys', () => {
  it('stores, orders and deletes keys beyond the limit of LMDB', async () => {
    const keys = [0, 1_899, 1_900, 1_978, 2_700].flatMap((length) =>
      ['', 'a', 'b', 'z'].map((end) => 'k'.repeat(length) + end),
    );
    const rows = keys.toSorted().map((key, at) => ({ key: bytes(key), value: bytes('v'.repeat(at)) }));
    const stores = await write(await load(), 1, rows.toReversed());
    expect(await rowsOf(stores)).toEqual(rows);
    expect(await stores.checkpoints.readRows(rows.map(({ key }) => key))).toEqual(rows.map(({ value }) => value));
    await stores.checkpoints.save({
      meta: metaAt(1),
      changes: [rows.slice(1).map(({ key }) => ({ key, value: null }))],
    });
    expect(await rowsOf(stores)).toEqual(rows.slice(0, 1));
  });
});

describe.each(['log.mdb', 'state.mdb'])('damage to %s', (file) => {
  beforeEach(async () => {
    await write(await load(), 1);
    await closeAll();
  });

  it.each([0, 100, 2 * PAGE_BYTES])('reports a file cut to %d bytes', async (size) => {
    truncateSync(path(file), size);
    await expect(load()).rejects.toThrow(`${file} is damaged: it is truncated`);
  });

  it('reports a missing file', async () => {
    rmSync(path(file));
    await expect(load()).rejects.toThrow(`${file} is damaged: the file is missing`);
  });

  it('gives all rows or reports corruption, whichever page is cut off or overwritten', async () => {
    const whole = readFileSync(path(file));
    for (let offset = 0; offset < whole.length; offset += PAGE_BYTES) {
      const overwritten = [0, 0xa5].map((byte) => Buffer.from(whole).fill(byte, offset, offset + PAGE_BYTES));
      for (const damaged of [whole.subarray(0, offset), ...overwritten]) {
        writeFileSync(path(file), damaged);
        const outcome = await load()
          .then(rowsOf)
          .catch((error: unknown) => error);
        expect(outcome instanceof LogStoreError ? outcome.code : isDeepStrictEqual(outcome, ROWS)).toBeOneOf([
          'corrupt',
          true,
        ]);
        await closeAll();
      }
    }
  });
});

describe('the data directory', () => {
  it('refuses another node without fencing the owner', async () => {
    const owner = await load();
    await expect(load('n2')).rejects.toThrow('belongs to node n1 of cluster test');
    expect(await rowsOf(await write(owner, 1))).toEqual(ROWS);
  });

  it('does not let a fenced process take it back', async () => {
    const older = await load();
    await load();
    await expect(older.logStore.load()).rejects.toMatchObject({ code: 'fenced' });
  });

  it('refuses a Postgres data directory', async () => {
    writeFileSync(path('PG_VERSION'), '18\n');
    await expect(load()).rejects.toThrow('is a Postgres data directory');
  });

  it('detects a state file that is older than the compacted log', async () => {
    const stores = await write(await load(), 1);
    const older = readFileSync(path('state.mdb'));
    await write(stores, 2);
    await stores.checkpoints.compactLog(metaAt(2));
    await closeAll();
    writeFileSync(path('state.mdb'), older);
    await expect(load()).rejects.toThrow('its checkpoint (1) is outside the log');
  });
});

describe('the verifier', () => {
  it('passes while checkpoints and compactions run between its pages', async () => {
    let index = 1;
    const stores = await write(await load(), index);
    const tables = await verify(stores, async () => {
      index += 1;
      await write(stores, index, [{ key: bytes(`added ${index}`), value: bytes('') }]);
      await stores.checkpoints.compactLog(metaAt(index));
    });
    expect(tables).toEqual(['identity', 'log', 'state']);
  });

  it.each([
    ['log.mdb', 'a command'],
    ['log.mdb', 'storeId'],
    ['state.mdb', 'value 7'],
  ])('finds altered bytes in %s (%s)', async (file, text) => {
    const stores = await write(await load(), 1);
    const altered = readFileSync(path(file), 'latin1').replaceAll(text, text.toUpperCase());
    writeFileSync(path(file), altered, { encoding: 'latin1', flag: 'r+' });
    await expect(verify(stores)).rejects.toThrow(`${file} is damaged: checksum mismatch`);
  });

  it('finds a missing row, as does a view', async () => {
    const stores = await write(await load(), 1);
    const environment = openEnvironment(path('state.mdb'));
    for (const key of environment.getKeys()) if (key.includes('key 107')) await environment.remove(key);
    await environment.close();
    await expect(verify(stores)).rejects.toThrow('its 39 rows are not the 40 rows');
    await expect(rowsOf(stores)).rejects.toThrow('its 39 rows are not the 40 rows');
  });
});

describe('file growth', () => {
  async function churn(stores: LmdbStores, from: number): Promise<void> {
    for (let index = from; index < from + 30; index += 1) {
      await write(stores, index);
      await stores.checkpoints.compactLog(metaAt(index));
    }
  }

  it('ends when an abandoned view expires, and never affects the log', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const stores = await write(await load(), 1);
    const initialBytes = sizeOf('state.mdb');
    const view = await stores.checkpoints.openView();
    // A second reader of the same commit must release its share too.
    await rowsOf(stores);
    await churn(stores, 2);
    const grownBytes = sizeOf('state.mdb');
    expect(grownBytes).toBeGreaterThan(10 * initialBytes);
    vi.advanceTimersByTime(MAX_VIEW_IDLE_MS);
    await expect(view?.nextPage(1)).rejects.toThrow('not read for 60000 ms');
    await churn(stores, 32);
    expect(sizeOf('state.mdb')).toBeLessThan(1.2 * grownBytes);
    expect(sizeOf('log.mdb')).toBeLessThan(40 * PAGE_BYTES);
  });

  it('reuses the space of replaced snapshots', async () => {
    const { checkpoints } = await write(await load(), 1);
    const initialBytes = sizeOf('state.mdb');
    for (let index = 2; index < 30; index += 1) {
      const staging = await checkpoints.stageSnapshot(metaAt(index));
      await staging.append(ROWS);
      await checkpoints.installSnapshot({ staging, hardState: null, keepsTail: false });
      await checkpoints.compactLog(metaAt(index));
    }
    expect(sizeOf('state.mdb')).toBeLessThan(6 * initialBytes);
  });

  it('limits open views', async () => {
    const { checkpoints } = await write(await load(), 1);
    for (let count = 0; count < MAX_OPEN_VIEWS; count += 1) await checkpoints.openView();
    await expect(checkpoints.openView()).rejects.toThrow('4 views are open');
  });
});

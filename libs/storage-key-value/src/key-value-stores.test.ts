import { logIndex, term, type SnapshotMeta } from '@latchkey/raft';
import type { CheckpointView, PersistBatch, StateRow, StateRowChange } from '@latchkey/replica';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createKeyValueStores, type KeyValueStore, type KeyValueStores } from './index.js';
import { MAX_BATCH_BYTES, MAX_BATCH_ROWS, MAX_OPEN_VIEWS, MAX_VIEW_IDLE_MS } from './limits.js';
import { MapStore } from './test-support/map-store.js';

const OPTIONS = { nodeId: 'n1', clusterId: 'test', supportedClusterVersion: 5 };
/** Two batches. */
const MANY = MAX_BATCH_ROWS + 10;

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (value: Uint8Array | null | undefined): string => Buffer.from(value ?? []).toString();
const rows = (count: number, value: string): StateRow[] =>
  Array.from({ length: count }, (_, at) => ({ key: bytes(`key ${10_000 + at}`), value: bytes(value) }));
const lines = (all: readonly StateRow[]): string => all.map(({ key, value }) => `${text(key)}=${text(value)}`).join();

function metaAt(index: number): SnapshotMeta {
  return { index: logIndex(index), term: term(1), membership: { voters: [], votersOutgoing: [], learners: [] } };
}

function append(index: number, entryTerm = 1): PersistBatch {
  const entry = { type: 'noop', index: logIndex(index), term: term(entryTerm) } as const;
  return { hardState: null, truncateFrom: null, entries: [entry] };
}

async function load(store: KeyValueStore, options: Partial<typeof OPTIONS> = {}): Promise<KeyValueStores> {
  const stores = createKeyValueStores(store, { ...OPTIONS, ...options });
  await stores.logStore.load();
  return stores;
}

async function save(
  stores: KeyValueStores,
  index: number,
  changes: readonly StateRowChange[],
): Promise<KeyValueStores> {
  await stores.logStore.persist(append(index));
  await stores.checkpoints.save({ meta: metaAt(index), changes: [changes] });
  return stores;
}

async function read(view: CheckpointView | null): Promise<string> {
  const all: StateRow[] = [];
  for (let page = await view?.nextPage(5_000); page; page = await view?.nextPage(5_000)) all.push(...page);
  await view?.close();
  return lines(all);
}

async function verify({ verifier }: KeyValueStores, betweenPages?: () => Promise<unknown>): Promise<string[]> {
  const tables = new Set<string>();
  for await (const { table } of verifier.verify({ maxBytesPerPage: 500 })) {
    tables.add(table);
    await betweenPages?.();
  }
  return [...tables];
}

describe('a large checkpoint', () => {
  it('is written in bounded batches, between which the log is written', async () => {
    const store = new MapStore();
    const stores = await save(await load(store), 1, []);
    const writes: { isLog: boolean; byteCount: number }[] = [];
    store.intercept = (write, changes) => {
      const byteCount = changes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
      writes.push({ isLog: text(changes[0]?.key).startsWith('e'), byteCount });
      return write();
    };
    const saving = stores.checkpoints.save({ meta: metaAt(1), changes: [rows(40, 'x'.repeat(100_000))] });
    for (const index of [2, 3, 4]) await stores.logStore.persist(append(index));
    await saving;
    expect(Math.max(...writes.map(({ byteCount }) => byteCount))).toBeLessThan(MAX_BATCH_BYTES + 110_000);
    expect(writes.findLastIndex(({ isLog }) => isLog)).toBeGreaterThan(2);
    expect(writes.at(-1)?.isLog).toBe(false);
  });

  // Two writes fill the journal, the second of which commits it, and two apply it.
  it.each([1, 2, 3, 4].flatMap((ordinal) => [false, true].map((isWritten) => ({ ordinal, isWritten }))))(
    'is all or nothing for the next process if write $ordinal fails (taking effect: $isWritten)',
    async ({ ordinal, isWritten }) => {
      const store = new MapStore();
      const stores = await save(await load(store), 1, rows(MANY, 'old'));
      await stores.logStore.persist(append(2));
      store.failWrite(ordinal, isWritten);
      const saving = stores.checkpoints.save({ meta: metaAt(2), changes: [rows(MANY, 'new')] });
      await expect(saving).rejects.toMatchObject({ code: 'outcomeUnknown' });

      const [index, value] = ordinal > 2 || (ordinal === 2 && isWritten) ? [2, 'new'] : [1, 'old'];
      const { checkpoints } = await load(store);
      expect((await checkpoints.readRows([bytes('key 10000'), bytes('key 11030')])).map(text)).toEqual([value, value]);
      await checkpoints.compactLog(metaAt(1));
      const view = await checkpoints.openView();
      expect([view?.meta.index, await read(view)]).toEqual([index, lines(rows(MANY, value))]);
      // The rows, one entry, and the head, label and identity.
      expect(store.data.size).toBe(MANY + 4);
    },
  );

  it('does not change a view that is read meanwhile, and its copies are deleted afterwards', async () => {
    const store = new MapStore();
    const first = rows(3 * MAX_BATCH_ROWS, 'old').filter((_, at) => at % 5 !== 0);
    const stores = await save(await load(store), 1, first);
    const view = await stores.checkpoints.openView();
    const changes = rows(3 * MAX_BATCH_ROWS, 'new').map((row, at) => (at % 3 === 0 ? { ...row, value: null } : row));
    const seen: StateRow[] = [];
    store.intercept = async (write) => {
      const isWritten = write();
      seen.push(...((await view?.nextPage(4_000)) ?? []));
      return isWritten;
    };
    await save(stores, 2, changes.toReversed());
    store.intercept = (write) => write();
    await save(stores, 3, changes);
    await stores.checkpoints.compactLog(metaAt(2));
    expect(`${lines(seen)},${await read(view)}`).toBe(lines(first));
    await stores.checkpoints.compactLog(metaAt(3));
    expect(store.data.size).toBe(2 * MAX_BATCH_ROWS + 3);
  });
});

describe('views', () => {
  it('are limited in number, and an idle one makes room', async () => {
    const { checkpoints } = await save(await load(new MapStore()), 1, rows(1, 'a'));
    const views = await Promise.all(Array.from({ length: MAX_OPEN_VIEWS }, () => checkpoints.openView()));
    await expect(checkpoints.openView()).rejects.toMatchObject({ code: 'unavailable' });
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + MAX_VIEW_IDLE_MS + 1);
    onTestFinished(() => clock.mockRestore());
    expect(await read(await checkpoints.openView())).toBe('key 10000=a');
    await expect(views[0]?.nextPage(1)).rejects.toMatchObject({ code: 'unavailable' });
  });
});

describe('a failed write', () => {
  it('has no effect if it arrives after a later one', async () => {
    const store = new MapStore();
    const { logStore } = await load(store);
    const late: (() => boolean)[] = [];
    store.intercept = (write) => (late.push(write) === 1 ? Promise.reject(new Error('timed out')) : write());
    await expect(logStore.persist(append(1, 1))).rejects.toMatchObject({ code: 'outcomeUnknown' });
    await logStore.load();
    await logStore.persist(append(1, 2));
    expect(late[0]?.()).toBe(false);
    expect((await logStore.load()).entries).toMatchObject([{ term: 2 }]);
  });

  it('closes and opens the store before it is used again', async () => {
    const calls: string[] = [];
    const store = Object.assign(new MapStore(), { open: () => calls.push('open'), close: () => calls.push('close') });
    const { logStore } = createKeyValueStores(store, OPTIONS);
    expect(calls).toEqual([]);
    await logStore.load();
    store.failWrite(1, false);
    await expect(logStore.persist(append(1))).rejects.toThrow(
      'write() of the key-value store failed: the disk is full',
    );
    await logStore.load();
    await Promise.all([logStore.close(), logStore.close()]);
    expect(calls).toEqual(['open', 'close', 'open', 'close']);
  });

  it('ends a staged snapshot, which then cannot be installed', async () => {
    const store = new MapStore();
    const { checkpoints } = await load(store);
    const staging = await checkpoints.stageSnapshot(metaAt(9));
    store.failWrite(2, false);
    await expect(staging.append(rows(MANY, 'a'))).rejects.toMatchObject({ code: 'outcomeUnknown' });
    const installing = checkpoints.installSnapshot({ staging, hardState: null, keepsTail: false });
    await expect(installing).rejects.toMatchObject({ code: 'unavailable' });
    await checkpoints.stageSnapshot(metaAt(9));
    expect(store.data.size).toBe(3);
  });
});

describe('a second process', () => {
  it('fences a write that is in flight, and the first cannot take the store back', async () => {
    const store = new MapStore();
    const first = await load(store);
    store.intercept = async (write) => {
      store.intercept = (next) => next();
      await load(store);
      return write();
    };
    await expect(first.logStore.persist(append(1))).rejects.toMatchObject({ code: 'fenced' });
    await expect(first.logStore.load()).rejects.toMatchObject({ code: 'fenced' });
  });

  it.each([
    [{ nodeId: 'n2' }, 'belongs to node n1 of cluster test, not to n2 of test'],
    [{ clusterId: 'other' }, 'not to n1 of other'],
    [{ supportedClusterVersion: 5 }, 'it needs cluster version 6, and this build supports 5'],
  ])('is refused for %j, and does not fence the first', async (options, message) => {
    const store = new MapStore();
    const { logStore } = await load(store, { supportedClusterVersion: 6 });
    await logStore.requireClusterVersion?.(6);
    await logStore.requireClusterVersion?.(5);
    await expect(load(store, options)).rejects.toMatchObject({
      code: 'foreign',
      message: expect.stringContaining(message),
    });
    await logStore.persist(append(1));
  });
});

describe('damage', () => {
  it('is not reported for an intact store that changes during the pass', async () => {
    const stores = await save(await load(new MapStore()), 1, rows(100, 'a'));
    let index = 1;
    const change = async (): Promise<void> => {
      await save(stores, (index += 1), rows(100, `${index}`));
      await stores.checkpoints.compactLog(metaAt(index - 1));
    };
    expect(await verify(stores, change)).toEqual(['identity', 'log', 'state']);
    expect(await verify(stores)).toEqual(['identity', 'log', 'state']);
  });

  it.each(['@label', '@identity', 'e', 'r'])(
    'to a key that starts with %s is found by the verifier',
    async (prefix) => {
      for (const isDeleted of [false, true]) {
        const store = new MapStore();
        const stores = await save(await load(store), 1, rows(3, 'a'));
        const key = [...store.data.keys()].find((name) => name.startsWith(prefix)) ?? '';
        if (isDeleted) store.data.delete(key);
        else store.data.get(key)?.reverse();
        await expect(verify(stores)).rejects.toMatchObject({ code: 'corrupt' });
        if (prefix === 'r')
          await expect(stores.checkpoints.openView().then(read)).rejects.toMatchObject({ code: 'corrupt' });
      }
    },
  );

  it('makes the node load again if the store was rolled back', async () => {
    const store = new MapStore();
    const { logStore } = await load(store);
    const copy = new Map(store.data);
    await logStore.persist(append(1));
    store.data = copy;
    await expect(logStore.persist(append(2))).rejects.toMatchObject({ code: 'unavailable' });
    expect((await logStore.load()).entries).toEqual([]);
  });
});

describe('a store that breaks the contract', () => {
  const mistakes: Readonly<Record<string, (store: MapStore) => object>> = {
    'write() must return false if its condition fails': () => ({ write: () => true }),
    'write() must return whether its condition held': () => ({ write: () => undefined }),
    'get() must return one value per key': () => ({ get: () => undefined }),
    'get() must return bytes': () => ({ get: (keys: Buffer[]) => keys.map(() => 'text') }),
    'scan() must find the keys that get() finds': () => ({ scan: () => [] }),
    'in ascending bytewise order': (store) => {
      const scan = store.scan.bind(store);
      return { scan: (range: Parameters<typeof scan>[0]) => scan(range).toReversed() };
    },
  };

  it.each(Object.entries(mistakes))('is refused: %s', async (rule, mistake) => {
    const store = new MapStore();
    await save(await save(await load(store), 1, []), 2, []);
    const loading = load(Object.assign(store, mistake(store)));
    await expect(loading).rejects.toMatchObject({ code: 'unsafe', message: expect.stringContaining(rule) });
  });

  it('is refused if it lacks methods or holds other data', async () => {
    expect(() => createKeyValueStores({ get: () => [] } as never, OPTIONS)).toThrow('lacks scan(), write()');
    const store = new MapStore();
    store.data.set('recipe', Buffer.from('soup'));
    await expect(load(store)).rejects.toMatchObject({ code: 'foreign' });
    expect(store.data.size).toBe(1);
  });
});

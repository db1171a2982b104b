import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import { CompactedError } from '../errors/latchkey-error.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';
import type { KvEntry } from './kv-entry.js';

const RANGE = { prefix: 'app/' };
const KEYS = Array.from({ length: 20 }, (_, index) => `app/${String(index).padStart(2, '0')}`);
/** Large enough that the keys take several pages. */
const VALUE = 'x'.repeat(400_000);

async function start() {
  const { kv } = await (await startVirtualCluster()).connect();
  for (const key of KEYS) await kv.put(key, VALUE);
  const { revision } = await kv.put('app0', 'beyond the range');
  return { kv, revision };
}

async function keysOf(scan: AsyncIterable<KvEntry>, each?: (entry: KvEntry) => unknown): Promise<string[]> {
  const keys: string[] = [];
  for await (const entry of scan) {
    keys.push(entry.key);
    await each?.(entry);
  }
  return keys;
}

describe('kv.scan', () => {
  it('refuses a text for a range, and ignores a later change of its range', async () => {
    const { kv } = await start();
    await expect(keysOf(kv.scan('app/' as never))).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    const range = { ...RANGE };
    expect(await keysOf(kv.scan(range), () => (range.prefix = 'app'))).toEqual(KEYS);
  });

  it('throws instead of going on in another history', async () => {
    const { kv } = await start();
    const recreate = ({ key }: KvEntry): void => kv['watches'].history.announced(`history of ${key}`);
    await expect(keysOf(kv.scan(RANGE), recreate)).rejects.toThrow('recreated or restored');
  });

  it('reads the whole range if the fields of other kinds of range are undefined', async () => {
    const { kv } = await start();
    const blank = { key: undefined, prefix: undefined, from: undefined, to: undefined };
    for (const range of [RANGE, { from: 'app/', to: 'app0' }])
      expect(await keysOf(kv.scan({ ...blank, ...range }))).toEqual(KEYS);
  });

  it('yields every entry as it was at the start, whatever is written meanwhile', async () => {
    const { kv, revision } = await start();
    const rewrite = async (entry: KvEntry): Promise<void> => {
      expect(entry.value).toHaveLength(VALUE.length);
      await kv.delete(RANGE);
      await kv.put('app/99', 'new');
    };
    expect(await keysOf(kv.scan(RANGE), rewrite)).toEqual(KEYS);
    expect(await keysOf(kv.scan(RANGE, { revision }))).toEqual(KEYS);
    expect(await keysOf(kv.scan({ from: 'app/05', to: 'app/18' }, { revision }))).toEqual(KEYS.slice(5, 18));
    expect(await keysOf(kv.scan({ key: 'app0' }))).toEqual(['app0']);
    expect(await keysOf(kv.scan({ prefix: 'none/' }))).toEqual([]);
    const isEmpty = (entry: KvEntry): void => expect(entry.value).toHaveLength(0);
    expect(await keysOf(kv.scan(RANGE, { keysOnly: true }), isEmpty)).toEqual(['app/99']);
  });

  it('throws when its revision is compacted between two pages', async () => {
    const { kv } = await start();
    const compact = async (): Promise<unknown> => kv.compact((await kv.put('other', '')).revision);
    await expect(keysOf(kv.scan(RANGE), compact)).rejects.toThrow(CompactedError);
  });

  it('throws the reason of its signal, and leaves no listener after a break', async () => {
    const { kv } = await start();
    const stop = new AbortController();
    const { signal } = stop;
    for await (const entry of kv.scan(RANGE, { signal })) if (entry.key === KEYS[0]) break;
    expect(getEventListeners(signal, 'abort')).toEqual([]);
    await expect(keysOf(kv.scan(RANGE, { signal }), () => stop.abort(new Error('stop')))).rejects.toThrow('stop');
    await expect(keysOf(kv.scan({ prefix: 'none/' }, { signal }))).rejects.toThrow('stop');
  });

  it.each([{ limit: 5 }, { revison: 5 }])('refuses %o', async (options: object) => {
    const { kv } = await (await startVirtualCluster()).connect();
    await expect(keysOf(kv.scan(RANGE, options))).rejects.toThrow(Object.keys(options)[0]);
  });
});

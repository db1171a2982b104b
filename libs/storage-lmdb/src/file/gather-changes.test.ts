import { afterEach, expect, it, vi } from 'vitest';
import { gather, MAX_BYTES_PER_TURN } from './gather-changes.js';
import { record } from './records.js';

const PAGE = [record(Buffer.from('k'), Buffer.alloc(256 * 1024))];

afterEach(() => vi.restoreAllMocks());

/** Each page takes 1 ms, and other work takes `otherMs` of each turn. */
async function turnsFor(pageCount: number, otherMs: number) {
  let [nowMs, turnCount] = [1, 0];
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const work = () => {
    nowMs += otherMs;
    turnCount += 1;
    other = setImmediate(work);
  };
  let other = setImmediate(work);
  function* pages() {
    for (let page = 0; page < pageCount; page += 1, nowMs += 1) yield PAGE;
  }
  await gather(pages());
  clearImmediate(other);
  return turnCount;
}

it('takes a share of a busy event loop, up to a limit, and one page per turn of an idle one', async () => {
  expect([await turnsFor(61, 0), await turnsFor(61, 20), await turnsFor(61, 1_000)]).toEqual([61, 7, 3]);
});

it('packs a few changes of many bytes, which one turn could not write', async () => {
  const pages = Array.from({ length: MAX_BYTES_PER_TURN / (256 * 1024) + 2 }, () => PAGE);
  expect(await gather(pages.slice(3))).toEqual({ plain: pages.slice(3).flat(), packed: [] });
  const { plain, packed } = await gather(pages);
  expect(plain).toEqual([]);
  expect(packed.reduce((sum, { byteLength }) => sum + byteLength, 0)).toBe(pages.length * (13 + 256 * 1024));
});

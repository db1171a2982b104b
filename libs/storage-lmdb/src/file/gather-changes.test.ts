import { expect, it } from 'vitest';
import { atOnce } from '@latchkey/scheduler';
import { gather, MAX_INLINE_BYTES } from './gather-changes.js';
import { record } from './records.js';

const PAGE = [record(Buffer.from('k'), Buffer.alloc(256 * 1024))];

it('can be interrupted after each page', () => {
  expect([...gather([PAGE, PAGE, PAGE])]).toHaveLength(3);
});

it('packs a few changes of many bytes, which one turn could not write', () => {
  const pages = Array.from({ length: MAX_INLINE_BYTES / (256 * 1024) + 2 }, () => PAGE);
  expect(atOnce(gather(pages.slice(3)))).toEqual({ plain: pages.slice(3).flat(), packed: [] });
  const { plain, packed } = atOnce(gather(pages));
  expect(plain).toEqual([]);
  expect(packed.reduce((sum, { byteLength }) => sum + byteLength, 0)).toBe(pages.length * (13 + 256 * 1024));
});

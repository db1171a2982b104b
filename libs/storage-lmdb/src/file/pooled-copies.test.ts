import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { pooledCopy } from './pooled-copies.js';

const SOURCE = Uint8Array.from({ length: 80_000 }, (_, index) => 1 + (index % 251));
const ranges = fc.array(fc.tuple(fc.nat(300), fc.oneof(fc.nat(130), fc.nat(4_200), fc.nat(70_000))), { minLength: 30 });

it('copies like `slice`, and no copy changes with its source or with later copies', () => {
  fc.assert(
    fc.property(ranges, fc.nat(9), (each, offset) => {
      const source = Buffer.from(SOURCE).subarray(offset);
      const expected = each.map(([start, length]) => SOURCE.slice(offset + start, offset + start + length));
      const copies = each.map(([start, length]) => pooledCopy(source, start, start + length));
      source.fill(0);
      expect(Buffer.concat(copies).equals(Buffer.concat(expected))).toBe(true);
      expect(copies.some((copy) => Buffer.isBuffer(copy))).toBe(false);
    }),
  );
});

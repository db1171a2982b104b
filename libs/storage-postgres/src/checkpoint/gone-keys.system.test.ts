import { describe, expect, it } from 'vitest';
import { GoneKeys } from './gone-keys.js';

const keysOf = (...texts: readonly string[]): Uint8Array[] => texts.map((text) => Buffer.from(text));

function slicesOf(parts: readonly (readonly Uint8Array[])[], keyCount: number): readonly Uint8Array[][] {
  const gone = new GoneKeys();
  for (const part of parts) gone.add(part);
  return [...gone.slices(keyCount)].map((slice) => [...slice]);
}

describe('keys to delete from pages', () => {
  it('are returned sorted, whatever the input order', () => {
    const parts = [keysOf('m'), keysOf('z', 'ab', 'y'), [], keysOf('zz', 'b'), keysOf(''), keysOf('a', 'n')];
    expect(slicesOf(parts, 4)).toEqual([keysOf('', 'a', 'ab', 'b'), keysOf('m', 'n', 'y', 'z'), keysOf('zz')]);
  });

  it('keep their order if already sorted, and none is lost at the end of a part', () => {
    expect(slicesOf([keysOf('a', 'b'), keysOf('c'), keysOf('d', 'e')], 5)).toEqual([keysOf('a', 'b', 'c', 'd', 'e')]);
  });

  it('are empty when none were added', () => {
    expect(slicesOf([[]], 5)).toEqual([]);
  });

  it('say how much memory they take', () => {
    const gone = new GoneKeys();
    expect(gone.byteCount).toBe(0);
    gone.add(keysOf('abc', 'z'));
    gone.add(keysOf('b'));
    expect(gone.byteCount).toBe(3 * 4 + 'abczb'.length);
  });
});

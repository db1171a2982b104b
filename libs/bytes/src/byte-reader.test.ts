import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteReader } from './byte-reader.js';
import { varintSize, writeVarint } from './varint.js';

class Reader extends ByteReader {
  protected malformed(problem: string) {
    return new RangeError(problem);
  }
}

const readerOf = (bytes: readonly number[]) => new Reader(Uint8Array.from(bytes));
const ones = (count: number) => Array<number>(count).fill(0xff);

function encoded(value: number) {
  const bytes = new Uint8Array(varintSize(value));
  expect(writeVarint(bytes, 0, value)).toBe(bytes.length);
  return [...bytes];
}

describe('a varint', () => {
  it.each([
    [0, [0]],
    [127, [0x7f]],
    [128, [0x80, 1]],
    [624_485, [0xe5, 0x8e, 0x26]],
    [2 ** 32, [0x80, 0x80, 0x80, 0x80, 0x10]],
    [Number.MAX_SAFE_INTEGER, [...ones(7), 0x0f]],
  ])('holds %i', (value, bytes) => {
    expect(encoded(value)).toEqual(bytes);
    expect(readerOf(bytes).varint()).toBe(value);
  });

  it('is read as it was written', async () => {
    await fc.assert(fc.property(fc.maxSafeNat(), (value) => readerOf(encoded(value)).varint() === value));
  });

  it.each([
    ['padded', [0x80, 0], 'shortest form'],
    ['above 2^53 - 1', [...ones(7), 0x10], 'shortest form'],
    ['longer than 8 bytes', [...ones(8), 1], 'shortest form'],
    ['cut off', [0x80], 'end too early'],
  ])('is refused when %s', (_name, bytes, problem) => {
    expect(() => readerOf(bytes).varint()).toThrow(problem);
  });
});

it('keeps a view within the input, even if its buffer is longer', () => {
  const buffer = Uint8Array.of(9, 2, 7, 8, 9);
  expect([...new Reader(buffer.subarray(1, 4)).view()]).toEqual([7, 8]);
  expect(() => new Reader(buffer.subarray(1, 3)).view()).toThrow('end too early');
});

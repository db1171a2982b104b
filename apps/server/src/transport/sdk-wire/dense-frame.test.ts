import { pack } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { MAX_VALUE_BYTES, type ParsedFrame } from '@latchkey/contracts';
import { atOnce } from '@latchkey/scheduler';
import { readDenseFrame } from './dense-frame.js';
import { MalformedFrame } from './frame-decoder.js';

const acquire = (partCount: number) => ({
  op: 'acquire',
  space: 'locks',
  name: 'a',
  lease: '0000000000000001',
  owner: Array.from({ length: partCount }, () => ({})),
});
const read = (bytes: Buffer, frames: ParsedFrame[]) =>
  atOnce(readDenseFrame(bytes, { maxValueBytes: MAX_VALUE_BYTES }, (frame) => frames.push(frame)));
const requests = Array.from({ length: 50 }, (_, index) => [index + 1, acquire(1_000)]);

describe('a dense frame', () => {
  it('is passed on whole and in order, a few requests at a time', () => {
    const frames: ParsedFrame[] = [];
    expect(read(pack([0, null, requests]), frames)).toBeNull();
    expect(frames).toHaveLength(3);
    expect(frames.flatMap((frame) => frame.requests)).toEqual(requests);
  });

  it('has no effect if its end is malformed', () => {
    const frames: ParsedFrame[] = [];
    expect(() => read(pack([0, null, requests]).subarray(0, -1), frames)).toThrow(MalformedFrame);
    expect(frames).toEqual([]);
  });

  it('gets the usual refusal for a request with too many values, and goes on with the next', () => {
    const frames: ParsedFrame[] = [];
    read(
      pack([
        0,
        null,
        [
          [1, acquire(200_000)],
          [2, { op: 'status' }],
        ],
      ]),
      frames,
    );
    expect(frames.flatMap((frame) => frame.requests)).toMatchObject([
      [1, { body: { code: 'TOO_LARGE', details: { field: 'owner' } } }],
      [2, { op: 'status' }],
    ]);
  });
});

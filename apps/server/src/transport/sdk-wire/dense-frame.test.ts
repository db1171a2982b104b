import { pack } from 'msgpackr';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MAX_VALUE_BYTES, type ParsedFrame } from '@latchkey/contracts';
import { atOnce } from '@latchkey/scheduler';
import { readDenseFrame } from './dense-frame.js';
import { FrameReader, MalformedFrame } from './frame-decoder.js';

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

  it.each([
    ['list', Array.from({ length: 150_000 }, () => 1)],
    ['map', Object.fromEntries(Array.from({ length: 150 }, (_, at) => [at, Array.from({ length: 1_000 }, () => 1)]))],
  ])('does not go through the rest of an oversized %s in one step, and reads the fields after it', (_kind, owner) => {
    const frames: ParsedFrame[] = [];
    const { owner: _, ...fields } = acquire(0);
    const bytes = pack([0, null, [[1, { owner, ...fields }]]]);
    const steps = readDenseFrame(bytes, { maxValueBytes: MAX_VALUE_BYTES }, (frame) => frames.push(frame));
    const reads = vi.spyOn(FrameReader.prototype, 'read');
    onTestFinished(() => reads.mockRestore());
    for (; steps.next().done !== true; reads.mockClear()) expect(reads.mock.calls.length).toBeLessThan(70_000);
    expect(frames[0]?.requests).toMatchObject([[1, { body: { code: 'TOO_LARGE', details: { field: 'owner' } } }]]);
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

import { logIndex, nodeId, seededRandom, term, type LogEntry } from '@latchkey/raft';
import { describe, expect, it, vi } from 'vitest';
import { emptyHead, type LogHead, type Segment } from '../log/log-head.js';
import { SimulatedDisk } from '../test-support/simulated-disk.js';
import type { Disk } from './disk.js';
import { assertHeadIsCurrent, readLog, readSegment } from './read-segments.js';
import { encodeRecord, placeRecord, SECTOR_BYTES, segmentName } from './segment-format.js';

const SIZE = 4 * SECTOR_BYTES;
const CORRUPT = { code: 'corrupt' };

const idOf = (number: number): string => number.toString(16).padStart(8, '0').padEnd(16, '0');
const voteIn = (inTerm: number) => ({ currentTerm: term(inTerm), votedFor: nodeId('n2') });
const entryAt = (index: number, inTerm = 1): LogEntry => ({ type: 'noop', index: logIndex(index), term: term(inTerm) });
const segmentOf = (number: number, indexBefore = 0, sealedSectors?: number): Segment => ({
  id: idOf(number),
  sizeBytes: SIZE,
  indexBefore,
  sealedBytes: sealedSectors === undefined ? null : sealedSectors * SECTOR_BYTES,
});
const headOf = (segments: Segment[], baseIndex = 0, lastIndex = 0): LogHead => ({
  ...emptyHead(),
  base: { index: logIndex(baseIndex), term: term(1) },
  lastIndex,
  segments,
});

/** Each entry has a record of one sector, with a vote in its term. */
function fileOf(number: number, entries: readonly LogEntry[]): Buffer {
  const records = entries.map((entry, at) => {
    const record = encodeRecord({ keptIndex: entry.index - 1, hardState: voteIn(entry.term), entries: [entry] });
    placeRecord(record, { id: idOf(number), offset: at * SECTOR_BYTES });
    return record;
  });
  return Buffer.concat([...records, Buffer.alloc(SIZE)], SIZE);
}

/** @param files by the number of their segment. A null one is listed, and deleted before it is read */
function diskOf(files: Readonly<Record<number, Buffer | null>>): Disk {
  const byName = new Map(Object.entries(files).map(([number, file]) => [segmentName(idOf(Number(number))), file]));
  return Object.assign(new SimulatedDisk(emptyHead(), true, seededRandom(1, 'disk')), {
    list: async () => ['log.mdb', ...byName.keys()],
    read: async (name: string) => byName.get(name) ?? null,
  });
}

describe('a segment', () => {
  function damaged(count: number, ...sectors: number[]): Disk {
    const entries = Array.from({ length: count }, (_, at) => entryAt(at + 1));
    const file = fileOf(1, entries);
    for (const sector of sectors) file.fill(0xa5, sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
    return diskOf({ 1: file });
  }

  it.each([
    [2, [], 2, null],
    [4, [], 4, null],
    [2, [1], 1, 1],
    [1, [0], 0, 1],
    [1, [1, 3], 1, 3],
  ])('that may grow, of %i records with the sectors %j damaged, ends before them', async (count, bad, whole, torn) => {
    const read = await readSegment(damaged(count, ...bad), segmentOf(1));
    const place = { file: segmentName(idOf(1)), offset: whole * SECTOR_BYTES };
    expect([read.records.length, read.torn]).toEqual([whole, torn && { ...place, byteCount: torn * SECTOR_BYTES }]);
  });

  it.each([
    ['before a later record', damaged(2, 0), segmentOf(1)],
    ['long before a later record', damaged(4, 0, 1, 2), segmentOf(1)],
    ['in the last record of a sealed one', damaged(2, 1), segmentOf(1, 0, 2)],
    ['that has removed its file', diskOf({}), segmentOf(1)],
    ['that has cut off its end', diskOf({ 1: fileOf(1, [entryAt(1)]).subarray(0, SIZE - 1) }), segmentOf(1)],
  ])('is not taken for a shorter one after damage %s', async (_where, disk, segment) => {
    await expect(readSegment(disk, segment)).rejects.toMatchObject(CORRUPT);
  });

  it('ends where it was sealed', async () => {
    expect((await readSegment(damaged(3), segmentOf(1, 0, 2))).records).toHaveLength(2);
  });

  it('that cannot be read is not called damaged', async () => {
    const [disk, cause] = [diskOf({}), new Error('too many open files')];
    vi.spyOn(disk, 'read').mockRejectedValue(cause);
    await expect(readSegment(disk, segmentOf(1))).rejects.toMatchObject({ code: 'unavailable', cause });
  });
});

describe('the replay of segments', () => {
  const disk = diskOf({
    1: fileOf(1, [entryAt(3), entryAt(4), entryAt(5)]),
    2: fileOf(2, [entryAt(5, 2), entryAt(5, 3)]),
  });
  const [sealed, open] = [segmentOf(1, 2, 3), segmentOf(2, 5)];

  it.each([0, 1, 2, 3, 4, 5])('gives the entries after the base %i, with every truncation', async (base) => {
    const older = [entryAt(1), entryAt(2), entryAt(3, 9)].slice(base);
    expect(await readLog(disk, headOf([sealed, open], base, 3), older)).toEqual({
      entries: [entryAt(1), entryAt(2), entryAt(3), entryAt(4), entryAt(5, 3)].slice(base),
      hardState: voteIn(3),
      lastIndex: 5,
      doubtful: { record: expect.any(Buffer), offset: SECTOR_BYTES, indexBefore: 5 },
      torn: null,
    });
  });

  it('reports a torn write, and doubts the record before it', async () => {
    const file = fileOf(1, [entryAt(1), entryAt(2)]).fill(0xa5, SECTOR_BYTES, SECTOR_BYTES + 4);
    expect(await readLog(diskOf({ 1: file }), headOf([segmentOf(1)]), [])).toMatchObject({
      entries: [entryAt(1)],
      doubtful: { offset: 0, indexBefore: 0 },
      torn: { offset: SECTOR_BYTES, byteCount: SECTOR_BYTES },
    });
  });

  it('takes the vote from the head, and doubts no record, once all are sealed', async () => {
    const head = { ...headOf([sealed], 2), hardState: voteIn(7) };
    expect(await readLog(disk, head, [])).toMatchObject({ hardState: voteIn(7), lastIndex: 5, doubtful: null });
  });

  it('drops the entries after the start of a segment, even if that has no record', async () => {
    const log = await readLog(diskOf({ 1: fileOf(1, []) }), headOf([segmentOf(1, 1)], 0, 2), [entryAt(1), entryAt(2)]);
    expect(log).toMatchObject({ entries: [entryAt(1)], lastIndex: 1 });
  });

  it.each([
    ['a segment', headOf([sealed], 1)],
    ['a record', headOf([segmentOf(1, 1, 3)], 1)],
  ])('refuses a hole before %s', async (_what, head) => {
    await expect(readLog(disk, head, [])).rejects.toThrow('the entries before 3 are missing');
  });
});

describe('a head', () => {
  const head: LogHead = { ...headOf([segmentOf(1), segmentOf(3)]), lastSegmentNumber: 2 };
  const written = (number: number): Disk => diskOf({ [number]: fileOf(number, [entryAt(1)]) });

  it.each([
    ['a segment that it has dropped', written(2)],
    ['a later segment that it names', written(3)],
    ['a spare segment', diskOf({ 4: fileOf(4, []) })],
    ['a segment that is deleted meanwhile', diskOf({ 4: null })],
  ])('is current beside %s', async (_what, disk) => {
    await expect(assertHeadIsCurrent(disk, () => head)).resolves.toBeUndefined();
  });

  it('is checked without a read of the segments that it names', async () => {
    const disk = written(3);
    vi.spyOn(disk, 'read').mockRejectedValue(new Error('read'));
    await expect(assertHeadIsCurrent(disk, () => head)).resolves.toBeUndefined();
  });

  it.each([head, emptyHead()])('is an old copy if a later segment has a record', async (old) => {
    await expect(assertHeadIsCurrent(written(4), () => old)).rejects.toMatchObject(CORRUPT);
  });

  it('is current if it names the segment by the time that is read', async () => {
    const [disk, heads] = [written(4), [head]];
    vi.spyOn(disk, 'read').mockImplementation(async () => {
      heads.unshift(headOf([segmentOf(4)]));
      return fileOf(4, [entryAt(1)]);
    });
    await expect(assertHeadIsCurrent(disk, () => heads[0] ?? head)).resolves.toBeUndefined();
  });
});

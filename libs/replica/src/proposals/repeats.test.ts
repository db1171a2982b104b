import { LARGE_BYTES } from '@latchkey/bytes';
import { logIndex, term, type LogEntry } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import { commandOf, ENVELOPE_HEADER_BYTES, envelopeOfStoppedNode } from './proposal-envelope.js';
import { Repeats } from './repeats.js';
import { commandEntry, noop } from '../test-support/scripted-replica.js';

const COMMAND = new Uint8Array(LARGE_BYTES);
const STAND_IN = Uint8Array.of(1);

describe('a large command that a log of term 1 holds, and has not applied', () => {
  it.each([
    ['gets a stand-in for the leader of that term', 1, STAND_IN.length],
    ['goes whole to a later leader, which may lack the first copy', 2, COMMAND.length],
  ])('%s', (_, leaderTerm, byteCount) => {
    const repeats = new Repeats((_command, earlier) => (earlier.length > 0 ? STAND_IN : null), {
      appliedIndex: logIndex(0),
    });
    repeats.appended([
      { type: 'command', index: logIndex(1), term: term(1), data: envelopeOfStoppedNode(COMMAND, 1, 0) },
    ]);
    expect(commandOf(repeats.shortened(envelopeOfStoppedNode(COMMAND, leaderTerm, 0))).length).toBe(byteCount);
  });
});

describe('the commands that a stand-in may refer to', () => {
  const envelopeOf = (byteCount: number, mark = 0): Uint8Array =>
    envelopeOfStoppedNode(new Uint8Array(byteCount - ENVELOPE_HEADER_BYTES).fill(mark), 1, 0);
  const entry = (index: number, mark = index, byteCount = 1_024): LogEntry =>
    commandEntry(index, envelopeOf(byteCount, mark));

  function setUp(...entries: LogEntry[]) {
    const applier = { appliedIndex: logIndex(0) };
    let offered: readonly Uint8Array[] | null = null;
    const repeats = new Repeats((_command, earlier) => ((offered = earlier), null), applier);
    repeats.appended(entries);
    const earlier = (byteCount = LARGE_BYTES): readonly Uint8Array[] | null => {
      offered = null;
      repeats.shortened(envelopeOf(byteCount));
      return offered;
    };
    return { repeats, applier, earlier, marks: () => earlier()?.map(([mark]) => mark) };
  }

  it('are the larger ones that are not applied yet, each the same array in every call', () => {
    const { applier, earlier, marks } = setUp(entry(1), noop(2), entry(3, 3, 1_023), entry(4), entry(5));
    expect(marks()).toEqual([1, 4, 5]);
    expect(earlier()?.[0]).toBe(earlier()?.[0]);
    expect(earlier(LARGE_BYTES - 1)).toBeNull();
    applier.appliedIndex = logIndex(4);
    expect(marks()).toEqual([5]);
  });

  it('exclude those that the log has lost, which will never be applied', () => {
    const { repeats, marks } = setUp(entry(1), entry(2), entry(3), entry(4));
    repeats.appended([]);
    expect(marks()).toEqual([1, 2, 3, 4]);
    repeats.appended([entry(3, 30)]);
    expect(marks()).toEqual([1, 2, 30]);
    repeats.appended([entry(1, 10)]);
    expect(marks()).toEqual([10]);
    repeats.restart([entry(7)]);
    expect(marks()).toEqual([7]);
  });
});

import { LARGE_BYTES } from '@latchkey/bytes';
import { logIndex, term } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import { commandOf, envelopeOfStoppedNode } from './proposal-envelope.js';
import { Repeats } from './repeats.js';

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

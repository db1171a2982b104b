import * as fc from 'fast-check';
import { InvariantViolation } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import { ByteSlab } from './byte-slab.js';
import {
  assertEnvelope,
  commandOf,
  ENVELOPE_HEADER_BYTES,
  ENVELOPE_NUMBER_LIMIT,
  envelopeOfStoppedNode,
  incarnationOf,
  isEnvelope,
  leaderTermOf,
  proposedAtMsOf,
  resealProposal,
  sealProposal,
  sequenceOf,
  stampLeaderTerm,
  stampProposedAt,
  withCommand,
} from './proposal-envelope.js';

const SLAB = new ByteSlab();
const number48 = fc.integer({ min: 0, max: ENVELOPE_NUMBER_LIMIT - 1 });

describe('proposal envelope', () => {
  it('gives back every number and the command, whatever the leader stamps', async () => {
    const numbers = fc.record({ incarnation: number48, sequence: number48, term: number48, ms: number48 });
    await fc.assert(
      fc.property(numbers, fc.uint8Array(), ({ incarnation, sequence, term, ms }, command) => {
        const envelope = sealProposal({ incarnation, sequence }, command, SLAB);
        stampLeaderTerm(envelope, term);
        stampProposedAt(envelope, ms);
        expect([incarnationOf(envelope), sequenceOf(envelope)]).toEqual([incarnation, sequence]);
        expect([leaderTermOf(envelope), proposedAtMsOf(envelope)]).toEqual([term, ms]);
        expect(commandOf(envelope)).toEqual(command);
      }),
    );
  });

  it('survives being a view into a larger message', () => {
    const envelope = sealProposal({ incarnation: 2 ** 47 + 3, sequence: 2 ** 32 }, Uint8Array.of(9), SLAB);
    const frame = new Uint8Array(100).fill(0xff);
    frame.set(envelope, 13);
    const view = frame.subarray(13, 13 + envelope.byteLength);
    expect(isEnvelope(view)).toBe(true);
    expect([incarnationOf(view), sequenceOf(view)]).toEqual([2 ** 47 + 3, 2 ** 32]);
    expect([...commandOf(view)]).toEqual([9]);
  });

  it('is resealed in a copy: the first one may still be on its way', () => {
    const first = sealProposal({ incarnation: 5, sequence: 6 }, Uint8Array.of(1, 2), SLAB);
    const second = resealProposal(first, 7);
    expect([sequenceOf(first), sequenceOf(second)]).toEqual([6, 7]);
    expect([incarnationOf(second), ...commandOf(second)]).toEqual([5, 1, 2]);
  });

  it('refuses a number that does not fit, rather than to cut it', () => {
    expect(() => sealProposal({ incarnation: ENVELOPE_NUMBER_LIMIT, sequence: 1 }, new Uint8Array(0), SLAB)).toThrow(
      InvariantViolation,
    );
  });

  it('is not mistaken for other bytes', () => {
    expect(isEnvelope(new Uint8Array(ENVELOPE_HEADER_BYTES))).toBe(false);
    const short = sealProposal({ incarnation: 1, sequence: 1 }, new Uint8Array(0), SLAB).subarray(
      0,
      ENVELOPE_HEADER_BYTES - 1,
    );
    expect(isEnvelope(short)).toBe(false);
    expect(() => assertEnvelope(short)).toThrow(InvariantViolation);
  });
});

describe('the bytes of an envelope', () => {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
  const sealed = (...command: number[]): Uint8Array => {
    const origin = { incarnation: 0xa1a2a3a4a5a6, sequence: 0xb1b2b3b4b5b6 };
    const envelope = sealProposal(origin, Uint8Array.from(command), SLAB);
    stampProposedAt(envelope, 0xd1d2d3d4d5d6);
    stampLeaderTerm(envelope, 0xc1c2c3c4c5c6);
    return envelope;
  };
  const HEADER = '01a1a2a3a4a5a6b1b2b3b4b5b6c1c2c3c4c5c6d1d2d3d4d5d6';

  it('are those that stored logs and other releases have', () => {
    expect([hex(sealed()), hex(sealed(0xe1, 0xe2))]).toEqual([HEADER, `${HEADER}e1e2`]);
    expect(() => assertEnvelope(sealed())).not.toThrow();
  });

  it('keep their header when the command is replaced, and the first envelope stays as it was', () => {
    const first = sealed(1, 2, 3);
    const changed = [[], [9], [9, 8, 7, 6]].map((command) => hex(withCommand(first, Uint8Array.from(command))));
    expect([...changed, hex(first)]).toEqual([HEADER, `${HEADER}09`, `${HEADER}09080706`, `${HEADER}010203`]);
  });

  it('differ only in the sequence after resealing', () => {
    expect(hex(resealProposal(sealed(9), 7))).toBe(`${HEADER.replace('b1b2b3b4b5b6', '000000000007')}09`);
  });

  it('have no origin if no node ran, so that none takes the entry for its own', () => {
    const envelope = envelopeOfStoppedNode(Uint8Array.of(9), 0xc1c2c3c4c5c6, 0xd1d2d3d4d5d6);
    expect(hex(envelope)).toBe(`01${'00'.repeat(12)}c1c2c3c4c5c6d1d2d3d4d5d609`);
  });

  it.each([-1, 0.5, NaN, Infinity, 2 ** 48])('stay unchanged when the term %d is refused', (term) => {
    const envelope = sealed();
    expect(() => stampLeaderTerm(envelope, term)).toThrow(InvariantViolation);
    expect(hex(envelope)).toBe(HEADER);
  });

  it.each([
    [12.9, 12],
    [-5, 0],
  ])('hold the wall time %d as %i, so that an odd clock stops no leader', (wallTimeMs, stored) => {
    const envelope = sealed();
    stampProposedAt(envelope, wallTimeMs);
    expect(proposedAtMsOf(envelope)).toBe(stored);
  });
});

import { nodeId, term, type Term } from '@latchkey/raft';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MAX_EXITED_INCARNATIONS_PER_TERM, MAX_TRACKED_INCARNATIONS, SEEN_WINDOW_SEQUENCES } from '../limits.js';
import { SeenSequences } from './seen-sequences.js';

const TERM = term(3);
const RUN = 77;
const N2 = nodeId('n2');
const N3 = nodeId('n3');

function seenByLeaderOf(leaderTerm: Term): SeenSequences {
  const seen = new SeenSequences();
  seen.begin(leaderTerm);
  return seen;
}

const sent = (sequence: number, incarnation = RUN, from = N2) => ({ from, incarnation, sequence });

describe('sequences a leadership has seen', () => {
  it('lets each sequence through once, in whatever order they come', () => {
    const seen = seenByLeaderOf(TERM);
    const arrivals = [5, 3, 5, 4, 3, 40, 4, 41, 40, 5];
    expect(arrivals.filter((sequence) => seen.add(TERM, sent(sequence)) === 'new')).toEqual([5, 3, 4, 40, 41]);
  });

  it('takes what is older than its window for a repeat, because it may be one', () => {
    const seen = seenByLeaderOf(TERM);
    seen.add(TERM, sent(SEEN_WINDOW_SEQUENCES + 10));
    expect(seen.add(TERM, sent(10))).toBe('seen');
    expect(seen.add(TERM, sent(11))).toBe('new');
  });

  it('still tells repeats apart after the window has moved by more than itself', () => {
    const seen = seenByLeaderOf(TERM);
    seen.add(TERM, sent(1));
    const far = 5 * SEEN_WINDOW_SEQUENCES + 1;
    expect(seen.add(TERM, sent(far))).toBe('new');
    expect(seen.add(TERM, sent(far - 1))).toBe('new');
    expect(seen.add(TERM, sent(far - 1))).toBe('seen');
    expect(seen.add(TERM, sent(far))).toBe('seen');
  });

  it('agrees with a set of all sequences, wherever the window moves', async () => {
    // Multiples of half a window apart, so that sequences often share a bit or a word.
    const near = fc
      .tuple(fc.nat(6), fc.constantFrom(0, 1, 2, 33, 3_000))
      .map(([halves, offset]) => (halves * SEEN_WINDOW_SEQUENCES) / 2 + offset);
    const law = fc.property(fc.array(near, { minLength: 10, maxLength: 30 }), (arrivals) => {
      const seen = seenByLeaderOf(TERM);
      for (const [at, sequence] of arrivals.entries()) {
        const before = arrivals.slice(0, at);
        const isNew = !before.includes(sequence) && sequence > Math.max(...before) - SEEN_WINDOW_SEQUENCES;
        expect(seen.add(TERM, sent(sequence))).toBe(isNew ? 'new' : 'seen');
      }
    });
    await fc.assert(law, { numRuns: 60 });
  });

  it('still knows sequence 0 after the next one', () => {
    const seen = seenByLeaderOf(TERM);
    expect([0, 1, 0].map((sequence) => seen.add(TERM, sent(sequence)))).toEqual(['new', 'new', 'seen']);
  });

  it('works where sequences exceed 32 bits', () => {
    const seen = seenByLeaderOf(TERM);
    const base = 2 ** 47;
    expect([seen.add(TERM, sent(base)), seen.add(TERM, sent(base + 1)), seen.add(TERM, sent(base))]).toEqual([
      'new',
      'new',
      'seen',
    ]);
  });

  it('keeps the runs of origins apart', () => {
    const seen = seenByLeaderOf(TERM);
    expect(seen.add(TERM, sent(1))).toBe('new');
    expect(seen.add(TERM, sent(1, RUN + 1))).toBe('new');
  });

  it('takes no run that it still tracks for one that has exited', () => {
    const seen = seenByLeaderOf(TERM);
    const runs = Array.from({ length: MAX_TRACKED_INCARNATIONS }, (_, run) => run);
    const fates = [N2, N3].flatMap((from) => runs.map((run) => seen.add(TERM, sent(1, run, from))));
    expect(new Set(fates)).toEqual(new Set(['new']));
  });

  it('begins anew with each leadership, and can say nothing of what was meant for another', () => {
    const seen = seenByLeaderOf(TERM);
    expect(seen.add(TERM + 1, sent(1))).toBe('seen');
    seen.begin(term(TERM + 1));
    expect(seen.add(TERM, sent(2))).toBe('seen');
    expect(seen.add(TERM + 1, sent(1))).toBe('new');
  });

  it('serves a node that is started again and again, and still tells repeats of its earlier runs', () => {
    const seen = seenByLeaderOf(TERM);
    seen.add(TERM, sent(1, RUN, N3));
    for (let run = 1; run <= 1_000; run += 1) expect(seen.add(TERM, sent(1, RUN + run))).toBe('new');
    const repeats = Array.from({ length: 1_000 }, (_, run) => seen.add(TERM, sent(1, RUN + run + 1)));
    expect(new Set(repeats)).toEqual(new Set(['seen']));
    expect(seen.add(TERM, sent(2, RUN, N3))).toBe('new');
  });

  it('has no room for more runs than its limit instead of forgetting one', () => {
    const seen = seenByLeaderOf(TERM);
    const runs = MAX_EXITED_INCARNATIONS_PER_TERM + MAX_TRACKED_INCARNATIONS;
    for (let run = 0; run < runs; run += 1) seen.add(TERM, sent(1, run));
    expect(seen.add(TERM, sent(1, runs))).toBe('noRoom');
    expect(seen.add(TERM, sent(1, 0))).toBe('seen');
    expect(seen.add(TERM, sent(2, runs - 1))).toBe('new');
  });
});

it('starts each leadership without the incarnations of the last one', () => {
  const seen = seenByLeaderOf(TERM);
  const incarnations = Array.from({ length: MAX_TRACKED_INCARNATIONS + 1 }, (_, at) => RUN + at);
  for (const incarnation of incarnations) seen.add(TERM, sent(1, incarnation));
  const next = term(TERM + 1);
  seen.begin(next);
  const [exited, tracked] = [sent(1, RUN), sent(1, RUN + MAX_TRACKED_INCARNATIONS)];
  expect([seen.add(next, tracked), seen.add(next, exited)]).toEqual(['new', 'new']);
});

import { describe, expect, it } from 'vitest';
import { key, revision, type LeaseId } from '../ids.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import {
  FORGOTTEN_OUTCOME_BYTES,
  MAX_ALL_SESSIONS_OUTCOME_BYTES,
  MAX_KEY_BYTES,
  MAX_READ_RECORDS,
  MAX_VALUE_BYTES,
} from '../limits.js';
import { MAX_PART_BYTES } from '../rows/row-parts.js';
import { Sessions } from './sessions.js';
import { lease } from '../test-support/commands.js';
import type { Outcome } from '../outcomes.js';

const ID = lease(1);
const SMALL: Outcome = { type: 'put', revision: revision(5), previous: null };

const recordOf = (valueBytes: number): KeyRecord => ({
  key: key('a'),
  value: new Uint8Array(valueBytes),
  createRevision: revision(2),
  modRevision: revision(2),
  version: 1,
  leaseId: null,
  updatedAtMs: 0,
});

const big = (parts: number): Outcome => ({
  type: 'put',
  revision: revision(5),
  previous: recordOf((parts - 1) * MAX_PART_BYTES + 1),
});

/** This many large records exceed the limit on all sessions together. */
const RECORDS_TOO_MANY = MAX_ALL_SESSIONS_OUTCOME_BYTES / MAX_VALUE_BYTES;
const LARGE_RECORD = recordOf(MAX_VALUE_BYTES);

const deletedWith = (recordCount: number): Outcome => ({
  type: 'deleted',
  revision: revision(5),
  deletedCount: recordCount,
  previous: Array.from<KeyRecord>({ length: recordCount }).fill(LARGE_RECORD),
});

function sessionWith(...outcomes: readonly Outcome[]): Sessions {
  const sessions = new Sessions();
  for (const [index, outcome] of outcomes.entries()) sessions.remember(ID, index + 1, outcome);
  return sessions;
}

describe('changes of sessions', () => {
  it('are reported once, and outcomes can be recalled before and after', () => {
    const sessions = sessionWith(SMALL, SMALL);
    expect(sessions.takeChanges()).toMatchObject({
      sessions: [],
      gone: [],
      outcomes: [{ sequence: 1 }, { sequence: 2 }],
    });
    sessions.remember(ID, 3, SMALL);
    expect([1, 2, 3, 4].map((sequence) => sessions.recall(ID, sequence))).toEqual([SMALL, SMALL, SMALL, null]);
    expect(sessions.takeChanges()).toEqual({
      sessions: [],
      gone: [],
      outcomes: [{ leaseId: ID, sequence: 3, outcome: SMALL }],
    });
    expect(sessions.takeChanges()).toEqual({ sessions: [], gone: [], outcomes: [] });
  });

  it('omit outcomes that were acknowledged before they were reported', () => {
    const sessions = sessionWith(SMALL, SMALL);
    sessions.acknowledge(ID, 1);
    expect(sessions.takeChanges()).toMatchObject({
      sessions: [{ acknowledgedThrough: 1 }],
      gone: [],
      outcomes: [{ sequence: 2 }],
    });
    sessions.acknowledge(ID, 1_000_000);
    expect(sessions.takeChanges()).toMatchObject({
      sessions: [{ acknowledgedThrough: 1_000_000 }],
      gone: [{ sequence: 2, fromPart: 0, toPart: 1 }],
      outcomes: [],
    });
  });

  it('name every row of a session that ends, also of those that were acknowledged since', () => {
    const sessions = sessionWith(SMALL, big(3), SMALL);
    sessions.acknowledge(ID, 1);
    sessions.takeChanges();
    sessions.acknowledge(ID, 2);
    sessions.remember(ID, 4, SMALL);
    sessions.end(ID);
    expect(sessions.takeChanges()).toEqual({
      sessions: [{ leaseId: ID, acknowledgedThrough: null }],
      gone: [
        { leaseId: ID, sequence: 2, fromPart: 0, toPart: 3 },
        { leaseId: ID, sequence: 3, fromPart: 0, toPart: 1 },
      ],
      outcomes: [],
    });
  });

  it('replace an evicted response with ANSWER_FORGOTTEN, and never write and delete the same row', () => {
    const sessions = sessionWith(SMALL, deletedWith(RECORDS_TOO_MANY));
    sessions.takeChanges();
    expect(sessions.forgetLargest()).toEqual([ID]);
    const { gone, outcomes } = sessions.takeChanges();
    expect(gone).toMatchObject([{ sequence: 2, fromPart: 1 }]);
    expect(outcomes).toMatchObject([{ sequence: 2, outcome: { code: 'ANSWER_FORGOTTEN' } }]);
    expect(sessions.recall(ID, 1)).toBe(SMALL);
  });

  it('name every row of an answer that is forgotten and then acknowledged', () => {
    const sessions = sessionWith(SMALL, deletedWith(RECORDS_TOO_MANY));
    sessions.takeChanges();
    sessions.forgetLargest();
    sessions.acknowledge(ID, 2);
    expect(sessions.takeChanges()).toMatchObject({
      gone: [{ sequence: 2, fromPart: 0 }, { sequence: 1 }],
      outcomes: [],
    });
  });

  it('never delete and write one row when a session comes back under the id of one that ended', () => {
    const sessions = sessionWith(big(3), SMALL);
    sessions.takeChanges();
    sessions.end(ID);
    sessions.remember(ID, 1, big(2));
    expect(sessions.takeChanges()).toMatchObject({
      gone: [
        { sequence: 1, fromPart: 2, toPart: 3 },
        { sequence: 2, fromPart: 0, toPart: 1 },
      ],
      outcomes: [{ sequence: 1 }],
    });
  });
});

describe('sessions whose outcomes together exceed the byte limit', () => {
  const THIRD = Math.ceil(RECORDS_TOO_MANY / 3);
  const sessionsLosingOutcomes = (...held: readonly (readonly [number, number])[]): readonly LeaseId[] => {
    const sessions = new Sessions();
    for (const [number, recordCount] of held) sessions.remember(lease(number), 1, deletedWith(recordCount));
    return sessions.forgetLargest();
  };

  it('forget nothing up to the limit', () => {
    expect(sessionsLosingOutcomes([1, THIRD], [2, THIRD])).toEqual([]);
  });

  it('evict from the largest sessions first, regardless of insertion order', () => {
    expect(sessionsLosingOutcomes([1, 1], [2, THIRD], [3, 2 * THIRD])).toEqual([lease(3)]);
    expect(sessionsLosingOutcomes([3, THIRD], [1, THIRD], [2, THIRD])).toEqual([lease(1)]);
    expect(sessionsLosingOutcomes([1, THIRD], [2, THIRD], [3, THIRD])).toEqual([lease(1)]);
  });

  it('count long keys too, because a checkpoint stores them in full', () => {
    const record = { ...recordOf(0), key: key('k'.repeat(MAX_KEY_BYTES)) };
    const sessions = new Sessions();
    for (let bytes = 0, number = 1; bytes <= MAX_ALL_SESSIONS_OUTCOME_BYTES; number += 1) {
      const previous = Array.from({ length: MAX_READ_RECORDS }, () => record);
      sessions.remember(lease(number), 1, { type: 'deleted', revision: revision(5), deletedCount: 1, previous });
      bytes += MAX_READ_RECORDS * MAX_KEY_BYTES;
    }
    expect(sessions.forgetLargest()).not.toEqual([]);
  });

  it('evict a bounded amount per entry, because applying it blocks every node', () => {
    const held = Array.from({ length: RECORDS_TOO_MANY }, (_, index) => [index + 1, 1] as const);
    const forgotten = sessionsLosingOutcomes(...held).length * MAX_VALUE_BYTES;
    expect(forgotten).toBeGreaterThanOrEqual(FORGOTTEN_OUTCOME_BYTES);
    expect(forgotten).toBeLessThan(FORGOTTEN_OUTCOME_BYTES + 2 * MAX_VALUE_BYTES);
  });
});

it('an acknowledgement that skips many sequence numbers keeps the outcomes after it', () => {
  const sessions = new Sessions();
  for (const sequence of [100, 101]) sessions.remember(ID, sequence, SMALL);
  sessions.acknowledge(ID, 100);
  expect(sessions.takeChanges().outcomes).toMatchObject([{ sequence: 101 }]);
});

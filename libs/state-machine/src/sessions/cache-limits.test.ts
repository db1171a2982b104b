import { describe, expect, it } from 'vitest';
import { revision } from '../ids.js';
import {
  FORGOTTEN_OUTCOME_BYTES,
  MAX_ALL_SESSIONS_OUTCOME_BYTES,
  MAX_IDEMPOTENCY_OUTCOME_BYTES,
  MAX_SESSION_OUTCOME_BYTES,
} from '../limits.js';
import type { OperationOutcome, Outcome } from '../outcomes.js';
import { MAX_PART_BYTES } from '../rows/row-parts.js';
import { lease } from '../test-support/commands.js';
import { outcomeOfSize } from '../test-support/sized-outcome.js';
import { IdempotencyKeys } from './idempotency-keys.js';
import { keepOutcome, outcomeOf } from './kept-outcome.js';
import { outcomeBytes, RECORD_BYTES } from './outcome-bytes.js';
import { Sessions } from './sessions.js';

const MIB = 1024 * 1024;
const EMPTY = { type: 'put', revision: revision(5), previous: null } as const;

/** Session n has one outcome of the nth size, its key included. */
function sessionsOf(...sizes: number[]): Sessions {
  const sessions = new Sessions();
  for (const [index, size] of sizes.entries()) sessions.remember(lease(index + 1), 1, outcomeOfSize(size - 1));
  return sessions;
}

describe('the limit on the outcomes', () => {
  const ALL = MAX_ALL_SESSIONS_OUTCOME_BYTES;
  const HALF_OF_TARGET = (ALL - FORGOTTEN_OUTCOME_BYTES) / 2;

  it.each([
    [MAX_SESSION_OUTCOME_BYTES - 1, false],
    [MAX_SESSION_OUTCOME_BYTES, true],
  ])('of one session is reached at %i bytes: %j', (size, isFull) => {
    const sessions = sessionsOf(size + 1);
    expect([sessions.isFull(lease(1)), sessions.isFull(lease(2))]).toEqual([isFull, false]);
  });

  it.each([
    [[ALL], []],
    [[ALL + 1], [1]],
    [[HALF_OF_TARGET, ALL, HALF_OF_TARGET], [2]],
    [
      [HALF_OF_TARGET, ALL, HALF_OF_TARGET + 1],
      [2, 3],
    ],
  ])('of all sessions, with %j bytes, takes those of %j', (sizes, losers) => {
    expect(sessionsOf(...sizes).forgetLargest()).toEqual(losers.map((number) => lease(number)));
  });

  it.each(['is acknowledged', 'has lost its session'])('does not count one that %s', (event) => {
    const sessions = sessionsOf(MIB, ALL);
    if (event === 'is acknowledged') sessions.acknowledge(lease(1), 1);
    else sessions.end(lease(1));
    expect(sessions.forgetLargest()).toEqual([]);
  });

  it.each([
    [0, 2],
    [1, 1],
  ])('of idempotency keys, exceeded by %i bytes, keeps %i of two', (excess, kept) => {
    const keys = new IdempotencyKeys();
    keys.remember('a', { commandHash: '', outcome: outcomeOfSize(MIB + excess) });
    keys.remember('b', { commandHash: '', outcome: outcomeOfSize(MAX_IDEMPOTENCY_OUTCOME_BYTES - MIB) });
    expect(keys.size).toBe(kept);
  });

  it.each<Outcome>([
    { type: 'evicted', revision: revision(5), holder: null },
    { type: 'leaseUpdated', revision: revision(5), changed: true },
  ])('counts nothing for $type without a record', (outcome) => {
    expect(outcomeBytes(outcome)).toBe(0);
  });
});

it('an evicted idempotency key has all its rows deleted, if it has any', () => {
  const keys = new IdempotencyKeys();
  keys.nextNumber = 7;
  const remember = (name: string, size: number): void =>
    keys.remember(name, { commandHash: 'h', outcome: outcomeOfSize(size) });
  remember('saved', MAX_PART_BYTES + MAX_PART_BYTES / 2);
  expect(keys.takeChanges()).toMatchObject({ gone: [], remembered: [{ number: 7, idempotencyKey: 'saved' }] });
  remember('unsaved', RECORD_BYTES);
  remember('large', MAX_IDEMPOTENCY_OUTCOME_BYTES);
  const { gone, remembered } = keys.takeChanges();
  expect([gone, remembered.map(({ number }) => number), keys.nextNumber]).toEqual([[{ number: 7, parts: 2 }], [9], 10]);
  expect(keys.takeChanges()).toEqual({ gone: [], remembered: [] });
});

describe('the outcome of a transaction', () => {
  const of = (responses: readonly OperationOutcome[]) =>
    ({ type: 'transaction', revision: revision(5), succeeded: true, responses }) as const;
  const empties = (length: number): OperationOutcome[] => Array.from({ length }, () => EMPTY);

  it.each<readonly [string, boolean, Outcome]>([
    ['31 responses', false, of(empties(31))],
    ['32 responses', true, of(empties(32))],
    ['32 responses in two levels', true, of([of(empties(31))])],
    ['records as large as its responses', true, of([...empties(31), outcomeOfSize(32 * RECORD_BYTES)])],
    ['larger records', false, of([...empties(31), outcomeOfSize(32 * RECORD_BYTES + 1)])],
  ])('with %s is cached in encoded form: %j', (_what, isEncoded, outcome) => {
    const kept = keepOutcome(outcome);
    expect([kept instanceof Uint8Array, outcomeBytes(outcomeOf(kept))]).toEqual([isEncoded, outcomeBytes(outcome)]);
  });
});

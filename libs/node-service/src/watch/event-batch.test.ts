import { atOnce } from '@latchkey/scheduler';
import {
  contains,
  key,
  prefixRange,
  singleKey,
  type KeyRange,
  type PastKeyEvent,
  type PastRevisionEvents,
} from '@latchkey/state-machine';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { delPrefix, put, txn } from '../../../state-machine/src/test-support/commands.js';
import { TestMachine } from '../../../state-machine/src/test-support/test-machine.js';
import { EventBatch } from './event-batch.js';
import type { MatchedRevision } from './shared-message.js';

const KEYS = ['a', 'b', 'b/1', 'b/2', 'c', 'd'];
const RANGES: KeyRange[] = [
  ...[...KEYS, 'bb'].flatMap((each) => [singleKey(key(each)), prefixRange(each), { start: each, end: null }]),
  ...KEYS.map((end) => ({ start: '', end })),
];

const keyOfEvent = (event: PastKeyEvent): string => ('record' in event ? event.record : event).key;
const summaryOf = (revisions: readonly MatchedRevision[]): string =>
  revisions
    .map(({ revision, events }) => `${revision}: ${events.map((each) => each.type + keyOfEvent(each)).join()}`)
    .join('\n');

function expectExact(revisions: readonly PastRevisionEvents[], indexed: readonly string[]): void {
  const batch = atOnce(EventBatch.of(revisions));
  atOnce(batch.indexKeys((each) => indexed.includes(each)));
  const keys = revisions.flatMap(({ events }) => events.map(keyOfEvent)).sort();
  const [first, last] = [keys[0], keys.at(-1)];
  const expected = RANGES.map((range) => [
    summaryOf(
      revisions
        .map(({ revision, events }) => ({
          revision,
          events: events.filter((each) => contains(range, keyOfEvent(each))),
        }))
        .filter(({ events }) => events.length > 0),
    ),
    first !== undefined &&
      last !== undefined &&
      (contains(range, first) || (first < range.start && range.start <= last)),
  ]);
  expect(RANGES.map((range) => [summaryOf(atOnce(batch.matching(range))), batch.overlaps(range)])).toEqual(expected);
}

it('gives each range exactly its events, in order and by revision', async () => {
  const write = fc.oneof(
    fc.shuffledSubarray(KEYS).map((keys) =>
      txn(
        [],
        keys.map((each) => put(each, '')),
      ),
    ),
    fc.constantFrom(...KEYS).map((each) => delPrefix(each)),
  );
  await fc.assert(
    fc.property(fc.array(write, { maxLength: 5 }), fc.subarray(KEYS), (writes, indexed) =>
      expectExact(new TestMachine().run(...writes).revisions, indexed),
    ),
    { numRuns: 60 },
  );
});

it('keeps a revision of many hundred events whole', () => {
  const many = Array.from({ length: 600 }, (_, at) => put(`b/${at}`, ''));
  const writes = [put('d', ''), ...many, put('a', ''), delPrefix('b'), put('b/1', ''), put('c', '')];
  expectExact(new TestMachine().run(...writes).revisions, ['b/1', 'c']);
});

it('pauses after every 256 events that it looks at, and looks at none for a key that it has indexed', () => {
  const writes = ['a', 'b', 'c'].flatMap((folder) =>
    Array.from({ length: 200 }, (_, at) => put(`${folder}/${at}`, '')),
  );
  const batch = atOnce(EventBatch.of(new TestMachine().run(...writes).revisions));
  expect([...batch.indexKeys((each) => each === 'a/1')]).toHaveLength(2);
  const ranges = [prefixRange(''), prefixRange('a'), singleKey(key('a/2')), singleKey(key('a/1'))];
  expect(ranges.map((range) => [...batch.matching(range)].length)).toEqual([2, 1, 1, 0]);
});

import { nodeId } from '@latchkey/raft';
import { leaseId } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { HeldQuestions } from './held-questions.js';

const LEASE = leaseId('000000000000000a');

function started() {
  const clock = new VirtualClock();
  const [busy, extended, turns] = [[] as number[], [] as number[], [] as string[]];
  const held = new HeldQuestions(clock, {
    onBusy: ({ id }) => busy.push(id),
    onExtended: ({ id }) => extended.push(id),
    onTurn: (lease) => turns.push(lease),
  });
  const add = (id: number, readerId = 1) =>
    held.add(LEASE, { id, readerId, candidate: new Map(), asker: nodeId('n1') });
  const shown = () => held.show(LEASE).map(({ id }) => id);
  return { clock, held, extended, busy, turns, add, shown, answer: (id: number) => held.answered(LEASE, id)?.id };
}

it('shows each reader one question, and the next after its answer', () => {
  const { busy, turns, add, shown, answer } = started();
  add(1);
  add(2);
  add(3, 2);
  expect([shown(), shown(), busy]).toEqual([[1, 3], [1, 3], [2]]);
  expect([answer(3), turns]).toEqual([3, []]);
  expect([answer(1), answer(1), turns, shown()]).toEqual([1, undefined, [LEASE], [2]]);
});

it('gives a question that has waited its full time, and passes over one whose write will soon give up', async () => {
  const { clock, add, shown, answer } = started();
  for (const id of [1, 2]) add(id);
  shown();
  await clock.advance(750);
  for (const id of [3, 4]) add(id);
  await clock.advance(500);
  answer(1);
  expect(shown()).toEqual([3]);
  await clock.advance(1_499);
  expect(shown()).toEqual([3]);
  await clock.advance(1);
  expect(shown()).toEqual([]);
});

it('extends the questions of all readers while the session makes progress, up to six seconds', async () => {
  const { clock, held, extended, busy, add, shown } = started();
  for (const id of [1, 2]) add(id, id);
  shown();
  for (const ms of [1_400, 1_400, 1_400, 300]) {
    await clock.advance(ms);
    held.progressed(LEASE);
    expect([extended.splice(0), busy]).toEqual([[1, 2], []]);
  }
  await clock.advance(1);
  held.progressed(LEASE);
  expect([extended, busy, shown()]).toEqual([[], [1, 2], [1, 2]]);
  await clock.advance(1_499);
  expect(shown()).toEqual([]);
});

it('does not take a frozen reader for a busy one', async () => {
  const { clock, busy, add } = started();
  for (const id of [1, 2]) add(id);
  await clock.advance(1_500);
  expect(busy).toEqual([]);
});

it('does not take a reader that has missed a question for a busy one, until it answers', async () => {
  const { clock, busy, add, shown, answer } = started();
  add(1);
  shown();
  await clock.advance(1_500);
  for (const id of [2, 3]) add(id);
  expect([shown(), busy]).toEqual([[2], []]);
  answer(2);
  expect(busy).toEqual([3]);
});

it('takes only the reader that has just worked on a queue for busy, and not for long', async () => {
  const { clock, busy, add, shown, answer } = started();
  for (const id of [1, 2]) add(id);
  for (const id of [1, 2]) expect([shown(), answer(id)]).toEqual([[id], id]);
  await clock.advance(1_499);
  add(3);
  add(4, 2);
  await clock.advance(1);
  add(5);
  expect(busy).toEqual([2, 3]);
});

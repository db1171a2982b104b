import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { chances } from '../../../../test/support/chances.js';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import { track } from '../test-support/client-world.js';
import { openPromise, type OpenPromise } from '../test-support/manual-requests.js';
import { streamFrom } from './watch-stream.js';

const DONE = { state: 'resolved', value: { done: true, value: undefined } };
const PENDING = { state: 'pending', value: null };

/** A stream of numbers. It skips 0, and fails at a negative one. */
function numbers() {
  const pulls: OpenPromise<readonly number[] | null>[] = [];
  const source = {
    pull: () => pulls[pulls.push(openPromise()) - 1]?.promise ?? expect.fail('no pull'),
    itemOf: (part: number): number | null => {
      if (part < 0) throw new Error('failed');
      return part === 0 ? null : part;
    },
    stop: vi.fn<() => void>(),
    opened: (): Promise<void> => Promise.reject(new Error('refused')),
  };
  return { pulls, source, stream: streamFrom(source) };
}

it.each(['an end', 'a failed pull', 'a bad part'])('gives each call the next item, in order, until %s', async (end) => {
  for (let seed = 1; seed <= 15; seed += 1) {
    const [{ pulls, source, stream }, chance] = [numbers(), chances(seed)];
    const calls: object[] = [];
    const due: object[] = [];
    let isOver = false;
    for (let step = 0; step < 40; step += 1) {
      const pull = chance(2) === 0 ? pulls.shift() : undefined;
      if (pull === undefined) calls.push(track(stream.next()));
      else {
        isOver = chance(8) === 0;
        const count = isOver && end !== 'a bad part' ? 0 : chance(4);
        const parts = Array.from({ length: count }, (_, index) => chance(2) * (step * 10 + index + 1));
        for (const value of parts.filter(Boolean)) due.push({ state: 'resolved', value: { done: false, value } });
        if (isOver && end !== 'an end') due.push({ state: 'rejected', value: new Error('failed') });
        if (!isOver) pull.resolve(parts);
        else if (end === 'a failed pull') pull.reject(new Error('failed'));
        else pull.resolve(end === 'an end' ? null : [...parts, -1, 1]);
      }
      if (pull === undefined && chance(2) === 0) continue;
      await microtasksDone();
      expect(calls, `seed ${seed}`).toEqual(calls.map((_, index) => due[index] ?? (isOver ? DONE : PENDING)));
      expect(pulls).toHaveLength(Number(!isOver && calls.length > due.length));
      expect(source.stop).toHaveBeenCalledTimes(Number(isOver && end !== 'an end' && calls.length >= due.length));
    }
  }
});

it.each(['return', 'dispose'])('stops its source at a %s, and drops the items at hand', async (how) => {
  const { pulls, source, stream } = numbers();
  const first = stream[Symbol.asyncIterator]().next();
  pulls.shift()?.resolve([1, 2]);
  expect((await first).value).toBe(1);
  if (how === 'return') expect(await stream.return()).toEqual(DONE.value);
  else await stream[Symbol.asyncDispose]();
  expect([await stream.next(), source.stop.mock.calls, pulls]).toEqual([DONE.value, [[]], []]);
});

it('tells a caller that waits for the opening of a refusal', async () => {
  await expect(numbers().stream.opened).rejects.toThrow('refused');
});

it('does not end the process if `opened` is read but not awaited, and rejects', async () => {
  const unhandled = vi.fn<() => void>();
  process.on('unhandledRejection', unhandled);
  onTestFinished(() => void process.off('unhandledRejection', unhandled));
  void numbers().stream.opened;
  await setImmediate();
  expect(unhandled).not.toHaveBeenCalled();
});

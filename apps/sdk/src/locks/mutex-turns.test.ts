import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { chances } from '../../../../test/support/chances.js';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { track } from '../test-support/client-world.js';
import { LocalMutexes, type MutexGuard } from './local-mutexes.js';

type Caller = {
  readonly method: 'enter' | 'enterNext';
  readonly deadlineMs: number;
  readonly abort: AbortController | null;
  readonly outcome: ReturnType<typeof track>;
  expected: 'waits' | 'entered' | 'refused' | 'aborted';
};

function seenOf({ outcome: { state, value } }: Caller): Caller['expected'] {
  if (state === 'resolved') return value === null ? 'refused' : 'entered';
  return state === 'pending' ? 'waits' : Object(value).message;
}

it.each([1, 2, 3, 4, 5, 6])('admits one caller at a time, in order, unless it gives up (seed %i)', async (seed) => {
  const [clock, chance] = [new VirtualClock(), chances(seed)];
  const mutexes = new LocalMutexes(clock);
  const callers: Caller[] = [];
  const waiting = () => callers.filter(({ expected }) => expected === 'waits');
  let owner: Caller | undefined;
  for (let step = 0; step < 100; step += 1) {
    const [action, chosen] = [chance(8), callers.at(-1 - chance(4))];
    if (action < 3) {
      const method = chance(3) === 0 ? 'enterNext' : 'enter';
      const deadlineMs = chance(2) === 0 ? Infinity : clock.nowMs() + chance(6);
      const abort = chance(4) === 0 ? null : new AbortController();
      const outcome = track(mutexes[method]('key', deadlineMs, abort?.signal));
      callers.push({ method, deadlineMs, abort, outcome, expected: owner ? 'waits' : 'entered' });
      owner ??= callers.at(-1);
    } else if (action === 3 && chosen?.abort) {
      chosen.abort.abort(new Error('aborted'));
      if (chosen.expected === 'waits') chosen.expected = 'aborted';
    } else if (action > 4 && owner) {
      const guard = owner.outcome.value as MutexGuard;
      guard.leave();
      guard.leave();
      owner = waiting().find(({ method }) => method === 'enter') ?? waiting()[0];
      if (owner) owner.expected = 'entered';
      for (const each of waiting()) if (each.method === 'enterNext') each.expected = 'refused';
    }
    await clock.advance(action === 4 ? 2 : 0);
    for (const each of waiting()) if (each.deadlineMs <= clock.nowMs()) each.expected = 'refused';
    expect(callers.map(seenOf).join()).toBe(callers.map(({ expected }) => expected).join());
    expect(mutexes.stateOf('key')).toBe(owner ? 'asking' : null);
    const listening = callers.filter(({ abort }) => abort && getEventListeners(abort.signal, 'abort').length > 0);
    expect(listening.filter(({ expected }) => expected !== 'waits')).toEqual([]);
    expect(clock.armedTimerCount).toBe(waiting().filter(({ deadlineMs }) => deadlineMs < Infinity).length);
  }
});

it('names the holder of a key only while it holds the lock, and keeps keys apart', () => {
  const mutexes = new LocalMutexes(new VirtualClock());
  const [guard, holder] = [mutexes.tryEnter('key') ?? expect.fail('refused'), Object({})];
  expect([mutexes.tryEnter('key'), mutexes.holderOf('other')]).toEqual([null, null]);
  expect(mutexes.tryEnter('other')).not.toBeNull();
  Object.assign(guard, { state: 'held', holder });
  expect(mutexes.holderOf('key')).toBe(holder);
  guard.state = 'leaving';
  expect(mutexes.holderOf('key')).toBeNull();
});

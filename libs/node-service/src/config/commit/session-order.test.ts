import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { SessionOrder } from './session-order.js';

function scene() {
  const timers = new Set<() => void>();
  const order = new SessionOrder({
    setTimer: (_, callback) => {
      timers.add(callback);
      return { cancel: () => timers.delete(callback) };
    },
  });
  const proposed: string[] = [];
  const write = (session: string, ready: string | Promise<string>) =>
    order.inTurn(session, ready, (name: string) => new Promise(() => proposed.push(name)));
  let finish!: (name: string) => void, fail!: (error: Error) => void;
  write('a', new Promise((...settle) => ([finish, fail] = settle))).catch(() => undefined);
  void write('a', 'second');
  void write('a', 'third');
  void write('b', 'other');
  return { order, timers, proposed, finish, fail };
}

it('proposes the writes of a session in order, without waiting for outcomes or for other sessions', async () => {
  const { order, proposed, finish } = scene();
  await nextTurn();
  finish('first');
  await nextTurn();
  expect(proposed).toEqual(['other', 'first', 'second', 'third']);
  expect(order.isHeld('a')).toBe(false);
});

it.each(['slow', 'failed'])('lets later writes pass a %s validation', async (kind) => {
  const { timers, proposed, fail } = scene();
  await nextTurn();
  if (kind === 'failed') fail(new Error('overloaded'));
  else [...timers][0]?.();
  await nextTurn();
  expect(proposed).toEqual(['other', 'second', 'third']);
});

it.each([
  ['a', ['other']],
  ['unknown', ['other', 'second', 'third']],
])('renews a hold once if a check of session %s has ended', async (session, expected) => {
  const { order, timers, proposed } = scene();
  const expire = async () => {
    for (const callback of [...timers]) if (timers.delete(callback)) callback();
    await nextTurn();
  };
  await nextTurn();
  order.checked(session);
  await expire();
  expect(proposed).toEqual(expected);
  await expire();
  expect(proposed).toEqual(['other', 'second', 'third']);
});

it('proposes repeats in their order, before the writes that still wait', async () => {
  const { order, proposed, finish } = scene();
  const repeat = (ready: string | Promise<string>) =>
    order.inTurn('a', ready, (name: string) => new Promise(() => proposed.push(name)), { isRepeat: true });
  const slow = Promise.withResolvers<string>();
  await nextTurn();
  void repeat('at once');
  void repeat(slow.promise);
  void repeat('last repeat');
  await nextTurn();
  expect(proposed).toEqual(['other', 'at once']);
  finish('first');
  await nextTurn();
  slow.resolve('slow');
  await nextTurn();
  expect(proposed).toEqual(['other', 'at once', 'slow', 'last repeat', 'first', 'second', 'third']);
  expect(order.isHeld('a')).toBe(false);
});

it('fails a write only in its turn, so that its repeat passes no earlier one', async () => {
  const { order, proposed, finish } = scene();
  void order
    .inTurn('a', Promise.reject(new Error('outdated')), Promise.resolve)
    .catch(() => order.inTurn('a', 'repeat', async (name: string) => proposed.push(name), { isRepeat: true }));
  await nextTurn();
  finish('first');
  await nextTurn();
  expect(proposed).toEqual(['other', 'first', 'second', 'third', 'repeat']);
});

it('lets a write wait for a repeat that begins while it waits for another', async () => {
  const { order, proposed, finish } = scene();
  const repeat = () => {
    const { promise, resolve } = Promise.withResolvers<string>();
    void order.inTurn('a', promise, async (name: string) => proposed.push(name), { isRepeat: true });
    return resolve;
  };
  const one = repeat();
  finish('first');
  await nextTurn();
  const two = repeat();
  one('one');
  await nextTurn();
  two('two');
  await nextTurn();
  expect(proposed).toEqual(['other', 'one', 'two', 'first', 'second', 'third']);
});

it('holds a session until its last write has had its turn, and no other', async () => {
  const { order, finish } = scene();
  void order.inTurn('a', new Promise(() => undefined), Promise.resolve);
  finish('first');
  await nextTurn();
  expect([order.isHeld('a'), order.isHeld('b')]).toEqual([true, false]);
});

it('limits a hold only once the node has caught up, and passes on its failure to do so', async () => {
  const { order, timers } = scene();
  await nextTurn();
  const [count, caughtUp] = [timers.size, Promise.withResolvers()];
  const result = order.inTurn('c', caughtUp.promise, Promise.resolve, { caughtUp: caughtUp.promise });
  await nextTurn();
  expect(timers.size).toBe(count);
  caughtUp.reject(new Error('no leader'));
  await expect(result).rejects.toThrow('no leader');
});

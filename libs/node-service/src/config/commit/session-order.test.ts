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

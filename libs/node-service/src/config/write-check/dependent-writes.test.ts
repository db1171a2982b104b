import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Command } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { del, delPrefix, put, txn } from '../../../../state-machine/src/test-support/commands.js';
import { changeCommandOf } from '../settings/config-command.js';
import { MAX_QUEUED_MS } from './check-queue.js';
import { DependentWrites, type AfterEarlier } from './dependent-writes.js';

/** Nobody reads `unread`. */
const VIEWS = [['app', 'prod'], ['team']].map((names) => names.map((name) => `config/${name}/`));
const OTHER = put('jobs/a', '');
const promotion: Command = Object({ type: 'rolloutEnd', promotes: true, prefix: 'config/app/' });

function set(path: string | string[], { force = false, ...write }: { force?: boolean; ifRevision?: number } = {}) {
  const paths = [path].flat().map((each) => each.split(':'));
  const changes = paths.map(([, key = '']) => ({ key, value: null, ...write }));
  return changeCommandOf({ namespace: paths[0]?.[0] ?? '', changes, force });
}
const many = (count: number) => set(Array.from({ length: count }, (_, at) => `app:k${at}`));

function world() {
  const clock = { now: 1, nowMs: () => clock.now };
  const byView = (prefix: string) =>
    VIEWS.filter((each) => each.includes(prefix)).map((prefixes) => new Map([['reader', Object({ prefixes })]]));
  const dependent = new DependentWrites({ readers: { byView } }, clock);
  const parts: { size: number; state: string; end: () => Promise<void> }[] = [];
  /** Sends one batch, and lets each of its parts pass the read barrier. */
  const send = (commands: readonly Command[], session = 's'): void => {
    const barriers: (() => void)[] = [];
    const propose = ({ length }: readonly unknown[], afterEarlier?: AfterEarlier): Promise<void> => {
      const { promise, resolve } = Promise.withResolvers<void>();
      const part = { size: length, state: 'no check', end: () => Promise.resolve(resolve()).then(() => nextTurn()) };
      parts.push(part);
      if (afterEarlier === undefined) return promise;
      barriers.push(() => {
        const wait = afterEarlier();
        part.state = wait === null ? 'free' : 'waits';
        wait?.then(
          () => (part.state = 'free'),
          ({ body }) => (part.state = body.code),
        );
      });
      return promise;
    };
    const writes = commands.map((command) => ({ command }));
    dependent.inParts(session, writes, propose);
    for (const pass of barriers) pass();
  };
  return { clock, parts, send, states: () => parts.map(({ state }) => state) };
}

it.each<[string, Command, Command]>([
  ['a key below', set('app:a/b/c'), set('app:a')],
  ['a key above', put('config/app/a', ''), set(['app:z', 'app:a/b/c'])],
  ['another layer', set('prod:a'), set('app:b')],
  ['a forced write', set('app:a', { force: true }), set('app:b')],
  ['the key of its condition', set('app:a'), set('app:a', { ifRevision: 0 })],
  ["the key of a put's condition", del('config/app/a'), put('config/app/a', '', { expected: 0 })],
  ["the key of a deletion's condition", set('app:a'), del('config/app/a', { expected: 1 })],
  ['its own key in a large group', many(9), set('app:k0')],
  ['a range', delPrefix('config/app/x'), set('app:a')],
  ['any write, if it is a range', set('app:a'), delPrefix('config/app/x')],
  ['a transaction', txn([], [OTHER], [put('config/app/x', '')]), set('app:a')],
  ['any write, if it is a transaction', set('app:a'), txn([], [put('config/unread/x', ''), put('config/app/x', '')])],
  ['a promotion', promotion, set('app:a')],
  ['a round that is full', many(10_000), set('app:a', { force: true })],
])('makes a write wait for %s', async (_name, first, second) => {
  for (const batches of [[[first, second]], [[first], [second]]]) {
    const { parts, send, states } = world();
    for (const batch of batches) send(batch);
    await nextTurn();
    expect(states()).toEqual(['free', 'waits']);
    await parts[0]?.end();
    expect(states()).toEqual(['free', 'free']);
  }
});

it.each<[string, Command, Command, number]>([
  ['a sibling', set('app:a/b'), put('config/app/a/c', '', { expected: 0 }), 1],
  ['a deletion of a sibling', del('config/app/a'), del('config/app/b'), 1],
  ['its own key', many(8), set('app:k0'), 1],
  ['other keys of a large group', many(9), set('app:a'), 1],
  ['a key below, if it is forced', set('app:a/b'), set('app:a', { force: true }), 1],
  ['a write of another kind of key', OTHER, delPrefix('config/app/x'), 1],
  ['a change that names no key', set('app:a'), { ...promotion, promotes: false } as Command, 1],
  ['a namespace of other readers', set('team:a'), set('app:a'), 2],
  ['a key below that nobody reads', set('unread:a/b'), set('unread:a'), 2],
])('lets a write be checked beside %s', (_name, first, second, partCount) => {
  const { send, states } = world();
  send([first, second]);
  expect(states()).toEqual(Array(partCount).fill('free'));
});

it('leaves other batches and sessions alone', () => {
  const { parts, send, states } = world();
  send([set('app:a/b')]);
  send([OTHER, OTHER]);
  send([set('app:a')], 'another');
  expect([states(), parts.map(({ size }) => size)]).toEqual([
    ['free', 'no check', 'free'],
    [1, 2, 1],
  ]);
});

it('lets a part wait if any of its writes must', () => {
  const { send, states } = world();
  send([set('app:a', { force: true })]);
  send([OTHER, set('app:b')]);
  expect(states()).toEqual(['free', 'waits']);
});

it('keeps later writes behind one that waits, until all earlier ones have ended', async () => {
  const { parts, send, states } = world();
  for (const path of ['app:a', 'app:b']) send([set(path)]);
  await parts[0]?.end();
  for (const path of ['app:c', 'prod:a', 'prod:b']) send([set(path)]);
  await parts[1]?.end();
  expect(states().slice(2)).toEqual(['free', 'waits', 'waits']);
  await parts[2]?.end();
  send([set('app:a')]);
  expect(states().slice(3)).toEqual(['free', 'free', 'waits']);
  for (const part of parts.slice(3)) await part.end();
  send([set('prod:a')]);
  expect(states().at(-1)).toBe('free');
});

it.each([
  [MAX_QUEUED_MS - 1, 'free'],
  [MAX_QUEUED_MS, 'OVERLOADED'],
])('after a wait of %i ms, a write is %s', async (waitMs, state) => {
  const { clock, parts, send, states } = world();
  send([set('app:a'), set('prod:a')]);
  clock.now += waitMs;
  await parts[0]?.end();
  expect(states()).toEqual(['free', state]);
});

it('remembers a round while any of its writes is open', async () => {
  const { parts, send, states } = world();
  for (const path of ['app:a', 'app:b']) send([set(path)]);
  await parts[0]?.end();
  send([set('prod:a')]);
  expect(states().at(-1)).toBe('waits');
});

// The messages and the gravest cases. `wrong-values.system.test.ts` checks that no mistake in any call passes.
import { of } from 'rxjs';
import { beforeEach, expect, it, vi } from 'vitest';
import { connect, InvalidArgumentError, type Latchkey } from '../index.js';
import { enableGracefulShutdown } from '../nest/index.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

// oxlint-disable-next-line typescript/no-explicit-any -- as in plain JavaScript
const untyped = (value: unknown): any => value;
const work = vi.fn<() => void>();
let client: Latchkey;
const cron = (options: unknown) => client.cron('a', '* * * * * *', work, untyped(options));

beforeEach(async () => {
  work.mockClear();
  client = await (await startVirtualCluster({ nodes: 1 })).connect();
});

it.each<[string, () => unknown]>([
  ['cron(): disabled must be true or false, or a function, but is a string', () => cron({ disabled: 'true' })],
  ['the result of disabled must be true or false, but is a string', () => cron({ disabled: () => 'true' })],
  [
    'cron() has no option "timezone"; did you mean timeZone? Its options are { timeZone,',
    () => cron({ timezone: 'CET' }),
  ],
  ['timeZone must be the name of a time zone, but is NaN', () => cron({ timeZone: Number.NaN })],
  ['timeZone must be the name of a time zone', () => cron({ timeZone: '' })],
  ['retry must be an object such as { attempts: 3 }', () => cron({ retry: 3 })],
  ['attempts must be a whole number', () => cron({ retry: {} })],
  ['did you mean backoffMs?', () => cron({ retry: { attempts: 2, backoff: 5 } })],
  ['did you mean catchUp?', () => cron({ cacthUp: true })],
  ['timeoutMs must be milliseconds, from 1 ms to 24 days', () => cron({ timeoutMs: 2 ** 31 })],
  ['"maxHoldMs"; pass it to acquire() or run()', () => client.lock('a', untyped({ maxHoldMs: 5 })).run(work)],
  ['"reentrant"; pass it beside the name', () => client.lock('a').run(work, untyped({ reentrant: true }))],
  ['use acquire() to wait', () => client.lock('a').tryAcquire(untyped({ waitMs: 5 }))],
  [
    'waitMs must be a number of milliseconds, but is a string',
    () => client.lock('a').run(work, { waitMs: untyped('5') }),
  ],
  ['as its options, but got a Promise', () => client.lock('a').run(work, untyped(Promise.resolve({})))],
  ['"ttlMs"; did you mean forMs?', () => client.runOnce('a', work, untyped({ ttlMs: 5 }))],
  ['"maxHoldMs"; it cannot end its function', () => client.runOnce('a', work, untyped({ maxHoldMs: 5 }))],
  ['election() takes no options', () => Object(client).election('a', { fence: {} }).run(null, work)],
  ['use shutdown({ timeoutMs })', () => Object(client).close({ timeoutMs: 5 })],
  ['set shutdownTimeoutMs', () => Object(enableGracefulShutdown)({}, { timeoutMs: 5 })],
  ['pass a token as the option token', () => connect({ endpoints: ['http://127.0.0.1:1?token=a'] })],
  ['"colour". Its options are { forMs,', () => client.runOnce('a', work, untyped({ colour: 5 }))],
])('refuses before any work: %s', async (message, call) => {
  const error: unknown = await Promise.resolve()
    .then(call)
    .catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(InvalidArgumentError);
  expect(String(error)).toContain(message);
  expect(work).not.toHaveBeenCalled();
});

it.each([function* () {}, async function* () {}, () => of(1)])('refuses lazy work under a lock: %s', async (lazy) => {
  for (const handle of [client.lock('lazy'), client.timedLock('lazy', { ttlMs: 60_000 })])
    await expect(handle.run<unknown>(lazy)).rejects.toThrow('Observable or generator');
  expect((await client.lock('lazy').inspect()).holders).toEqual([]);
});

it('takes undefined for absent, under any name', async () => {
  const absent = untyped({ waitMs: undefined, other: undefined });
  await client.lock('a', absent).run(work, absent);
  expect(await client.lock('a').tryAcquire(absent)).not.toBeNull();
  await client.kv.put('a', 'b', absent);
  await client.config('a').set('a', 1, absent);
  expect((await client.kv.get('a', absent))?.text()).toBe('b');
});

it('checks the getters of a class', async () => {
  class Options {
    get waitMs() {
      return '5';
    }
  }
  await expect(client.lock('a').acquire(untyped(new Options()))).rejects.toThrow('waitMs');
});

it('deletes nothing for the text "false"', async () => {
  const config = client.config('a');
  await config.set('b', 1);
  await expect(config.apply([{ key: 'b', delete: untyped('false') }])).rejects.toThrow('true or false');
  expect(await config.get('b')).toMatchObject({ value: 1 });
});

it('does not take an undefined key for the whole namespace', async () => {
  const config = client.config('a');
  const { revision } = await config.set('b', 1);
  await config.set('b', 2);
  await expect(config.rollbackAll({ toRevision: revision, key: untyped(undefined) })).rejects.toThrow('left out');
  expect(await config.get('b')).toMatchObject({ value: 2 });
});

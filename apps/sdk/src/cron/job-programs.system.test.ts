// What programs and their tests rely on.
import { beforeEach, describe, expect, expectTypeOf, it, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import type { CronContext, CronOptions, Latchkey } from '../index.js';
import type { CronOnceOptions } from '../nest/cron/cron-once.decorator.js';
import { at, CronFleet } from '../test-support/cron-fleet.js';
import { endAbruptly } from '../test-support/end-abruptly.js';

const options = { catchUp: true, logger: { warn() {}, error() {} } };
let fleet: CronFleet;
beforeEach(async () => {
  fleet = await CronFleet.start();
});

it('a typed wrapper of cron compiles', async () => {
  const cron: Latchkey['cron'] = (name, schedule, work: (context: CronContext) => unknown, given?: CronOptions) =>
    fleet.operator.cron(name, schedule, work, given);
  await cron('billing', '@daily', () => undefined);
  expect(await fleet.shown()).toBe('ok: -');
});

it('one constant gives the options of @CronOnce and of cron', async () => {
  const shared: CronOnceOptions = { timeZone: 'Europe/Berlin', catchUp: true };
  await fleet.operator.cron('billing', '@daily', () => undefined, shared);
  expect(await fleet.controls.status()).toMatchObject({ schedules: [{ timeZone: 'Europe/Berlin' }] });
});

it.each([true, false])('such a constant means the same to cron if its function disabled returns %s', async (value) => {
  const shared: CronOnceOptions = { disabled: () => value };
  await fleet.operator.cron('billing', '@daily', () => undefined, shared);
  expect((await fleet.controls.status()) === null).toBe(value);
  // Programs may read the option.
  expectTypeOf<CronOptions['disabled']>().toEqualTypeOf<boolean | undefined>();
});

it('a job can be stopped between a lost session and the repeat', async () => {
  const { client, job } = await fleet.add();
  await fleet.goTo('01T03:00');
  fleet.last.signal.addEventListener('abort', fleet.last.end);
  await fleet.cluster.expireSession(client);
  await fleet.cluster.advanceTime(100);
  expect(fleet.calls).toHaveLength(1);
  await job.stop();
});

it('a run that throws just before stop() has failed', async () => {
  const work = async () => {
    await Promise.resolve();
    signal();
    throw new Error('no paper');
  };
  let signal = (): void => undefined;
  const job = await fleet.operator.cron('billing', '0 3 * * *', work, options);
  await Promise.all([
    new Promise<void>((resolve) => (signal = resolve)).then(() => job.stop()),
    fleet.goTo('01T03:00'),
  ]);
  expect(await fleet.history()).toEqual(['01T03:00 failed']);
});

it('a single run that is postponed does not go on at once', async () => {
  const { client } = await fleet.add(options, '2030-01-01T03:00:00Z');
  await fleet.goTo('01T03:00');
  await endAbruptly(client);
  await fleet.add(options, '2030-01-02T03:00:00Z');
  expect(fleet.starts).toEqual(['01T03:00']);
});

it('a fire time that a claim has held back does not run under the next session', async () => {
  const { client } = await fleet.add();
  await client.kv.put('cron/billing', at('09T00:00').toISOString());
  await fleet.goTo('01T03:00');
  await client.kv.delete('cron/billing');
  await fleet.cluster.expireSession(client);
  await fleet.pass();
  expect(fleet.starts).toEqual([]);
});

it("a run has no fake timer but its function's", async () => {
  await fleet.add();
  await fleet.goTo('01T03:00');
  expect([fleet.calls.length, vi.getTimerCount()]).toEqual([1, 0]);
});

it.each([
  [false, 5],
  [true, 6],
])('a run takes no more requests, because an identity may have a rate limit (catchUp: %s)', async (catchUp, count) => {
  const { client } = await fleet.add({ catchUp });
  const core = CORES.get(client);
  const before = Number(core?.requests.servedCount);
  await fleet.goTo('01T03:00');
  await fleet.finish();
  expect(Number(core?.requests.servedCount) - before).toBeLessThanOrEqual(count);
});

describe.each([true, false])('a function that ignores the loss of its session (catchUp: %s)', (catchUp) => {
  beforeEach(async () => {
    const { client } = await fleet.add({ catchUp });
    await fleet.goTo('01T03:00');
    await fleet.cluster.expireSession(client);
    await fleet.goTo('02T03:00');
    await fleet.pass(20_000);
  });

  it('does not overlap itself, and stop() waits for it', async () => {
    const stopped = vi.fn<() => void>();
    void fleet.last.job.stop().then(stopped);
    await fleet.goTo('03T03:00');
    expect([fleet.starts, stopped.mock.calls]).toEqual([['01T03:00'], []]);
    await fleet.finish();
    expect(stopped).toHaveBeenCalled();
  });

  it('shows as stuck until it returns, while another replica runs the job', async () => {
    const hung = fleet.last;
    // Within a minute, the new replica would run the fire time that nobody has started.
    await fleet.goTo('02T03:01');
    await fleet.add({});
    await fleet.goTo('03T03:00');
    await fleet.finish();
    expect([fleet.starts, await fleet.shown()]).toEqual([['01T03:00', '03T03:00'], 'stuck: stuck']);
    expect(fleet.logged.join()).toContain('has not returned');
    hung.end();
    await fleet.pass();
    expect(await fleet.shown()).toBe('ok: -');
  });
});

it.each([
  ['reports', 0],
  ['invoices', 1],
])('only the same service finishes a fire time of another schedule (%s)', async (name, callCount) => {
  const [first, second] = [
    await fleet.cluster.connect({ clientName: 'invoices' }),
    await fleet.cluster.connect({ clientName: name }),
  ];
  const work = vi.fn<() => void>();
  await second.cron('billing', '0 9 * * *', work, options);
  await first.cron('billing', '0 3 * * *', () => new Promise(() => undefined), options);
  await fleet.goTo('01T03:00');
  await endAbruptly(first);
  await fleet.pass();
  expect(work).toHaveBeenCalledTimes(callCount);
});

// Programs and tests that were written against 0.5.0.
import { beforeEach, describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import type { CronContext, CronOptions, Latchkey } from '../index.js';
import { CronOnce, type CronOnceOptions } from '../nest/cron/cron-once.decorator.js';
import { at, CronFleet } from '../test-support/cron-fleet.js';

const options = { catchUp: true, logger: { warn() {}, error() {} } };
let fleet: CronFleet;
beforeEach(async () => {
  fleet = await CronFleet.start();
});

it('a typed wrapper of cron compiles, and may pass null for what it does not set', async () => {
  const cron: Latchkey['cron'] = (name, schedule, work: (context: CronContext) => unknown, given?: CronOptions) =>
    fleet.operator.cron(name, schedule, work, given);
  await cron('billing', '@daily', () => undefined, { timeoutMs: null, disabled: null } as never);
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
  // Programs of 0.6.0 may read the option.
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
  await client.close();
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

it.each([
  ['timeoutMs', [0, -1, Number.NaN, 2 ** 31, '5s']],
  ['disabled', [0, 1, 'false', {}]],
])('an invalid %s is ignored with a warning', async (field, values) => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const work = vi.fn<(context: CronContext) => unknown>(() => new Promise(() => undefined));
  for (const [index, value] of values.entries()) {
    await fleet.operator.cron(`job-${index}`, '0 3 * * *', work, { [field]: value });
    CronOnce('0 3 * * *', { [field]: value })(
      class Reports {
        send(): void {}
      }.prototype,
      `send${index}`,
      {},
    );
  }
  await fleet.goTo('01T03:00');
  await fleet.pass(10_000);
  expect(work.mock.calls.map(([{ signal }]) => signal.aborted)).toEqual(values.map(() => false));
  expect(warn.mock.calls.map(([text]) => String(text).replace(/,.*;/, ';'))).toEqual(
    values.flatMap((_, index) => [
      `cron() ignores "${field}"; the job job-${index} runs without it`,
      `@CronOnce() ignores "${field}"; the job Reports.send${index} runs without it`,
    ]),
  );
});

it('a number as retry repeats no run, and the warning says so for the job', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await fleet.add({ retry: 3 as never });
  await fleet.goTo('01T03:00');
  await fleet.finish('no bank');
  await fleet.pass(60_000);
  expect(fleet.calls.map(({ attempt }) => attempt)).toEqual([1]);
  expect(warn.mock.lastCall?.[0]).toMatch(/the job billing is never retried.* retry: \{ attempts: 3 \}$/);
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
  await first.close();
  await fleet.pass();
  expect(work).toHaveBeenCalledTimes(callCount);
});

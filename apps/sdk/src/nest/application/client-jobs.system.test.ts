import { Inject } from '@nestjs/common';
import type { TestingModule } from '@nestjs/testing';
import { beforeEach, expect, it, vi } from 'vitest';
import { Latchkey, type CronContext, type CronJob } from '../../index.js';
import { whenAborted } from '../../waiting/races.js';
import { cluster, logged, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

const logger = { warn() {}, error() {} };
const KEEP = { clientJobsAtShutdown: undefined, waitForClientWork: false };
let events: string[];
beforeEach(() => {
  events = [];
  vi.useFakeTimers({ now: new Date('2030-01-01T00:00:00Z'), toFake: ['Date', 'setTimeout', 'clearTimeout'] });
});

async function pass(ms: number): Promise<void> {
  await cluster.advanceTime(1_000);
  await vi.advanceTimersByTimeAsync(ms);
  await cluster.advanceTime(1_000);
}

async function start(work: (context: CronContext) => unknown, destroy?: (job?: CronJob) => unknown, options = {}) {
  class Billing {
    job?: CronJob;
    constructor(@Inject(Latchkey) readonly client: Latchkey) {}
    async onModuleInit() {
      this.job = await this.client.cron('billing', '1 0 * * *', work, { catchUp: true, logger });
      const group = this.client.partitions('feeds', { count: 1, settleMs: 0, logger });
      await group.join(({ signal }) => whenAborted(signal).then(() => events.push('left')));
    }
    onModuleDestroy() {
      events.push('destroyed');
      return destroy?.(this.job);
    }
  }
  const app = await startReplica({ providers: [Billing] }, { clientJobsAtShutdown: 'stop', ...options });
  await pass(60_000);
  return app;
}

const outcomes = async () =>
  (await (await cluster.connect()).job('billing').history()).map((each) => Object(each).outcome);
const saveAndWait = async ({ save, signal }: CronContext) => {
  await save(59);
  await whenAborted(signal);
  events.push('handed over');
};

it("with stop, hands over a provider's job and partitions before the provider is destroyed", async () => {
  await Promise.all([(await start(saveAndWait)).close(), pass(0)]);
  expect(events).toEqual(['handed over', 'left', 'destroyed']);
});

it.each([{ catchUp: true }, { catchUp: 'all' }, { catchUp: true, retry: { attempts: 2 } }] as const)(
  'without waitForClientWork, a job with %j goes on during the hooks',
  async (options) => {
    const app = await start(() => undefined, undefined, KEEP);
    await app.get(Latchkey).cron('mail', '2 0 * * *', saveAndWait, { ...options, logger });
    await pass(60_000);
    await Promise.all([app.close(), pass(0)]);
    expect(events[0]).toBe('destroyed');
    expect(events.indexOf('left')).toBeGreaterThan(events.indexOf('destroyed'));
  },
);

/** The teardown closes the application again. */
const slowHook = (ms: number) =>
  vi.fn<() => unknown>().mockImplementationOnce(() => new Promise((end) => setTimeout(end, ms)));

it.each(['keep', 'stop'])('with %s, leaves a retry to another replica', async (clientJobsAtShutdown) => {
  const app = await start(() => undefined, slowHook(8_000), { clientJobsAtShutdown });
  const work = vi.fn<() => Promise<void>>().mockRejectedValue(new Error('closed'));
  const options = { retry: { attempts: 2, backoffMs: 5_000 }, logger };
  await app.get(Latchkey).cron('mail', '2 0 * * *', work, options);
  await pass(60_000);
  const closed = app.close();
  for (let steps = 0; steps < 5; steps += 1) await pass(2_000);
  await closed;
  expect(work).toHaveBeenCalledTimes(1);
  await (await cluster.connect()).cron('mail', '2 0 * * *', work, options);
  await pass(0);
  expect(work).toHaveBeenCalledTimes(2);
});

it.each([
  ['keep', true],
  ['stop', false],
])('with %s, the warning of a slow hook names the option: %s', async (clientJobsAtShutdown, isNamed) => {
  const app = await start(() => undefined, slowHook(21_000), { clientJobsAtShutdown });
  await Promise.all([app.close(), pass(21_000)]);
  expect(/has passed.*billing.*feeds.*clientJobsAtShutdown/.test(logged.join())).toBe(isNamed);
});

it('without waitForClientWork, does not repeat a run that throws during a slow hook, and logs its error', async () => {
  const error = vi.spyOn(logger, 'error');
  const pool = new AbortController();
  const work = vi.fn<() => Promise<void>>(() =>
    whenAborted(pool.signal).then(() => Promise.reject(new Error('closed'))),
  );
  const destroy = () =>
    pool.signal.aborted ||
    new Promise((end) => {
      pool.abort();
      setTimeout(end, 8_000);
    });
  const closed = (await start(work, destroy, KEEP)).close();
  for (let steps = 0; steps < 5; steps += 1) await pass(2_000);
  await closed;
  expect([work.mock.calls.length, await outcomes()]).toEqual([1, ['interrupted']]);
  expect(String(error.mock.calls)).toContain('billing failed: Error: closed');
});

it('repeats a run whose pool onModuleDestroy has closed', async () => {
  let closePool: (error: Error) => void;
  const app = await start(
    () => new Promise((_, reject) => (closePool = reject)),
    () => closePool(new Error('closed')),
  );
  await Promise.all([app.close(), pass(10_000)]);
  const next = await start(() => undefined);
  expect(await outcomes()).toEqual(['succeeded', 'interrupted']);
  await Promise.all([next.close(), pass(0)]);
});

it('keeps the client open for a hook that awaits its job beyond shutdownTimeoutMs', async () => {
  const app = await start(
    () => new Promise((end) => setTimeout(end, 50_000)),
    (job) => job?.stop(),
  );
  await Promise.all([app.close(), pass(30_000).then(() => pass(30_000))]);
  expect(await outcomes()).toEqual(['succeeded']);
});

it.each([
  ['stop', true],
  ['wait', false],
])('with %s, a run that only its own hook ends is over within 3 s: %s', async (clientJobsAtShutdown, isPrompt) => {
  const flag = new AbortController();
  const destroy = (job?: CronJob) => {
    flag.abort();
    return job?.stop();
  };
  const closed = (await start(() => whenAborted(flag.signal), destroy, { clientJobsAtShutdown }))
    .close()
    .then(() => events.push('closed'));
  await cluster.advanceTime(3_000);
  expect(events.includes('closed')).toBe(isPrompt);
  await Promise.all([closed, pass(10_000)]);
  expect(await outcomes()).toEqual(['succeeded']);
});

it('still makes a run that a shutdown hook asks for', async () => {
  // The teardown closes the application again.
  const flush = async () => events.length === 2 && events.push((await app.get(Latchkey).job('billing').run()).outcome);
  const app: TestingModule = await start(({ save }) => save(1), flush);
  await Promise.all([app.close(), pass(0)]);
  expect(events).toEqual(['left', 'destroyed', 'succeeded']);
});

it('hands over a run that has stopped its own job, as to change the schedule', async () => {
  const app = await start(() => undefined);
  const job: CronJob = await app
    .get(Latchkey)
    .cron('moved', '2 0 * * *', (run) => job.stop().then(() => saveAndWait(run)), { catchUp: true, logger });
  await pass(60_000);
  await Promise.all([app.close(), pass(0)]);
  expect(events).toEqual(['handed over', 'left', 'destroyed']);
});

it.each([
  ['keep', 'succeeded'],
  ['stop', 'interrupted'],
  ['wait', 'interrupted'],
])('with %s, a hook that awaits an earlier request gets the outcome %s', async (clientJobsAtShutdown, outcome) => {
  const work = ({ save }: CronContext) => save(1).then(() => new Promise((end) => setTimeout(end, 5_000)));
  const app: TestingModule = await start(work, () => requested, { clientJobsAtShutdown });
  await pass(5_000);
  const requested = app.get(Latchkey).job('billing').run();
  await pass(0);
  await Promise.all([app.close(), pass(5_000)]);
  expect([(await requested).outcome, await outcomes()]).toEqual([outcome, [outcome, 'succeeded']]);
});

it.each([
  ['stop', 1],
  ['wait', 0],
])('with %s, a job without catchUp fires %i times during a hook', async (clientJobsAtShutdown, count) => {
  const tick = vi.fn<() => void>();
  const app = await start(
    () => undefined,
    () => events.length === 2 && new Promise((end) => setTimeout(end, 7_000)),
    { clientJobsAtShutdown },
  );
  await app.get(Latchkey).cron('buffer', '@every 5s', tick);
  await Promise.all([app.close(), pass(5_000).then(() => pass(2_000))]);
  expect(tick).toHaveBeenCalledTimes(count);
});

import { trace } from '@opentelemetry/api';
import { describe, expect, it } from 'vitest';
import { CronOnce, LeaderOnly, OnConfigChange } from '../../../apps/sdk/src/nest/index.js';
import { cluster, startReplica, useReplicas } from '../../../apps/sdk/src/nest/test-support/replicas.js';
import { eventually } from '../../support/eventually.js';
import { recordTelemetry, type Telemetry } from '../../support/telemetry.js';

useReplicas();

const activeName = () => Object(trace.getActiveSpan()).name ?? 'no span';
const inSpan = <Result>(name: string, work: () => Promise<Result>) =>
  trace.getTracer('test').startActiveSpan(name, (span) => work().finally(() => span.end()));

describe('the trace of the start', () => {
  it('has the first value of a live object, but no later hook or listener', async () => {
    recordTelemetry();
    const seen: string[] = [];
    const note = (what: string) => () => void seen.push(`${what} in ${activeName()}`);
    const validate = { '~standard': { validate: () => note('validate')() ?? { value: {} } } };
    const client = await inSpan('start', async () => {
      const opened = await cluster.connect();
      const live = await opened.config('app').live('', { validate, apply: note('apply'), health: note('health') });
      live.on('change', note('change'));
      opened.on('sessionLost', note('sessionLost'));
      (await opened.lock('x').acquire()).signal.addEventListener('abort', note('abort'));
      return opened;
    });
    expect(seen.splice(0)).toEqual(['validate in start', 'apply in start']);
    await inSpan('request', async () => {
      await (await client.config('app').rollout([{ key: 'a', value: 1 }], { stages: [1], bakeMs: 0 })).done();
      await cluster.expireSession(client);
    });
    expect(new Set(seen)).toEqual(
      new Set(['validate', 'apply', 'change', 'health', 'abort', 'sessionLost'].map((what) => `${what} in no span`)),
    );
  });

  it('has no leader method, change handler or cron run', async () => {
    const telemetry = recordTelemetry();
    const seen: { leader?: string; change?: string } = {};
    class Worker {
      @LeaderOnly('relay') async lead() {
        seen.leader = activeName();
      }
      @OnConfigChange('app') changed() {
        seen.change = activeName();
      }
      @CronOnce('* * * * * *', { name: 'tick' }) tick() {}
    }
    await inSpan('start', () => startReplica({ providers: [Worker] }));
    await (await cluster.connect()).config('app').set('a', 1);
    await eventually(() => expect(telemetry.spans('latchkey.cron.run').length).toBeGreaterThan(1));
    expect(seen).toEqual({ leader: 'no span', change: 'no span' });
    const spans = [...telemetry.spans('start'), ...telemetry.spans('latchkey.cron.run')];
    expect(new Set(spans.map((span) => span.spanContext().traceId)).size).toBe(spans.length);
  });
});

describe('after a close', () => {
  const stalenessOf = async (telemetry: Telemetry) =>
    (await telemetry.points('latchkey.config.staleness')).map(({ value }) => value).filter((value) => value !== 0);

  it.each([
    ['the object', true],
    ['the client', true],
    ['the client', false],
  ])('of %s, a live object is not reported as stale (report: %s)', async (what, report) => {
    const telemetry = recordTelemetry();
    const client = await cluster.connect();
    const live = await client.config('app').live('', { report });
    live.on('error', () => undefined);
    await cluster.partition(client);
    await cluster.advanceTime(30_000);
    expect(await stalenessOf(telemetry)).toHaveLength(1);
    await (what === 'the object' ? live : client).close();
    await cluster.advanceTime(5_000);
    expect([await stalenessOf(telemetry), await stalenessOf(telemetry)]).toEqual([[], []]);
  });

  it.each([false, true])('every span has ended, and none as an error (cut off: %s)', async (isCutOff) => {
    const telemetry = recordTelemetry();
    const [client, other] = [await cluster.connect(), await cluster.connect()];
    await other.lock('busy').acquire();
    await Promise.all([client.rwLock('r').read(), client.lockAll(['a', 'b'])].map((lock) => lock.acquire()));
    const gaveUp = new AbortController();
    const locks = [client.lock('busy'), client.lock('busy'), client.rwLock('busy').read()];
    const waits = [{}, { signal: gaveUp.signal }].flatMap((options) => locks.map((lock) => lock.acquire(options)));
    const ended = Promise.allSettled(waits);
    await cluster.advanceTime(100);
    if (isCutOff) await cluster.partition(client);
    gaveUp.abort();
    await client.close();
    const outcomes = (name: string) =>
      telemetry.spans(name).map(({ attributes }) => attributes['latchkey.lock.outcome']);
    expect(outcomes('latchkey.lock.wait').slice(3)).toEqual(waits.map(() => 'cancelled'));
    expect(outcomes('latchkey.lock.hold')).toEqual(['closed', 'closed']);
    await ended;
  });
});

describe('after a reconnect', () => {
  it.each(['killLeader', 'outage'])('a wait still links to all its holders (%s)', async (fault) => {
    const telemetry = recordTelemetry();
    const [holder, client] = [await cluster.connect(), await cluster.connect()];
    const live = await client.config('app').live('');
    live.on('error', () => undefined);
    const first = await holder.rwLock('x').write().acquire();
    const second = holder.rwLock('x').write().acquire();
    await cluster.advanceTime(100);
    const waiting = client.lock('x').acquire();
    await cluster.advanceTime(100);
    await first.release();
    await cluster.advanceTime(100);
    if (fault !== 'outage') await cluster.killLeader();
    else await cluster.partition(client).then(() => cluster.advanceTime(4_000).then(() => cluster.heal()));
    await cluster.advanceTime(5_000);
    await (await second).release();
    await waiting;
    const [ofFirst, ofSecond, last] = telemetry.spans('latchkey.lock.wait');
    expect(last?.links.map(({ context }) => context.spanId)).toEqual(
      [ofFirst, ofSecond].map((span) => span?.spanContext().spanId),
    );
    expect(await telemetry.points('latchkey.config.staleness')).toMatchObject([{ value: 0 }]);
    expect(await telemetry.points('latchkey.lock.lost')).toEqual([]);
  });
});

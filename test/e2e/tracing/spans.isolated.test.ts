import { hasSubscribers, subscribe, unsubscribe } from 'node:diagnostics_channel';
import { SpanStatusCode, trace } from '@opentelemetry/api';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';
import type { Latchkey, LockWaitEvent } from '@latchkey/sdk';
import { createTestCluster, type TestCluster } from '@latchkey/testing';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { instrument } from '../../../apps/sdk/src/otel/index.js';
import { recordTelemetry, type Telemetry } from '../../support/telemetry.js';

const WAIT = 'latchkey.lock.wait';
const HOLD = 'latchkey.lock.hold';
const HOUR_MS = 3_600_000;

let cluster: TestCluster;
let telemetry: Telemetry;
let a: Latchkey;
let b: Latchkey;

beforeEach(async () => {
  telemetry = recordTelemetry();
  cluster = await createTestCluster();
  a = await cluster.connect({ clientName: 'a' });
  b = await cluster.connect({ clientName: 'b' });
  return () => cluster.close();
});

const idOf = (span: ReadableSpan | undefined): unknown => span?.spanContext().spanId;
const linksOf = (span: ReadableSpan | undefined): unknown => span?.links.map(({ context }) => context.spanId);
const outcomes = (name: string): unknown[] =>
  telemetry.spans(name).map(({ attributes, status }) => [attributes['latchkey.lock.outcome'], status.code]);
const holderOf = (span: ReadableSpan): unknown => span.attributes['latchkey.holder.fencing_token'];
/** Resolves with the error of a call that fails. */
const start = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);
const settle = (): Promise<void> => cluster.advanceTime(100);

describe('the span of a wait', () => {
  it('links to each holder that it waited for, through a leader change, but not to a waiter that gave up', async () => {
    await (await a.lock('x').acquire()).release();
    const first = await a.rwLock('x').write().acquire();
    const gaveUp = new AbortController();
    const left = a.rwLock('x').write().acquire({ signal: gaveUp.signal });
    const second = a.rwLock('x').write().acquire();
    await settle();
    const last = b.lock('x').acquire();
    await settle();
    gaveUp.abort();
    await expect(left).rejects.toThrow('aborted');
    await first.release();
    await cluster.killLeader();
    await (await second).release();
    await last;
    const [unhindered, ofFirst, , ofSecond, ofLast] = telemetry.spans(WAIT);
    expect([unhindered, ofFirst, ofSecond, ofLast].map(linksOf)).toEqual([
      [],
      [],
      [idOf(ofFirst)],
      [idOf(ofFirst), idOf(ofSecond)],
    ]);
    expect(outcomes(WAIT)[2]).toEqual(['cancelled', SpanStatusCode.UNSET]);
  });

  it('links to the callers of its own client, which no node sees it wait for', async () => {
    const held = await a.lock('x').acquire();
    const others = [a.lock('x').run(() => undefined), a.lock('x').run(() => undefined)];
    await held.release();
    await Promise.all(others);
    await a.lock('x').run(() => undefined);
    const spans = telemetry.spans(WAIT);
    expect(spans.map(linksOf)).toEqual([[], [idOf(spans[0])], [idOf(spans[0]), idOf(spans[1])], []]);
  });

  it('names the holders when it is refused or times out, at most 16', async () => {
    for (let count = 0; count < 20; count += 1) await a.rwLock('x').read().acquire();
    expect(await b.lock('x').tryAcquire()).toBeNull();
    const timedOut = b
      .lockAll(['free', 'x'])
      .acquire({ waitMs: 500 })
      .catch((error: unknown) => error);
    await cluster.advanceTime(1_000);
    expect(await timedOut).toMatchObject({ code: 'LOCK_WAIT_TIMEOUT' });
    const spans = telemetry.spans(WAIT);
    expect(spans.slice(20).map(linksOf)).toEqual([[idOf(spans[0])], spans.slice(0, 16).map(idOf)]);
    expect(outcomes(WAIT).slice(20)).toEqual([
      ['held', SpanStatusCode.UNSET],
      ['timeout', SpanStatusCode.ERROR],
    ]);
  });

  it('names a holder that has no trace and whose session has expired', async () => {
    telemetry.stop();
    const { fencingToken } = await a.lock('x').acquire();
    onTestFinished(instrument());
    const waiting = b.lock('x').acquire();
    await settle();
    await cluster.expireSession(a);
    await waiting;
    const attributes = { 'latchkey.holder.name': 'a', 'latchkey.holder.fencing_token': fencingToken };
    expect(telemetry.spans(WAIT)).toMatchObject([{ attributes, links: [] }]);
  });

  it('leaves the longest owner as it is', async () => {
    const owner = '€'.repeat(4_094);
    await a.lock('x').acquire({ owner });
    expect((await b.lock('x').inspect()).holders).toMatchObject([{ owner }]);
  });
});

describe('the holder on the span of a wait', () => {
  it.each([
    ['readers', () => [a.rwLock('x').read(), a.rwLock('x').read()] as const],
    ['lockAll', () => [a.lock('y'), a.lock('x')] as const],
  ])('is the one that released last, of %s', async (_, locks) => {
    const [long, short] = [await locks()[0].acquire(), await locks()[1].acquire()];
    const waits = [start(b.lockAll(['x', 'y']).acquire({ waitMs: 5_000 })), start(b.lockAll(['x', 'y']).acquire())];
    await settle();
    await short.release();
    await cluster.advanceTime(6_000);
    await long.release();
    await Promise.all(waits);
    const [ofLong, ofShort, ...waiters] = telemetry.spans(WAIT);
    expect(waiters.map(holderOf)).toEqual([long.fencingToken, long.fencingToken]);
    expect(waiters.map(linksOf)).toEqual([1, 2].map(() => [idOf(ofShort), idOf(ofLong)]));
  });
});

describe('a wait behind another caller of its client', () => {
  it('links to the holder that both waited for, however it ends', async () => {
    const held = await a.lock('x').acquire();
    const gaveUp = new AbortController();
    const calls = [{}, {}, { waitMs: 500 }, { waitMs: 0 }, { signal: gaveUp.signal }].map((options) =>
      start(b.lock('x').run(() => undefined, options)),
    );
    await cluster.advanceTime(1_000);
    gaveUp.abort();
    await settle();
    await held.release();
    await Promise.all(calls);
    const [ofA, ...waiters] = telemetry.spans(WAIT);
    expect(outcomes(WAIT).slice(1).map(String)).toEqual([
      'held,0',
      'timeout,2',
      'cancelled,0',
      'acquired,0',
      'acquired,0',
    ]);
    expect(waiters.map(linksOf)).toEqual([...[1, 2, 3, 4].map(() => [idOf(ofA)]), [idOf(ofA), idOf(waiters[3])]]);
    expect(waiters.slice(0, 4).map(holderOf)).toEqual([1, 2, 3, 4].map(() => held.fencingToken));
  });

  it('does not link to a holder that had released before the call', async () => {
    const early = await a.rwLock('x').write().acquire();
    const late = a.rwLock('x').write().acquire();
    await settle();
    const calls = [b.lock('x').run(() => undefined)];
    await settle();
    await early.release();
    await settle();
    calls.push(b.lock('x').run(() => undefined));
    expect(await b.lock('x').tryAcquire()).toBeNull();
    await settle();
    await (await late).release();
    await Promise.all(calls);
    const [ofEarly, ofLate, ofTry, ofFirst, ofSecond] = telemetry.spans(WAIT);
    expect([ofTry, ofFirst, ofSecond].map(linksOf)).toEqual([
      [idOf(ofLate)],
      [idOf(ofEarly), idOf(ofLate)],
      [idOf(ofLate), idOf(ofFirst)],
    ]);
  });

  it('keeps the holder of another client among its 16 links', async () => {
    const held = await a.lock('x').acquire();
    const calls = Array.from({ length: 20 }, () => b.lock('x').run(() => undefined));
    await settle();
    await held.release();
    await Promise.all(calls);
    const spans = telemetry.spans(WAIT);
    expect(linksOf(spans[20])).toEqual([spans[0], ...spans.slice(5, 20)].map(idOf));
  });
});

describe('a wait that its signal aborts', () => {
  it.each([
    ['no reason', undefined, 'cancelled', SpanStatusCode.UNSET],
    ['an error', new Error('shutting down'), 'cancelled', SpanStatusCode.UNSET],
    ['a text', 'shutting down', 'cancelled', SpanStatusCode.UNSET],
    ['the reason of AbortSignal.timeout', new DOMException('late', 'TimeoutError'), 'timeout', SpanStatusCode.ERROR],
  ])('with %s names the holder', async (_, reason, outcome, status) => {
    const { fencingToken } = await a.lock('x').acquire();
    const gaveUp = new AbortController();
    const calls = [b.lock('x'), b.rwLock('x').read()].map((lock) => start(lock.acquire({ signal: gaveUp.signal })));
    await settle();
    gaveUp.abort(reason);
    expect(await Promise.all(calls)).toEqual([gaveUp.signal.reason, gaveUp.signal.reason]);
    await settle();
    const [ofA, ...waiters] = telemetry.spans(WAIT);
    expect(waiters.map((span) => [linksOf(span), holderOf(span)])).toEqual(
      [1, 2].map(() => [[idOf(ofA)], fencingToken]),
    );
    expect(outcomes(WAIT).slice(1)).toEqual([1, 2].map(() => [outcome, status]));
  });

  it('is rejected at once and ends there, although no node responds', async () => {
    await a.lock('x').acquire();
    const gaveUp = new AbortController();
    const calls = [1, 2].map(() => start(b.lock('x').acquire({ signal: gaveUp.signal })));
    await settle();
    await cluster.partition(b);
    gaveUp.abort();
    await Promise.all(calls);
    const now = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + HOUR_MS);
    await cluster.advanceTime(1_100);
    now.mockRestore();
    expect(outcomes(WAIT).slice(1)).toEqual([1, 2].map(() => ['cancelled', SpanStatusCode.UNSET]));
    expect(telemetry.spans(WAIT).filter(({ duration: [seconds] }) => seconds * 1_000 >= HOUR_MS)).toEqual([]);
    await cluster.heal();
  });
});

it('records once if two copies of the module instrument, until both have ended', async () => {
  vi.resetModules();
  const copy = await import('../../../apps/sdk/src/otel/index.js');
  expect(copy.instrument).not.toBe(instrument);
  const stopCopy = copy.instrument();
  onTestFinished(stopCopy);
  for (const stop of [telemetry.stop, stopCopy, () => undefined]) {
    await a.lock('x').run(() => undefined);
    stop();
  }
  expect(telemetry.spans(WAIT)).toHaveLength(2);
  expect(await telemetry.points(`${WAIT}.duration`)).toMatchObject([{ value: { count: 2 } }]);
});

describe('the span of a hold', () => {
  it('is the parent of the work in `run`, and is not repeated by re-entrance or a second instrument()', async () => {
    onTestFinished(instrument());
    const lock = a.lock('x', { reentrant: true });
    await lock.run(() => lock.run(() => trace.getTracer('test').startSpan('work').end()));
    const [waits, holds] = [telemetry.spans(WAIT), telemetry.spans(HOLD)];
    expect(holds.map((hold) => hold.parentSpanContext?.spanId)).toEqual(waits.map(idOf));
    expect(telemetry.spans('work').map((work) => work.parentSpanContext?.spanId)).toEqual(holds.map(idOf));
  });

  it('is an error and is counted if the lock is lost, but not if the client closes', async () => {
    await (await a.lock('x').acquire()).release();
    await Promise.all([a.lock('x').acquire(), b.lock('y').acquire()]);
    await cluster.expireSession(a);
    await b.close();
    const { UNSET, ERROR } = SpanStatusCode;
    expect(outcomes(HOLD)).toEqual([
      ['released', UNSET],
      ['lost', ERROR],
      ['closed', UNSET],
    ]);
    expect(await telemetry.points('latchkey.lock.lost')).toMatchObject([
      { value: 1, attributes: { 'error.type': 'SESSION_LOST' } },
    ]);
    expect(await telemetry.points(`${WAIT}.duration`)).toMatchObject([{ value: { count: 3 } }]);
    expect(await telemetry.points(`${HOLD}.duration`)).toMatchObject([1, 1, 1].map((count) => ({ value: { count } })));
  });

  it('still ends after the instrumentation has, which then leaves no subscriber', async () => {
    const lock = await a.lock('x').acquire();
    telemetry.stop();
    await lock.release();
    await a.lock('x').run(() => undefined);
    expect(telemetry.spans(HOLD)).toHaveLength(1);
    expect(
      ['wait:start', 'wait:end', 'hold:start', 'hold:end'].filter((name) => hasSubscribers(`latchkey:lock.${name}`)),
    ).toEqual([]);
  });
});

describe('configuration', () => {
  it('has a span for each write, without its value', async () => {
    const config = a.config('app');
    const { revision } = await config.set('limit', 'hidden');
    await config.get('limit');
    await config.set('limit', 'hidden', { ifRevision: 1, comment: 'stale' }).catch(() => undefined);
    await config.delete('limit', { comment: 'unused' });
    await settle();
    const write = (operation: string, outcome: object): object => ({
      'latchkey.config.namespace': 'app',
      'latchkey.config.key': 'limit',
      'latchkey.config.operation': operation,
      ...outcome,
    });
    expect(telemetry.spans('latchkey.config.write').map(({ attributes }) => attributes)).toEqual([
      write('set', { 'latchkey.config.revision': revision }),
      write('set', { 'error.type': 'REVISION_MISMATCH' }),
      write('delete', { 'latchkey.config.revision': revision + 1 }),
    ]);
  });

  it('reports how stale each live setting is', async () => {
    const staleness = (): Promise<unknown> => telemetry.points('latchkey.config.staleness');
    using live = await a.config('app').live('limits');
    live.on('error', () => undefined);
    const attributes = { 'latchkey.config.namespace': 'app', 'latchkey.config.path': 'limits' };
    expect(await staleness()).toMatchObject([{ value: 0, attributes }]);
    await cluster.partition(a);
    await cluster.advanceTime(5_000);
    expect(await staleness()).toMatchObject([{ value: expect.toSatisfy((seconds: number) => seconds > 4) }]);
    await cluster.heal();
  });
});

it('takes a lock although a subscriber has set a wrong traceparent', async () => {
  const spoil = (event: unknown): void => void ((event as LockWaitEvent).traceparent = 'wrong');
  subscribe('latchkey:lock.wait:start', spoil);
  onTestFinished(() => void unsubscribe('latchkey:lock.wait:start', spoil));
  await a.lock('x').acquire();
  expect((await a.kv.range({ prefix: 'locks/x/' })).entries.map((entry) => entry.text())).toEqual([
    '{"mode":"exclusive"}',
  ]);
});

it('the spans of a timed lock have its TTL, and tell a release elsewhere from a loss', async () => {
  const { id } = await a.timedLock('x', { ttlMs: HOUR_MS }).acquire();
  const next = b.timedLock('x', { ttlMs: 1_000 }).acquire();
  await settle();
  await (await b.timedLock('x', { ttlMs: HOUR_MS }).resume(id))?.release();
  await next;
  await cluster.advanceTime(1_000);
  expect(outcomes(HOLD)).toEqual([
    ['ended_elsewhere', SpanStatusCode.UNSET],
    ['lost', SpanStatusCode.ERROR],
  ]);
  expect(telemetry.spans(HOLD)[1]?.attributes).toMatchObject({
    'latchkey.lock.ttl_ms': 1_000,
    'latchkey.lock.remaining_ms': 0,
  });
  expect(linksOf(telemetry.spans(WAIT)[1])).toEqual([idOf(telemetry.spans(WAIT)[0])]);
});

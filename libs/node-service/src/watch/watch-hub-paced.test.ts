import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { errorBody } from '@latchkey/contracts';
import { atOnce, SHARE_MS } from '@latchkey/scheduler';
import { prefixRange, revision } from '@latchkey/state-machine';
import { LocalLog } from '../leases/lessor/test-support/local-log.js';
import { valueAtHand } from '../cluster/history/past-values.js';
import { keyOfText } from '../wire/key-text.js';
import { MAX_LARGE_SEND_BYTES } from './large-sends.js';
import type { WatchSink } from './watch.js';
import { WatchHub } from './watch-hub.js';

/** Every look at the clock takes `tickMs`, and a turn runs only on command. */
function world(tickMs: number) {
  let nowMs = 0;
  let deferred: (() => void)[] = [];
  const timers: [delayMs: number, callback: () => void][] = [];
  const clock = {
    nowMs: () => (nowMs += tickMs),
    wallTimeMs: () => 0,
    setTimer: (delayMs: number, callback: () => void) => (
      timers.push([delayMs, callback]),
      { cancel: () => undefined }
    ),
    defer: (callback: () => void) => void deferred.push(callback),
  };
  const log = new LocalLog();
  const hub = new WatchHub({ clock, reader: log.machine, past: { with: (_records, use) => use(valueAtHand) } });
  log.onApply((result) => hub.applied(result));
  const turn = () => {
    const due = deferred;
    deferred = [];
    for (const callback of due) callback();
    return due.length > 0;
  };
  const put = (keys: string[], byteCount = 1) =>
    log.apply(
      keys.map((key) => ({
        type: 'put',
        key: keyOfText(key),
        value: new Uint8Array(byteCount),
        leaseId: null,
        expectedModRevision: null,
        wantPrevious: false,
        keepValue: false,
        keepLease: false,
      })),
    );
  const watch = (fromRevision: number | null, copies = false) => {
    const sink = {
      isWritable: true,
      copiedBytes: copies ? 0 : undefined,
      revisions: [] as number[],
      deliver: (_watch, { content, byteCount }) => {
        if (sink.copiedBytes !== undefined) sink.copiedBytes += byteCount;
        if (content.type === 'events')
          for (const event of content.events)
            sink.revisions.push(event.type === 'put' ? event.record.modRevision : event.revision);
      },
    } satisfies WatchSink & { revisions: number[] } as {
      isWritable: boolean;
      copiedBytes: number | undefined;
      revisions: number[];
      deliver: WatchSink['deliver'];
    };
    hub.add({ id: 1, range: prefixRange(''), fromRevision, withPrevious: false, sink });
    return sink;
  };
  return { log, hub, timers, turn, put, watch };
}

it('gives each watch every revision once and in order, wherever the work is interrupted', async () => {
  const actions = fc.array(fc.constantFrom('put', 'large', 'turn', 'turn', 'turn', 'watch', 'resume', 'toggle'), {
    minLength: 40,
    maxLength: 120,
  });
  await fc.assert(
    fc.property(actions, (list) => {
      const { log, hub, turn, put, watch } = world(SHARE_MS);
      const watchers = [{ from: 2, sink: watch(null) }];
      for (const [index, action] of list.entries()) {
        const sink = watchers[index % watchers.length]?.sink ?? watch(null);
        if (action === 'put' || action === 'large') put(['a', 'b'], action === 'put' ? 1 : 140_000);
        if (action === 'turn') turn();
        if (action === 'watch') watchers.push({ from: log.machine.revision + 1, sink: watch(null) });
        if (action === 'resume') watchers.push({ from: 2, sink: watch(2) });
        if (action === 'toggle' && (sink.isWritable = !sink.isWritable)) hub.writable();
      }
      for (const { sink } of watchers) sink.isWritable = true;
      hub.writable();
      while (turn());
      for (const { from, sink } of watchers)
        expect(sink.revisions).toEqual(
          Array.from({ length: log.machine.revision - from + 1 }, (_, index) => from + index),
        );
    }),
    { numRuns: 30 },
  );
});

it('spreads a fan-out over turns, and holds back large copies until others were read', () => {
  const { timers, turn, put, watch } = world(0.1);
  const sinks = Array.from({ length: 200 }, () => watch(null, true));
  const servedCount = () => sinks.filter(({ revisions }) => revisions.length > 0).length;
  put(['a'], 512 * 1024);
  turn();
  expect(servedCount()).toBeLessThan(100);
  while (turn());
  expect(servedCount()).toBe(MAX_LARGE_SEND_BYTES / (512 * 1024));
  for (const sink of sinks) sink.copiedBytes = 0;
  for (const [delayMs, callback] of timers.splice(0)) if (delayMs < 1_000) callback();
  while (turn());
  expect(servedCount()).toBe(200);
});

it('reads a range as of one revision, whatever is written between its steps', () => {
  const { log, put } = world(0);
  const keys = Array.from({ length: 9_000 }, (_, index) => `k${index}`);
  put(keys);
  const query = { range: prefixRange('k'), limit: 0, revision: revision(log.machine.revision), keysOnly: false };
  const expected = log.machine.range({ ...query, revision: null });
  const steps = log.machine.rangeSteps(query);
  for (const digit of [8, 1, 5]) {
    expect(steps.next().done).toBe(false);
    log.apply([{ type: 'delete', range: prefixRange(`k${digit}`), expectedModRevision: null, wantPrevious: false }]);
    put([`k${digit}0`, `k${digit}new`]);
  }
  expect(atOnce(steps)).toEqual(expected);
});

it('ends a watch whose sink cannot take a whole revision', () => {
  const { hub, turn, put } = world(0);
  const messages: unknown[] = [];
  const sink: WatchSink = {
    isWritable: true,
    maxMessageBytes: 100_000,
    deliver: (_watch, { content }) => messages.push(content),
  };
  hub.add({ id: 1, range: prefixRange(''), fromRevision: null, withPrevious: false, sink });
  put(['a'], 100_000);
  while (turn());
  expect(messages).toMatchObject([{ type: 'created' }, { type: 'ended', error: { code: 'TOO_LARGE' } }]);
});

it('checks many watches in steps after a change of access, and gives a denied one no further event', () => {
  const { hub, turn, put } = world(SHARE_MS);
  let isDenied = false;
  const received = Array.from({ length: 5_000 }, (_, id) => {
    const types: string[] = [];
    const sink: WatchSink = { isWritable: true, deliver: (_watch, { content }) => void types.push(content.type) };
    const denial = () => (isDenied && id % 2 === 1 ? errorBody('PERMISSION_DENIED', 'revoked') : null);
    hub.add({
      id,
      range: prefixRange(id < 4_990 ? 'other' : ''),
      fromRevision: null,
      withPrevious: false,
      sink,
      denial,
    });
    return types;
  });
  isDenied = true;
  hub.accessChanged();
  put(['a']);
  while (!received.at(-2)?.includes('events')) turn();
  expect(received.at(-11)).toEqual(['created']);
  while (turn());
  expect(received.slice(-12).map((types) => types.join())).toEqual([
    'created',
    'created,ended',
    ...Array.from({ length: 5 }, () => ['created,events', 'created,ended']).flat(),
  ]);
  expect(hub.size).toBe(2_500);
});

it.each([
  ['waits for its client', null],
  ['reads the history', 2],
])('gives no event to a watch that loses access while it %s', (_, fromRevision) => {
  const { hub, turn, put } = world(SHARE_MS);
  let isDenied = false;
  const types: string[] = [];
  const deliver: WatchSink['deliver'] = (_watch, { content }) => void types.push(content.type);
  const sink = { isWritable: false, deliver };
  const denial = () => (isDenied ? errorBody('PERMISSION_DENIED', 'revoked') : null);
  put(['a']);
  hub.add({ id: 1, range: prefixRange(''), fromRevision, withPrevious: false, sink, denial });
  put(['b']);
  while (turn());
  isDenied = true;
  hub.accessChanged();
  put(['c']);
  sink.isWritable = true;
  hub.writable();
  while (turn());
  expect([types, hub.size]).toEqual([['created', 'ended'], 0]);
});

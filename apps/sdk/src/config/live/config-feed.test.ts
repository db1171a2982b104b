import { SECRET_MASK, type WireEvent, type WireRecord } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import { microtasksDone } from '../../../../../test/support/virtual-clock.js';
import { toJsonBytes } from '../../kv/text-codec.js';
import { track } from '../../test-support/client-world.js';
import { refused } from '../../test-support/lease-world.js';
import { ManualRequests } from '../../test-support/manual-requests.js';
import { Subscription, type SubscriptionOptions } from '../../watch/subscription.js';
import { contentOf, isLater, NamespaceFeed, readNamespaceRecords, type FeedParts } from './config-feed.js';

const SECRET = Buffer.from('latchkey:secret:6fe6033a9d53554e:…');
const RANGE = { prefix: 'config/app/' };

const record = (key: string, revision: number, value: Uint8Array = toJsonBytes(revision)): WireRecord => ({
  ...{ key: `config/app/${key}`, value, lease: null, version: 1, updatedAtMs: 1_000 },
  ...{ createRevision: revision, modRevision: revision },
});
const put = (...args: Parameters<typeof record>): WireEvent => ({
  type: 'put',
  record: record(...args),
  previous: null,
});
const remove = (key: string, revision: number): WireEvent => ({
  type: 'delete',
  key: `config/app/${key}`,
  revision,
  previous: null,
});
const setting = (key: string, value: unknown) => ({ key, value, namespace: 'app', updatedAt: new Date(1_000) });

/** A feed of the namespace `app`, without the key `other`. */
function feedOf(reveal = false) {
  const requests = new ManualRequests();
  const subscriptions: Subscription[] = [];
  const host = { open: vi.fn(), openLater: vi.fn(), shut: vi.fn(), ended: vi.fn() };
  const subscribe = vi.fn((options: SubscriptionOptions) =>
    subscriptions.at(subscriptions.push(new Subscription(options, host)) - 1),
  );
  const history = { epoch: 3 };
  const parts: FeedParts = {
    ...{ requests: requests.port, watches: Object({ history, subscribe }), reveal },
    rangeOf: (prefix) => ({ prefix }),
    includes: (key) => key !== 'other',
  };
  const feed = new NamespaceFeed(parts, 'app');
  const read = (revision: number, ...records: WireRecord[]) => requests.respond('range', { revision, records });
  const tell = (revision: number, ...events: WireEvent[]) => {
    subscriptions.at(-1)?.receive({ type: 'events', revision, events });
    return microtasksDone();
  };
  const open = async (...records: WireRecord[]) => (await Promise.all([feed.next(), read(5, ...records)]))[0];
  return { parts, feed, requests, subscriptions, subscribe, history, read, tell, open };
}

describe('the feed of a namespace', () => {
  it('begins with one revision, and watches from the next in the same history', async () => {
    const { feed, subscribe, history, read } = feedOf();
    const first = feed.next();
    history.epoch = 4;
    await read(5, record('a', 2), record('other', 3));
    expect(await first).toEqual({ revision: 5, historyEpoch: 3, settings: [setting('a', 2)], keyCount: 1 });
    expect(subscribe.mock.calls).toMatchObject([[{ range: RANGE, fromRevision: 6, historyEpoch: 3 }]]);
  });

  it('makes one state of all the changes that arrive together, and leaves earlier states as they were', async () => {
    const { feed, tell, open } = feedOf();
    const first = await open(record('a', 2), record('b', 2));
    const next = track(feed.next());
    await tell(6, put('other', 6));
    expect(next.state).toBe('pending');
    await tell(9, put('a', 7), remove('b', 7), put('c', 8), put('other', 9));
    expect(next.value).toEqual({
      revision: 8,
      historyEpoch: 3,
      settings: [setting('a', 7), setting('c', 8)],
      keyCount: 2,
    });
    expect(first?.settings).toEqual([setting('a', 2), setting('b', 2)]);
  });

  it('replaces all settings after a compaction or a restore', async () => {
    const { parts, feed, subscriptions, history, read, open } = feedOf();
    await open(record('a', 2));
    // As for a live object of one path, which lacks the namespace's root.
    Object.assign(parts, { includes: (key: string) => key.length === 1 });
    const next = feed.next();
    history.epoch = 4;
    subscriptions[0]?.end(refused('COMPACTED'));
    await read(3, record('b', 3), record('other', 3));
    expect(await next).toEqual({ revision: 3, historyEpoch: 4, settings: [setting('b', 3)], keyCount: 1 });
  });

  it('reveals only its own secrets, and marks them', async () => {
    const { feed, requests, read, tell } = feedOf(true);
    const reveal = (value: string) => requests.respond('configReveal', { secrets: [{ value: toJsonBytes(value) }] });
    const first = feed.next();
    await read(5, record('other', 2, SECRET), record('a', 2, SECRET));
    await reveal('one');
    expect((await first)?.settings).toEqual([{ ...setting('a', 'one'), secret: true }]);
    const next = feed.next();
    await tell(6, put('a', 6, SECRET));
    await reveal('two');
    expect((await next)?.settings).toEqual([{ ...setting('a', 'two'), secret: true }]);
  });

  it('carries a changed secret that it may not reveal as the mask', async () => {
    const { feed, open, tell } = feedOf();
    await open();
    const next = feed.next();
    await tell(6, put('a', 6, SECRET));
    expect((await next)?.settings).toEqual([{ ...setting('a', SECRET_MASK), secret: true }]);
  });

  it('is at rest only while it waits for a write', async () => {
    const { feed, subscriptions, open } = feedOf();
    expect(feed.isAtRest).toBe(false);
    await open();
    subscriptions[0]?.receive({ type: 'created', revision: 5 });
    expect(feed.isAtRest).toBe(false);
    void feed.next();
    expect(feed.isAtRest).toBe(true);
  });

  it.each(['before', 'after'])('ends its watch if it is stopped %s its first state', async (when) => {
    const { feed, subscriptions, open } = feedOf();
    if (when === 'before') feed.stop();
    await open();
    if (when === 'after') feed.stop();
    expect([subscriptions[0]?.wantsEvents, await feed.next()]).toEqual([false, null]);
  });

  it('can be compared with the keys of the cluster', async () => {
    const { parts, requests, read } = feedOf();
    const [snapshot] = await Promise.all([readNamespaceRecords(parts, 'app', { keysOnly: true }), read(5)]);
    expect([snapshot.revision, requests.last('range').request]).toMatchObject([5, { range: RANGE, keysOnly: true }]);
  });
});

it('orders states by their history, and then by their revision', () => {
  const positions = [
    [0, 5],
    [0, 6],
    [1, 2],
    [1, 3],
  ].map(([historyEpoch = 0, revision = 0]) => ({ historyEpoch, revision }));
  for (const [index, one] of positions.entries())
    expect(positions.map((other) => isLater(one, other))).toEqual(positions.map((_, each) => index > each));
});

it('takes settings for equal whatever their order and revision, but not if anything else differs', () => {
  const [a, b, c] = [setting('a', 1), setting('b', 1), setting('c', 1)];
  const same = [
    [a, b, c],
    [c, b, a],
    [b, c, a],
  ].map((settings, revision) => contentOf({ revision, settings }));
  const changes = [{}, { key: 'b' }, { value: 2 }, { namespace: 'base' }, { secret: true } as const];
  const different = changes.map((change) => contentOf({ revision: 1, settings: [{ ...a, ...change }] }));
  expect([new Set(same).size, new Set(different).size]).toEqual([1, changes.length]);
});

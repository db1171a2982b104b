import type { WireEvent, WireRecord } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import { chances } from '../../../../test/support/chances.js';
import { microtasksDone } from '../../../../test/support/virtual-clock.js';
import { ClientClosedError } from '../errors/latchkey-error.js';
import { toJsonBytes } from '../kv/text-codec.js';
import { A_MOMENT_MS, ClientWorld, track } from '../test-support/client-world.js';
import { refused } from '../test-support/lease-world.js';
import { ManualRequests, openPromise } from '../test-support/manual-requests.js';
import { Subscription, type SubscriptionOptions } from '../watch/subscription.js';
import { observeElection } from './election-observer.js';

const PREFIX = 'elections/e/';
const DONE = { done: true, value: undefined };

it.each([1, 2, 3])('shows each leader and proclamation of a random history once, in order (seed %i)', async (seed) => {
  const [world, chance] = [new ClientWorld(), chances(seed)];
  const { store } = world.cluster;
  const { client } = await world.connect();
  const leaders = client.election('e').observe();
  await world.finish(leaders.opened);
  const expected: object[] = [];
  let lastRevision = 0;
  for (let step = 0; step < 80; step += 1) {
    const leases = Array.from({ length: 1 + chance(2) }, () => `${1 + chance(4)}`.padStart(16, '0'));
    if (chance(3) === 0) store.delete([...new Set(leases)].map((lease) => PREFIX + lease));
    else store.put(PREFIX + leases[0], toJsonBytes(step), chance(8) === 0 ? null : leases[0]);
    const oldest = store.queue('elections', 'e').find(({ lease }) => lease !== null);
    const { createRevision: fencingToken, modRevision: revision = 0, lease, value } = oldest ?? {};
    if (value && revision !== lastRevision)
      expected.push({ fencingToken, revision, lease, value: Number(Buffer.from(value)) });
    lastRevision = revision;
    if (chance(10) === 0) await world.clock.advance(A_MOMENT_MS);
  }
  const seen = await world.finish(Promise.all(expected.map(() => leaders.next())), 60_000);
  expect(seen.map(({ value }) => value)).toMatchObject(expected);
  await expect(world.finish(leaders.next())).rejects.toThrow('still pending');
});

const candidate = (name: string, revision: number, fields: Partial<WireRecord> = {}): WireRecord => ({
  ...{ key: PREFIX + name, lease: name, value: toJsonBytes(name), version: 1, updatedAtMs: 0 },
  ...{ createRevision: revision, modRevision: revision },
  ...fields,
});

/** An observer whose reads and watches the test serves. */
function observer(signal?: AbortSignal) {
  const requests = new ManualRequests();
  const subscriptions: Subscription[] = [];
  const host = { open: vi.fn(), openLater: vi.fn(), shut: vi.fn(), ended: vi.fn() };
  const paused = openPromise();
  const watches = {
    pause: () => paused.promise,
    subscribe: (options: SubscriptionOptions) =>
      subscriptions.at(subscriptions.push(new Subscription(options, host)) - 1),
  };
  const instances = { named: async (leaders: unknown) => leaders };
  const parts = { requests: requests.port, watches, instances, name: 'e', ...(signal && { signal }) };
  const leaders = observeElection(Object(parts));
  return {
    ...{ requests, subscriptions, paused, leaders },
    read: (revision: number, ...records: WireRecord[]) => requests.respond('range', { revision, records }),
    tell: (revision: number, ...events: WireEvent[]) =>
      subscriptions.at(-1)?.receive({ type: 'events', revision, events }),
    end: (error: Error) => (subscriptions.at(-1)?.end(error), microtasksDone()),
  };
}

describe('the leader', () => {
  it.each<[string, WireRecord, object]>([
    ['has the oldest key', candidate('z', 3), { lease: 'z', value: 'z' }],
    ['is the first of two that are equally old', candidate('aa', 5), { lease: 'a' }],
    ['may leave out leading zeros', candidate('10', 3, { lease: '0010' }), { lease: '10' }],
    ['leaves out no other zeros', candidate('1', 3, { lease: '10' }), { lease: 'a' }],
    ['is attached to its lease', candidate('z', 3, { lease: null }), { lease: 'a' }],
    ['is of this election', candidate('other/z', 3, { lease: 'z' }), { lease: 'a' }],
    ['may proclaim any bytes', candidate('z', 3, { value: Buffer.from('{') }), { lease: 'z', value: null }],
  ])('%s', async (_, record, expected) => {
    const { leaders, read } = observer();
    const next = leaders.next();
    await read(9, candidate('a', 5), record, candidate('b', 7));
    expect((await next).value).toMatchObject(expected);
  });
});

describe('an observer', () => {
  it('reads once for its opening and its first leader, and is open when its watch is', async () => {
    const { leaders, requests, subscriptions, read } = observer();
    expect(requests.sent).toEqual([]);
    const opened = track(leaders.opened);
    expect(requests.last('range').options?.awaitsResponse?.()).toBe(true);
    await read(9, candidate('a', 5));
    expect([opened.state, subscriptions[0]?.request()]).toEqual([
      'pending',
      { range: { prefix: PREFIX }, fromRevision: 10 },
    ]);
    subscriptions[0]?.receive({ type: 'created', revision: 9 });
    expect((await leaders.next()).value?.lease).toBe('a');
    await leaders.opened;
    expect(requests.sent).toHaveLength(1);
  });

  it('shows no candidate that is removed in the same revision as the leader', async () => {
    const { leaders, read, tell } = observer();
    const seen = Promise.all([leaders.next(), leaders.next()]);
    await read(9, candidate('a', 5), candidate('b', 6), candidate('c', 7));
    tell(
      10,
      ...['a', 'b'].map((name) => ({ type: 'delete', key: PREFIX + name, revision: 10, previous: null }) as const),
    );
    expect((await seen).map(({ value }) => value?.lease)).toEqual(['a', 'c']);
  });

  it('goes on with the present leader after a compaction and an outage, and repeats none', async () => {
    const { leaders, requests, paused, read, end, tell } = observer();
    const seen = [leaders.next(), leaders.next(), leaders.next()].map(track);
    await read(9, candidate('a', 5), candidate('b', 6));
    await end(refused('COMPACTED'));
    await read(19, candidate('a', 5), candidate('b', 6));
    await end(refused('COMPACTED'));
    await requests.respond('range', refused('UNAVAILABLE'));
    expect(requests.open).toEqual([]);
    paused.resolve();
    await read(29, candidate('c', 25));
    tell(30, { type: 'put', record: candidate('c', 25, { modRevision: 30 }), previous: null });
    await microtasksDone();
    expect(seen.map(({ value }) => Object(value).value?.revision)).toEqual([5, 25, 30]);
  });

  it.each(['its read', 'its watch'])('ends with a refusal of %s, and quietly at a close', async (what) => {
    const denied = refused('PERMISSION_DENIED');
    for (const error of [denied, new ClientClosedError()]) {
      const { leaders, requests, read, end } = observer();
      const next = track(leaders.next());
      await (what === 'its read' ? requests.respond('range', error) : read(9).then(() => end(error)));
      expect([next.value, requests.open]).toEqual([error === denied ? denied : DONE, []]);
    }
  });

  describe.each(['a return', 'its signal'])('that is ended by %s', (how) => {
    function endable() {
      const stop = new AbortController();
      const world = observer(stop.signal);
      return { ...world, stop: () => (how === 'a return' ? void world.leaders.return() : stop.abort()) };
    }

    it('before it has begun requests nothing', async () => {
      const { leaders, requests, stop } = endable();
      stop();
      const [opened, next] = [track(leaders.opened), track(leaders.next())];
      await microtasksDone();
      expect([opened.state, next.value, requests.sent]).toEqual(['resolved', DONE, []]);
    });

    it('during its read waits no longer for it, and leaves no watch', async () => {
      const { leaders, requests, subscriptions, read, stop } = endable();
      const next = leaders.next();
      await microtasksDone();
      const isAwaited = () => requests.last('range').options?.awaitsResponse?.();
      expect([isAwaited(), stop(), isAwaited()]).toEqual([true, undefined, false]);
      await read(9);
      expect([await next, subscriptions.filter(({ wantsEvents }) => wantsEvents)]).toEqual([DONE, []]);
    });

    it('while it waits for a leader ends its watch', async () => {
      const { leaders, subscriptions, read, stop } = endable();
      const next = track(leaders.next());
      await read(9);
      stop();
      await microtasksDone();
      expect([next.value, subscriptions[0]?.wantsEvents]).toEqual([DONE, false]);
    });
  });
});

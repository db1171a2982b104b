import type { WireEvent } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { ClientClosedError, LockNotHeldError } from '../errors/latchkey-error.js';
import { refused } from '../test-support/lease-world.js';
import { ManualRequests } from '../test-support/manual-requests.js';
import { Subscription, type SubscriptionOptions } from '../watch/subscription.js';
import { EntryWatches, MAX_WATCHED_ENTRIES, WATCH_ROUND_MS } from './entry-watches.js';
import { HeldEntry } from './held-entry.js';

const OWN = { createRevision: 5, modRevision: 6, lease: 'me' };
const HOST = { open: () => undefined, openLater: () => undefined, shut: () => undefined, ended: () => undefined };
const OTHER_ENTRIES = [
  ['a newer entry', { ...OWN, createRevision: 8 }],
  ['the entry of another lease', { ...OWN, lease: 'other' }],
] as const;

const put = (record: object, modRevision: number): WireEvent =>
  Object({ type: 'put', record: { ...record, modRevision } });

/** A client on a node that pushes no evictions. */
function holder() {
  const [clock, requests] = [new VirtualClock({ isForSdk: true }), new ManualRequests()];
  const held = new Set<HeldEntry>();
  const subscriptions: Subscription[] = [];
  const subscribe = vi.fn((options: SubscriptionOptions) =>
    subscriptions.at(subscriptions.push(new Subscription(options, HOST)) - 1),
  );
  const watches = { room: 1_000, subscribe };
  const rounds = new EntryWatches({ clock, requests: requests.port, watches: Object(watches), held: () => held });
  const hold = (name: string, parts: object = {}): HeldEntry => {
    const lease = { id: 'me', isLive: true };
    const ends = { giveBack: async () => void held.delete(entry), lost: () => held.delete(entry) };
    const entry: HeldEntry = new HeldEntry(Object({ space: 'locks', name, lease, fencingToken: 5, ...ends, ...parts }));
    held.add(entry);
    rounds.start();
    return entry;
  };
  const pass = (count: number) => clock.advance(count * WATCH_ROUND_MS);
  const read = (record: object | null) => requests.respond('get', { revision: 10, record });
  const tell = (...events: WireEvent[]) => {
    subscriptions.at(-1)?.receive({ type: 'events', revision: 10, events });
    return clock.advance(0);
  };
  const keysRead = () => requests.sent.map(({ request }) => Object(request).key);
  return { clock, requests, watches, subscriptions, rounds, hold, pass, read, tell, keysRead };
}

/** The holder of one entry, whose first read waits for its response. */
async function reading() {
  const parts = holder();
  const entry = parts.hold('a');
  await parts.pass(2);
  return { ...parts, entry };
}

describe('the rounds over held entries', () => {
  it('read an entry once, in its second round, and then rest', async () => {
    const { clock, hold, pass, keysRead } = holder();
    hold('a');
    const brief = hold('brief');
    await pass(1);
    await brief.release();
    hold('b', { kind: { caller: 'c1' } });
    hold('c', { kind: {} });
    hold('d', { space: 'elections' });
    await pass(0.999);
    expect(keysRead()).toEqual([]);
    await pass(0.001);
    expect(keysRead()).toEqual(['locks/a/me']);
    await pass(1);
    expect(keysRead()).toEqual(['locks/a/me', 'locks/b/me.c1', 'locks/c/me', 'elections/d/me']);
    expect(clock.armedTimerCount).toBe(0);
  });

  it('are not put off by further grants', async () => {
    const { hold, pass, keysRead } = holder();
    for (const name of 'abcd') {
      hold(name);
      await pass(0.5);
    }
    expect(keysRead()).toEqual(['locks/a/me', 'locks/b/me']);
  });

  it('leave no timer when stopped, and can start again', async () => {
    const { clock, rounds, hold, pass, keysRead } = holder();
    rounds.stop();
    hold('a');
    rounds.stop();
    expect(clock.armedTimerCount).toBe(0);
    rounds.start();
    await pass(2);
    expect(keysRead()).toHaveLength(1);
  });

  it('watch a limited number of entries, and the next when one ends', async () => {
    const { hold, pass, read, keysRead } = holder();
    const entries = Array.from({ length: MAX_WATCHED_ENTRIES + 2 }, (_, index) => hold(`n${index}`));
    await pass(4);
    expect(keysRead()).toHaveLength(MAX_WATCHED_ENTRIES);
    await read(OWN);
    await entries[0]?.release();
    await pass(4);
    expect(keysRead().slice(MAX_WATCHED_ENTRIES)).toEqual([`locks/n${MAX_WATCHED_ENTRIES}/me`]);
  });

  it('take only the watches that the client has room for', async () => {
    const { watches, hold, pass, read, keysRead } = holder();
    for (const name of 'abcd') hold(name);
    for (const [room, count] of [
      [0, 0],
      [2, 2],
      [1, 3],
    ] as const) {
      const before = keysRead().length;
      watches.room = room;
      await pass(1);
      expect(keysRead()).toHaveLength(count);
      for (let index = before; index < count; index += 1) await read(OWN);
    }
  });
});

describe('an entry that has been held for a while', () => {
  it.each([['nothing', null] as const, ...OTHER_ENTRIES])('is lost if its key holds %s', async (_, record) => {
    const { entry, subscriptions, read } = await reading();
    await read(record);
    expect([entry.signal.reason, subscriptions]).toEqual([expect.any(LockNotHeldError), []]);
  });

  it('is watched from the revision after the read, with a watch that gives way to the application', async () => {
    const { entry, watches, read } = await reading();
    await read(OWN);
    expect(watches.subscribe.mock.calls).toEqual([
      [{ range: { key: 'locks/a/me' }, fromRevision: 11, givesWay: true, signal: entry.signal }],
    ]);
  });

  it.each<[string, WireEvent]>([
    ['a deletion', { type: 'delete', key: 'locks/a/me', revision: 13, previous: null }],
    ...OTHER_ENTRIES.map(([what, record]): [string, WireEvent] => [what, put(record, 13)]),
  ])('outlasts a new value, and is lost by %s amid other events', async (_, event) => {
    const { entry, subscriptions, read, tell } = await reading();
    await read(OWN);
    await tell(put(OWN, 11));
    expect(entry.signal.aborted).toBe(false);
    await tell(put(OWN, 12), event, put(OWN, 14));
    expect([entry.signal.reason, subscriptions[0]?.wantsEvents]).toEqual([expect.any(LockNotHeldError), false]);
  });

  it.each(['read', 'watch'])('is kept when its %s fails, and is checked again', async (step) => {
    const { entry, requests, subscriptions, pass, read } = await reading();
    if (step === 'read') await requests.respond('get', refused('UNAVAILABLE'));
    else await read(OWN).then(() => subscriptions[0]?.end(refused('COMPACTED')));
    await pass(2);
    expect(entry.signal.aborted).toBe(false);
    await read(null);
    expect(entry.signal.reason).toBeInstanceOf(LockNotHeldError);
  });

  it('is not called revoked, and gets no further round, when a closing client ends its watch', async () => {
    const { clock, entry, subscriptions, pass, read } = await reading();
    await read(OWN);
    subscriptions[0]?.end(null);
    await pass(0);
    expect([entry.signal.aborted, clock.armedTimerCount]).toEqual([false, 0]);
  });

  it.each([{ record: OWN }, { record: null }, new ClientClosedError()])(
    'leaves no watch or timer if it is released during the read (%#)',
    async (response) => {
      const { clock, entry, requests, subscriptions } = await reading();
      await entry.release();
      await requests.respond('get', response instanceof Error ? response : { revision: 10, ...response });
      const open = subscriptions.filter(({ wantsEvents }) => wantsEvents);
      expect([entry.isReleased, open, clock.armedTimerCount]).toEqual([true, [], 0]);
    },
  );
});

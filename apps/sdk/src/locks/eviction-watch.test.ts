import type { WatchMessage } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import { refusal } from '../test-support/fake-store.js';
import { LeaseWorld, refused } from '../test-support/lease-world.js';
import { ManualRequests } from '../test-support/manual-requests.js';
import { EvictionWatch } from './eviction-watch.js';

/** A watch for a session that holds the entries with the tokens 3, 5 and 7. Its first request waits for a response. */
async function watching() {
  const [leases, requests] = [new LeaseWorld(), new ManualRequests()];
  const lease = await leases.grant(10_000);
  const lost = new Set<number>();
  const held = [3, 5, 7].map((fencingToken) => ({
    fencingToken,
    parts: { lease },
    lose: () => lost.add(fencingToken),
  }));
  const fallBack = vi.fn<() => void>();
  const watch = new EvictionWatch({ requests: requests.port, held: Object(held), refused: fallBack });
  watch.follow(lease);
  expect(requests.sent).toEqual([]);
  watch.connected();
  const tell = (message: WatchMessage, id = requests.sent.length): void => watch.frame([[id, message]]);
  return {
    ...{ leases, requests, lease, lost, fallBack, watch, tell },
    snapshot: (revision: number, fencingTokens: number[] | null) =>
      requests.respond('watchEvictions', { revision, fencingTokens }),
    evict: (tokens: number[], id?: number) => {
      const events = [{ previous: null }, ...tokens.map((createRevision) => ({ previous: { createRevision } }))];
      tell({ type: 'events', revision: 1, events: Object(events) }, id);
    },
    reconnect: () => (watch.disconnected(), watch.connected()),
  };
}

describe('an entry that is taken away', () => {
  it('is lost at once, and is known as evicted if its grant comes later', async () => {
    const { requests, lease, lost, watch, snapshot, evict, tell } = await watching();
    await snapshot(2, []);
    evict([3], 99);
    tell({ type: 'progress', revision: 9 });
    evict([5, 9]);
    expect([[...lost], watch.isEvicted(lease, 9), watch.isEvicted(lease, 8)]).toEqual([[5], true, false]);
    const request = { op: 'watchEvictions', lease: lease.id };
    expect(requests.sent).toMatchObject([{ request, options: { deadlineMs: Infinity } }]);
  });

  it.each([
    [5, [3], [5]],
    [4, [], [3]],
    [9, null, []],
  ])('while no watch was open is missing at revision %i from %j', async (revision, tokens, expected) => {
    const { lost, snapshot } = await watching();
    await snapshot(revision, tokens);
    expect([...lost]).toEqual(expected);
  });

  it('stays evicted through the response of any node, however far behind', async () => {
    const { lease, watch, snapshot, evict, reconnect } = await watching();
    evict([3, 5, 7]);
    await snapshot(5, [1, 2, 3]);
    const evicted = () => [1, 2, 3, 4, 5, 6, 7].filter((token) => watch.isEvicted(lease, token));
    expect(evicted()).toEqual([3, 4, 5, 7]);
    reconnect();
    await snapshot(4, [1, 2, 3, 4]);
    expect(evicted()).toEqual([3, 4, 5, 7]);
    reconnect();
    await snapshot(5, [1, 3]);
    expect(evicted()).toEqual([2, 3, 4, 5, 7]);
  });

  it('says nothing about the entries of another session', async () => {
    const { leases, lease, watch, snapshot, evict } = await watching();
    await snapshot(5, []);
    evict([7]);
    const next = await leases.grant(10_000);
    expect(watch.isEvicted(next, 5)).toBe(false);
    watch.follow(next);
    expect([watch.isEvicted(next, 5), watch.isEvicted(next, 7), watch.isEvicted(next, 0)]).toEqual([
      false,
      false,
      true,
    ]);
    await snapshot(9, []);
    expect([watch.isEvicted(lease, 5), watch.isEvicted(next, 5)]).toEqual([false, true]);
  });
});

describe('the watch', () => {
  it('is opened again when the node ends it, unless the session is gone', async () => {
    const { requests, lease, tell, reconnect } = await watching();
    tell({ type: 'ended', error: refusal('UNAVAILABLE') });
    expect([requests.sent.length, lease.isLive]).toEqual([2, true]);
    tell({ type: 'ended', error: refusal('LEASE_NOT_FOUND') });
    reconnect();
    expect([requests.sent.length, lease.isLive]).toEqual([2, false]);
  });

  it('needs a connection and a session', async () => {
    const { requests, lease, watch } = await watching();
    watch.disconnected();
    watch.follow(lease);
    new EvictionWatch({ requests: requests.port, held: [], refused: vi.fn() }).connected();
    expect(requests.sent).toHaveLength(1);
  });

  it('leaves the work to a fallback while a node refuses it, but not for a lost connection', async () => {
    const { requests, watch, fallBack, snapshot, reconnect } = await watching();
    reconnect();
    await requests.respond('watchEvictions', refused('UNAVAILABLE'));
    expect([watch.isRefused, fallBack.mock.calls]).toEqual([false, []]);
    await requests.respond('watchEvictions', refused('INVALID_ARGUMENT'));
    expect([watch.isRefused, fallBack.mock.calls]).toEqual([true, [[]]]);
    reconnect();
    await snapshot(1, []);
    expect(watch.isRefused).toBe(false);
  });

  it('is opened again to forget more than 10,000 evictions', async () => {
    const { requests, snapshot, evict, tell } = await watching();
    const tokens = Array.from({ length: 10_001 }, (_, index) => 11 + index);
    evict(tokens.slice(1));
    expect(requests.sent).toHaveLength(1);
    evict([11]);
    tell({ type: 'progress', revision: 9 });
    expect(requests.sent).toHaveLength(2);
    await snapshot(1, []);
    await snapshot(10_011, []);
    evict(tokens.slice(1).map((token) => token + 20_000));
    expect(requests.sent).toHaveLength(2);
  });
});

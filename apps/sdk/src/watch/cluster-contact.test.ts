import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { track } from '../test-support/client-world.js';
import { refused, SuspendableClock } from '../test-support/lease-world.js';
import { ManualRequests } from '../test-support/manual-requests.js';
import { ClusterContact, PAUSE_MS, PROOF_INTERVAL_MS } from './cluster-contact.js';

/** A contact with one follower, since the time 0. It is now 1,000. */
async function followed() {
  const [clock, requests, wake] = [new SuspendableClock(), new ManualRequests(), vi.fn<() => void>()];
  const contact = new ClusterContact(requests.port, clock);
  const unfollow = contact.follow(wake);
  await clock.advance(1_000);
  return { clock, requests, contact, wake, unfollow };
}

describe('the contact with the cluster', () => {
  it('is unbroken from its start, while the process runs', async () => {
    const { clock, contact } = await followed();
    await clock.advance(10_000);
    contact.leaderKnown(true);
    expect([contact.nowMs(), contact.resumedAtMs]).toEqual([11_000, 0]);
    expect([contact.isUnbrokenSince(0), contact.isUnbrokenSince(-1)]).toEqual([true, false]);
  });

  it.each([
    ['freeze', PAUSE_MS - 1, 999 + PAUSE_MS, true],
    ['freeze', PAUSE_MS, 1_000 + PAUSE_MS, false],
    ['suspend', PAUSE_MS, 1_000 + PAUSE_MS, false],
    ['suspend', 251, 1_251, true],
    ['suspend', 250, 1_000, true],
    ['suspend', -5_000, 1_000, true],
  ] as const)('after a %s of %i ms is at %i ms, and unbroken: %s', async (pause, ms, nowMs, isUnbroken) => {
    const { clock, contact } = await followed();
    clock[pause](ms);
    expect([contact.nowMs(), contact.isUnbrokenSince(1_000), contact.isUnbrokenSince(nowMs)]).toEqual([
      nowMs,
      isUnbroken,
      true,
    ]);
    expect(contact.resumedAtMs).toBe(isUnbroken ? 0 : nowMs);
  });

  it('needs no wall clock', () => {
    const clock = new VirtualClock();
    const contact = new ClusterContact(new ManualRequests().port, clock);
    expect([contact.resumedAtMs, contact.isUnbrokenSince(-1), contact.nowMs()]).toEqual([-Infinity, true, 0]);
    clock.freeze(1_000);
    expect(contact.nowMs()).toBe(1_000);
  });

  it.each([
    [250, true],
    [251, false],
  ])('is broken without a leader, and unbroken after %i ms of that: %s', async (ms, isUnbroken) => {
    const { clock, contact, wake } = await followed();
    wake.mockClear();
    contact.leaderKnown(false);
    await clock.advance(ms);
    contact.leaderKnown(false);
    expect([contact.hasLeader, contact.isUnbrokenSince(2_000), wake.mock.calls]).toEqual([false, false, []]);
    contact.leaderKnown(true);
    await clock.advance(0);
    expect([contact.isUnbrokenSince(1_000), contact.resumedAtMs, wake.mock.calls]).toEqual([
      isUnbroken,
      1_000 + ms,
      [[]],
    ]);
  });

  it('wakes its followers twice a second, and keeps no timer without them', async () => {
    const { clock, contact, wake, unfollow } = await followed();
    const second = vi.fn<() => void>();
    const unfollowSecond = contact.follow(second);
    unfollow();
    await clock.advance(1_000);
    expect([wake.mock.calls.length, second.mock.calls.length]).toEqual([2, 2]);
    unfollowSecond();
    for (const isKnown of [false, true]) contact.leaderKnown(isKnown);
    expect(clock.armedTimerCount).toBe(0);
    expect(() => contact.close()).not.toThrow();
  });

  it('wakes no follower after its close', async () => {
    const { clock, contact, wake } = await followed();
    wake.mockClear();
    contact.close();
    for (const isKnown of [false, true]) contact.leaderKnown(isKnown);
    await clock.advance(1_000);
    expect(wake).not.toHaveBeenCalled();
  });
});

describe('a confirmation', () => {
  it.each([true, false])(
    'has the time of its request, which is shared for three seconds; followed: %s',
    async (isFollowed) => {
      const { clock, requests, contact, unfollow } = await followed();
      if (!isFollowed) unfollow();
      const confirming = (contact.onConfirming = vi.fn<() => void>());
      const times = [contact.confirm()];
      for (const ms of [PROOF_INTERVAL_MS - 1, 1]) {
        await clock.advance(ms);
        times.push(contact.confirm());
      }
      await clock.advance(1_000);
      await requests.respond('leaseInfo', refused('LEASE_NOT_FOUND'));
      await requests.respond('leaseInfo');
      expect([await Promise.all(times), confirming.mock.calls.length]).toEqual([[1_000, 1_000, 4_000], 2]);
    },
  );

  it('is asked for every three seconds, for the renewal that goes with it, while there is a leader', async () => {
    const { clock, contact, unfollow } = await followed();
    const askedAtMs: number[] = [];
    contact.onConfirming = () => askedAtMs.push(clock.nowMs());
    await clock.advance(2_750);
    unfollow();
    contact.follow(() => undefined);
    await clock.advance(6_500);
    contact.leaderKnown(false);
    await clock.advance(6_000);
    expect(askedAtMs).toEqual([3_000, 6_750, 9_750]);
  });

  it.each([
    [249, 4_000],
    [250, 4_500],
  ])('that was asked for %i ms after a tick is followed by one at %i ms', async (afterMs, nextMs) => {
    const { clock, contact } = await followed();
    await clock.advance(afterMs);
    void contact.confirm();
    const askedAtMs: number[] = [];
    contact.onConfirming = () => askedAtMs.push(clock.nowMs());
    await clock.advance(4_000);
    expect(askedAtMs).toEqual([nextMs]);
  });

  it('is not asked for by itself if nothing goes with it', async () => {
    const { clock, requests } = await followed();
    await clock.advance(2 * PROOF_INTERVAL_MS);
    expect(requests.sent).toEqual([]);
  });

  it('that fails proves nothing, and is asked for again', async () => {
    const { requests, contact } = await followed();
    const first = track(contact.confirm());
    await requests.respond('leaseInfo', refused('UNAVAILABLE'));
    void contact.confirm();
    expect([first.state, requests.open]).toEqual(['rejected', ['leaseInfo']]);
  });
});

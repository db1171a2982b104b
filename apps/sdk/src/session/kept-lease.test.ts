import { describe, expect, it, vi } from 'vitest';
import { SuspendableClock } from '../test-support/lease-world.js';
import { KeptLease } from './kept-lease.js';
import { RECONFIRM_MS, SuspendDetector } from './suspend-detector.js';

const TTL_MS = 10_000;
/** The TTL, less the margin. */
const TRUSTED_MS = 9_880;

function start(inJeopardy: (lease: KeptLease) => void = () => undefined) {
  const clock = new SuspendableClock();
  const heard: string[] = [];
  const note = (event: string) => heard.push(`${event} at ${clock.nowMs()}`);
  const renewal = { sentAtMs: -Infinity };
  const lease = new KeptLease({
    id: 'a',
    ttlMs: TTL_MS,
    grantedAtMs: 0,
    renewals: { lastSentAtMs: () => renewal.sentAtMs },
    clock,
    suspends: new SuspendDetector(clock, () => undefined),
    inJeopardy: (each) => {
      note('jeopardy');
      inJeopardy(each);
    },
  });
  lease.onLost(() => note('lost'));
  lease.onEnded(() => note('ended'));
  return { clock, lease, heard, renewal };
}

const unanswered = () => new Promise(() => undefined);

describe('a kept lease', () => {
  it('may have a lock delay until its owner knows better', () => {
    expect(start().lease).toMatchObject({ wasLostEarly: false, loss: null });
  });

  it('is in jeopardy after half of its TTL, and lost at its deadline', async () => {
    const { clock, lease, heard } = start();
    await clock.advance(2 * TTL_MS);
    expect(heard).toEqual(['jeopardy at 5000', `lost at ${TRUSTED_MS}`]);
    expect(lease.loss).toMatchObject({ code: 'SESSION_LOST', details: { lease: 'a' } });
    expect(lease.wasLostEarly).toBe(false);
  });

  it.each([
    ['before the jeopardy', 4_000, 3_000, ['jeopardy at 8000', 'lost at 12880']],
    ['too old to end the jeopardy', 6_000, 1_000, ['jeopardy at 5000', 'lost at 10880']],
    ['that ends the jeopardy', 7_000, 6_000, ['jeopardy at 5000', 'jeopardy at 11000', 'lost at 15880']],
  ])('counts from a renewal %s', async (_, atMs, sentAtMs, expected) => {
    const { clock, heard, renewal } = start();
    await clock.advance(atMs);
    renewal.sentAtMs = sentAtMs;
    await clock.advance(2 * TTL_MS);
    expect(heard).toEqual(expected);
  });

  it('stays lost, with its expiry fixed, when the heartbeat forgets its renewals', async () => {
    const { clock, lease, heard, renewal } = start();
    await clock.advance(1_000);
    renewal.sentAtMs = 500;
    lease.lose('first');
    renewal.sentAtMs = -Infinity;
    lease.lose('second');
    lease.end();
    expect(lease).toMatchObject({ isLive: false, remainingMs: 0, wasLostEarly: true, earliestExpiryMs: 10_500 });
    expect(lease.loss?.message).toContain('first');
    expect([heard, clock.armedTimerCount]).toEqual([['lost at 1000'], 0]);
  });

  it('ends once, and cannot be lost afterwards', () => {
    const { clock, lease, heard } = start();
    lease.end();
    lease.end();
    lease.lose('late');
    expect(lease).toMatchObject({ isLive: false, remainingMs: 0, loss: null });
    expect([heard, clock.armedTimerCount]).toEqual([['ended at 0'], 0]);
  });

  it('leaves no timer if it is ended because of its jeopardy', async () => {
    const { clock } = start((lease) => lease.end());
    await clock.advance(TTL_MS / 2);
    expect(clock.armedTimerCount).toBe(0);
  });

  it('reports only the loss if its timer runs after the deadline', async () => {
    const { clock, heard } = start();
    clock.freeze(TTL_MS);
    await clock.advance(0);
    expect(heard).toEqual([`lost at ${TTL_MS}`]);
  });
});

describe('a reconfirmation', () => {
  it('counts from when it was sent, once it is acknowledged', async () => {
    const { clock, lease } = start();
    await clock.advance(1_000);
    void lease.reconfirm(() => new Promise<void>((resolve) => clock.setTimer(500, resolve)));
    await clock.advance(499);
    expect(lease.remainingMs).toBe(TRUSTED_MS - 1_499);
    await clock.advance(1);
    expect(lease.remainingMs).toBe(TRUSTED_MS - 500);
  });

  it('is not sent for a lease that is past its deadline', async () => {
    const { clock, lease } = start();
    const renew = vi.fn<() => Promise<void>>();
    clock.freeze(TRUSTED_MS);
    await lease.reconfirm(renew);
    expect(renew).not.toHaveBeenCalled();
  });

  it.each([
    ['at the earlier deadline', 1_000, 8_879, 1_001],
    ['after the time to reconfirm, if the deadline has just come', 1_000, 8_880, 1_000 + RECONFIRM_MS],
    ['after the time to reconfirm, if the deadline has passed', 1_000, 60_000, 1_000 + RECONFIRM_MS],
    ['no later than without the suspend', 9_500, 60_000, TRUSTED_MS],
  ])('that gets no response after a suspend loses the lease %s', async (_, atMs, gapMs, lostAtMs) => {
    const { clock, lease, heard } = start();
    await clock.advance(atMs);
    clock.suspend(gapMs);
    void lease.reconfirm(unanswered);
    await clock.advance(TTL_MS);
    expect(heard.at(-1)).toBe(`lost at ${lostAtMs}`);
  });
});

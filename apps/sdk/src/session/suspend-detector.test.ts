import { describe, expect, it } from 'vitest';
import type { Lock } from '../locks/lock.js';
import { A_MOMENT_MS, ClientWorld, SESSION_TTL_MS } from '../test-support/client-world.js';
import { RECONFIRM_MS, SUSPEND_CHECK_MS, SuspendDetector } from './suspend-detector.js';

const HOUR_MS = 3_600_000;

async function lockHeldAcrossJump(gapMs: number): Promise<{ world: ClientWorld; lock: Lock }> {
  const world = new ClientWorld();
  let offsetMs = 0;
  Object.assign(world.clock, { wallMs: () => world.clock.nowMs() + offsetMs });
  const { client } = await world.connect();
  const lock = await world.finish(client.lock('job').acquire());
  offsetMs = gapMs;
  return { world, lock };
}

describe('a lock when the wall clock jumps', () => {
  it('fails assertHeld at once, and passes again when the cluster confirms the session', async () => {
    const { world, lock } = await lockHeldAcrossJump(HOUR_MS);
    expect(() => lock.assertHeld()).toThrow('suspended');
    expect(lock.remainingMs).toBe(0);
    await world.clock.advance(A_MOMENT_MS);
    lock.assertHeld();
    await world.clock.advance(SESSION_TTL_MS);
    expect(lock.signal.aborted).toBe(false);
  });

  it('aborts its signal unasked when the session expired during the suspend', async () => {
    const { world, lock } = await lockHeldAcrossJump(HOUR_MS);
    for (const id of world.cluster.store.leases.keys()) world.cluster.store.endLease(id);
    await world.clock.advance(SUSPEND_CHECK_MS + A_MOMENT_MS);
    expect(lock.signal.reason).toMatchObject({ code: 'SESSION_LOST' });
  });

  it.each([
    [HOUR_MS, SUSPEND_CHECK_MS + RECONFIRM_MS],
    [SESSION_TTL_MS / 2, SESSION_TTL_MS / 2],
  ])('is lost without a network after a suspend of %i ms, within %i ms', async (gapMs, withinMs) => {
    const { world, lock } = await lockHeldAcrossJump(gapMs);
    world.blackhole();
    await world.clock.advance(withinMs);
    expect(lock.signal.aborted).toBe(true);
  });

  it.each([SESSION_TTL_MS / 2, -HOUR_MS])('stays held across a jump of %i ms', async (gapMs) => {
    const { lock } = await lockHeldAcrossJump(gapMs);
    expect(() => lock.assertHeld()).not.toThrow();
    expect(lock.remainingMs).toBeLessThan(SESSION_TTL_MS - Math.max(0, gapMs));
  });
});

it.each([2, 100])('adds up %i jumps, but none from before the time asked for', (count) => {
  let [nowMs, offsetMs] = [0, 0];
  const wallClock = { nowMs: () => nowMs, wallMs: () => nowMs + offsetMs, defer: () => undefined };
  const detector = new SuspendDetector(Object.assign(new ClientWorld().clock, wallClock), () => undefined);
  expect(detector.since(0)).toBeNull();
  for (let jump = 1; jump <= count; jump += 1) {
    nowMs += 1;
    offsetMs += jump * HOUR_MS;
    expect(detector.since(0)?.gapMs).toBe(offsetMs);
  }
  expect([detector.since(nowMs - 1)?.gapMs, detector.since(nowMs)]).toEqual([count * HOUR_MS, null]);
});

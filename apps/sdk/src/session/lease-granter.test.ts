import { describe, expect, it, vi } from 'vitest';
import { ClientClosedError } from '../errors/latchkey-error.js';
import { track } from '../test-support/client-world.js';
import { LeaseWorld, refused } from '../test-support/lease-world.js';
import { leaseDeadlineMs } from './lease-deadline.js';
import { SUSPEND_CHECK_MS } from './suspend-detector.js';

const TTL_MS = 10_000;

describe('a grant', () => {
  it('keeps the lease with the TTL that the node chose', async () => {
    const { granter, requests, heartbeat } = new LeaseWorld();
    requests.script.leaseGrant = () => ({ ttlMs: 2_000 });
    const requested = vi.fn<(id: string) => void>();
    const granting = granter.grant(TTL_MS, 77, () => undefined, requested);
    expect(requested.mock.calls).toEqual([['lease 1']]);
    expect(requests.calls).toMatchObject([[{ op: 'leaseGrant', id: 'lease 1', ttlMs: TTL_MS }, { deadlineMs: 77 }]]);
    expect((await granting).ttlMs).toBe(2_000);
    expect([...heartbeat.kept]).toEqual([['lease 1', 2_000]]);
  });

  it.each([
    [[], 50],
    [[100], 150],
    [[100, 200], 150],
  ])('that is sent after %j ms counts from %i ms', async (pausesMs, fromMs) => {
    const world = new LeaseWorld();
    world.clock.freeze(50);
    world.requests.script.leaseGrant = (request, options) => {
      for (const pauseMs of pausesMs) {
        world.clock.freeze(pauseMs);
        expect(options?.refresh?.(world.clock.nowMs())).toEqual(request);
      }
      world.clock.freeze(1_000);
    };
    expect((await world.grant(TTL_MS)).earliestExpiryMs).toBe(fromMs + TTL_MS);
  });

  it('succeeds if an earlier attempt took effect, and fails with any other refusal', async () => {
    const world = new LeaseWorld();
    world.requests.script.leaseGrant = () => Promise.reject(refused('LEASE_EXISTS'));
    expect(await world.grant(TTL_MS)).toMatchObject({ ttlMs: TTL_MS, isLive: true });
    world.requests.script.leaseGrant = () => Promise.reject(refused('TOO_MANY'));
    await expect(world.grant(TTL_MS)).rejects.toMatchObject({ code: 'TOO_MANY' });
  });

  it('that comes too late to be trusted is revoked and made again', async () => {
    const world = new LeaseWorld();
    const { clock, requests, heartbeat } = world;
    requests.script.leaseGrant = () => clock.freeze(requests.calls.length === 1 ? leaseDeadlineMs(0, TTL_MS) : 0);
    requests.script.leaseRevoke = () => Promise.reject(refused('UNAVAILABLE'));
    expect(await world.grant(TTL_MS)).toMatchObject({ id: 'lease 2', isLive: true });
    expect(requests.calls[1]?.[0]).toEqual({ op: 'leaseRevoke', id: 'lease 1' });
    expect([...heartbeat.kept.keys()]).toEqual(['lease 2']);
  });

  it('that arrives after close fails, and leaves nothing running', async () => {
    const world = new LeaseWorld();
    const lease = await world.grant(TTL_MS);
    const granting = world.grant(TTL_MS);
    world.granter.close();
    await expect(granting).rejects.toThrow(ClientClosedError);
    expect([lease.isLive, world.granter.live, world.clock.armedTimerCount]).toEqual([false, [], 0]);
  });
});

describe('a granted lease', () => {
  it.each([
    [undefined, 'lease not found or expired'],
    ['a stall', 'a stall'],
  ])('is lost, no longer renewed, and abandoned when the heartbeat gives it up (%s)', async (reason, message) => {
    const world = new LeaseWorld();
    const { granter, heartbeat } = world;
    const [lease, other] = [await world.grant(TTL_MS), await world.grant(TTL_MS)];
    heartbeat.onGone?.('unknown');
    heartbeat.onGone?.(lease.id, reason);
    expect(lease.loss?.message).toContain(message);
    expect([granter.live, [...heartbeat.kept.keys()]]).toEqual([[other], [other.id]]);
    expect(granter.abandoned.has(lease.id)).toBe(true);
  });

  it.each([
    [undefined, undefined],
    [77, { deadlineMs: 77 }],
  ])('ends before its revocation is sent, with the deadline %s', async (deadlineMs, options) => {
    const world = new LeaseWorld();
    const lease = await world.grant(TTL_MS);
    void world.granter.revoke(lease, deadlineMs);
    expect([lease.isLive, world.granter.live, world.heartbeat.kept.size]).toEqual([false, [], 0]);
    expect(world.requests.calls[1]).toEqual([{ op: 'leaseRevoke', id: lease.id }, options]);
  });

  it.each([
    ['LEASE_NOT_FOUND', 'resolved', false],
    ['UNAVAILABLE', 'rejected', true],
  ] as const)('counts as gone after %s only if the node does not know it', async (code, revocation, isLive) => {
    const world = new LeaseWorld();
    const { granter, requests } = world;
    const [revoked, reconfirmed] = [await world.grant(TTL_MS), await world.grant(TTL_MS)];
    requests.script.leaseRevoke = requests.script.leaseKeepAlive = () => Promise.reject(refused(code));
    const revoking = track(granter.revoke(revoked));
    granter.reconfirm();
    await world.clock.settle();
    expect([revoking.state, reconfirmed.isLive]).toEqual([revocation, isLive]);
  });

  it('that was lost leaves no timer after close', async () => {
    const world = new LeaseWorld();
    (await world.grant(TTL_MS)).lose('a stall');
    world.granter.close();
    expect(world.clock.armedTimerCount).toBe(0);
  });

  it('is reconfirmed after a suspend', async () => {
    const world = new LeaseWorld();
    const lease = await world.grant(TTL_MS);
    const onSuspend = (world.granter.onSuspend = vi.fn<() => void>());
    world.clock.suspend(TTL_MS);
    await world.clock.advance(SUSPEND_CHECK_MS);
    expect(world.requests.calls[1]?.[0]).toEqual({ op: 'leaseKeepAlive', id: lease.id });
    expect(lease.remainingMs).toBe(leaseDeadlineMs(0, TTL_MS));
    expect(onSuspend).toHaveBeenCalledTimes(1);
  });
});

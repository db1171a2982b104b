import { describe, expect, it, vi } from 'vitest';
import { loading, serving, standingBy, type ElectionWorld } from './test-support/election-world.js';

/** Returns a function that waits for the end of the stop, and gives its duration. */
function resign({ election, clock }: ElectionWorld): () => Promise<number> {
  const startMs = clock.nowMs();
  let tookMs = -1;
  void election.resign().then(() => (tookMs = clock.nowMs() - startMs));
  return () => clock.until(() => tookMs >= 0).then(() => tookMs);
}

describe('a process that stops', () => {
  it('takes no more clients at once, and says so only when its node has stopped', async () => {
    const world = await serving();
    world.node.stopping = new Promise((resolve) => void world.clock.setTimer(990, resolve));
    const ended = resign(world);
    expect([world.route, world.node.calls]).toEqual([{ type: 'hold' }, ['start', 'stop']]);
    world.node.store = 'corrupt';
    world.node.fail(new Error('stopped'));
    await world.clock.advance(900);
    expect([world.published?.state, world.route?.type]).toEqual(['active', 'hold']);
    expect([await ended(), world.published?.state, world.published?.damage, world.host.fail.mock.calls]).toEqual([
      1_000,
      'stopping',
      undefined,
      [],
    ]);
  });

  it.each([
    ['a standby that takes over', {}, 100],
    ['a standby that does not', {}, 1_520],
    ['another that stops', { state: 'stopping' }, 20],
    ['a dead standby', { heartbeat: null }, 20],
  ] as const)('beside %s waits', async (_name, fields, expectedMs) => {
    const world = (await serving()).list('other', fields);
    await world.beatNow();
    const ended = resign(world);
    await world.clock.advance(90);
    if (expectedMs === 100) await world.list('other', { state: 'active' }).beatNow();
    expect([await ended(), world.route?.type]).toEqual([expectedMs, expectedMs === 100 ? 'forward' : 'hold']);
  });

  it('waits for no owner that runs without standbys', async () => {
    const world = await serving();
    world.owner = 'unlisted';
    await world.beatNow();
    expect(await resign(world)()).toBe(0);
  });

  it('does not wait for a node that hangs, or for a database that fails', async () => {
    const world = (await serving()).list('other');
    await world.beatNow();
    world.node.stopping = new Promise(() => undefined);
    world.beatError = new Error('away');
    expect(await resign(world)()).toBe(1_500);
  });

  it('does not serve when its load ends afterwards', async () => {
    const world = await loading();
    await resign(world)();
    expect([(await world.loaded()).election.state, world.route]).toEqual(['stopping', { type: 'hold' }]);
  });

  it('claims nothing more, and beats no more once it is closed', async () => {
    const world = await standingBy();
    expect(await resign(world)()).toBe(0);
    world.election.ownerLeaves();
    await world.list('rival', { state: 'stopping' }).clock.advance(2_000);
    await world.election.close();
    expect([world.claim.mock.calls, world.close.mock.calls.length, world.clock.armedTimerCount]).toEqual([[], 1, 0]);
  });
});

describe('an owner that stops on a slow database', () => {
  async function slow(store: 'sound' | 'corrupt' = 'sound', hasStandby = true): Promise<ElectionWorld> {
    const world = await serving();
    if (hasStandby) world.list('other');
    world.node.store = store;
    world.responseMs = 500;
    await world.beatNow();
    await world.clock.advance(500);
    return world;
  }

  it('serves until its leave is published', async () => {
    const world = await slow();
    const announceLeave = vi.fn<() => void>();
    Object.assign(world.host, { announceLeave });
    resign(world);
    await world.clock.advance(480);
    expect([announceLeave.mock.calls.length, world.published?.isLeaving, world.route?.type, world.node.calls]).toEqual([
      1,
      true,
      'serve',
      ['start'],
    ]);
    await world.clock.advance(40);
    expect([world.route?.type, world.node.calls]).toEqual(['hold', ['start', 'stop']]);
  });

  it('serves on after a view from before its leave, even one that lacks its entry', async () => {
    const world = Object.assign(await slow(), { isListed: false });
    world.hint();
    resign(world);
    await world.clock.advance(540);
    expect([world.route?.type, world.node.calls]).toEqual(['serve', ['start']]);
  });

  it('serves no more once a view shows another owner', async () => {
    const world = await slow();
    world.responseMs = 505;
    resign(world.list('other', { state: 'active' }));
    await world.clock.advance(505);
    expect(world.route?.type).toBe('hold');
    await world.clock.advance(15);
    expect(world.node.calls).toEqual(['start', 'stop']);
  });

  it('serves for three seconds at most', async () => {
    const world = await slow();
    world.responseMs = 60_000;
    resign(world);
    await world.clock.advance(2_990);
    expect(world.node.calls).toEqual(['start']);
    await world.clock.advance(10);
    expect(world.node.calls).toEqual(['start', 'stop']);
  });

  it.each([
    ['corrupt', true],
    ['sound', false],
  ] as const)('stops at once if its store is %s, with a standby: %s', async (store, hasStandby) => {
    const world = await slow(store, hasStandby);
    resign(world);
    expect(world.node.calls).toEqual(['start', 'stop']);
  });
});

import type { DataFacts } from '@latchkey/replica';
import { describe, expect, it, vi } from 'vitest';
import { ElectionWorld, failure, loading, named, serving, standingBy } from './test-support/election-world.js';

const FORWARD = { type: 'forward', target: named('rival').contact, readiness: 'ofTarget' };
const HOLD = { type: 'hold' };

describe('a claim', () => {
  it('leads to a load, and only its end to serving', async () => {
    const world = await loading();
    expect([world.claim.mock.calls, world.node.calls, world.route, world.published?.state]).toEqual([
      [['self-1', null]],
      ['start'],
      HOLD,
      'loading',
    ]);
    await world.clock.advance(999);
    world.responseMs = 5;
    await world.loaded();
    expect([world.route, world.node.calls]).toEqual([{ type: 'serve' }, ['start']]);
    const data = { loadedBy: 'self-1', clusterVersion: 9, keys: [] };
    expect(world.published).toStrictEqual({
      ...named('self'),
      id: 'self-1',
      state: 'active',
      reachesActive: true,
      hasReachedOwner: true,
      data,
    });
    expect(world.logs).toEqual(['claiming the store | the store is new', 'this process is now active | 1000']);
  });

  it('is made once at a time, over the owner that was seen, and counts only if the next view shows it', async () => {
    const world = await standingBy();
    expect([world.route, world.logs, world.claim.mock.calls]).toEqual([FORWARD, ['standing by | rival'], []]);
    let respond = (): void => undefined;
    world.claim.mockImplementationOnce(() => new Promise((resolve) => (respond = resolve)));
    await world.list('rival', { state: 'stopping' }).clock.advance(2_000);
    expect([world.route, world.claim.mock.calls]).toEqual([HOLD, [['self-1', 'rival']]]);
    world.list('third', { state: 'active' });
    respond();
    await world.clock.advance(1);
    expect([world.election.state, world.node.calls, world.route]).toMatchObject([
      'standby',
      [],
      { target: { publicKey: 'third' } },
    ]);
    await world.list('third', { state: 'stopping' }).beatNow();
    expect(world.election.state).toBe('loading');
  });

  it('waits until this process is listed', async () => {
    const world = await Object.assign(new ElectionWorld().list('other', { state: 'stopping' }), {
      isListed: false,
    }).started();
    expect([world.claim.mock.calls, world.route]).toEqual([[], HOLD]);
  });

  it('is repeated a second after a failure, and clients are told why while the store has no owner', async () => {
    const world = new ElectionWorld();
    world.claim.mockRejectedValue(failure('outcomeUnknown'));
    await (await world.started()).clock.advance(998);
    await world.beatNow();
    expect([world.claim.mock.calls.length, world.route]).toEqual([
      1,
      { type: 'refuse', reason: expect.stringContaining('is outcomeUnknown'), hasNode: false },
    ]);
    expect(world.logs).toContain('cannot claim the store yet | outcomeUnknown');
    await world.beatNow();
    await world.list('rival', { state: 'active' }).beatNow();
    expect([world.claim.mock.calls.length, world.route, world.host.fail.mock.calls]).toEqual([2, FORWARD, []]);
  });

  it('is repeated after an outage that fails the following beat too', async () => {
    const world = new ElectionWorld();
    world.claim.mockImplementationOnce(() => Promise.reject((world.beatError = failure('unavailable'))));
    await (await world.started()).clock.advance(500);
    world.beatError = null;
    await world.clock.advance(3_000);
    expect([world.claim.mock.calls.length, world.election.state]).toEqual([2, 'loading']);
  });

  it.each(['claim', 'beat', 'load'])('ends the process if the %s fails for good', async (step) => {
    const [world, error] = [new ElectionWorld(), failure(step === 'load' ? 'corrupt' : 'foreign')];
    if (step === 'claim') world.claim.mockRejectedValue(error);
    if (step === 'beat') world.beatError = error;
    (await world.started()).node.failLoad(error);
    await world.clock.settle();
    expect([world.host.fail.mock.calls, world.route?.type]).toEqual([[[error]], step === 'beat' ? undefined : 'hold']);
  });

  it('follows the announced leave of a linked owner at once', async () => {
    const world = await standingBy();
    world.host.reachesTarget.mockReturnValueOnce(false);
    world.election.ownerLeaves();
    expect(world.claim).not.toHaveBeenCalled();
    world.election.ownerLeaves();
    expect([world.claim.mock.calls, world.election.processes()[1]?.state]).toEqual([[['self-1', 'rival']], 'stopping']);
  });

  it('of a process that cannot reach the owner waits for a client, and for its time', async () => {
    const [early, late] = [new ElectionWorld(), new ElectionWorld()];
    early.host.hasWaitingClients.mockReturnValue(true);
    for (const world of [early, late]) {
      world.host.reachesTarget.mockReturnValue(false);
      await (await world.list('rival', { state: 'active' }).started()).clock.advance(world === early ? 2_500 : 4_000);
      expect(world.claim).not.toHaveBeenCalled();
    }
    late.host.hasWaitingClients.mockReturnValue(true);
    await late.beatNow();
    expect(late.election.state).toBe('loading');
  });

  it.each([
    [true, 2_600],
    [false, 1_200],
  ])('replaces a silent pooled owner whose link is up (%s) after %i ms', async (isLinked, afterMs) => {
    const world = await standingBy();
    await world.clock.advance(1_000);
    await world.list('rival', { state: 'active', heartbeat: 'still', isPooled: true }).beatNow();
    world.host.reachesTarget.mockReturnValue(isLinked);
    const [sinceMs, { beatCount }] = [world.clock.nowMs(), world];
    if (!isLinked) world.election.linkChanged();
    expect(world.beatCount - beatCount).toBe(isLinked ? 0 : 1);
    await world.clock.until(() => world.election.state === 'loading');
    expect(Math.abs(world.clock.nowMs() - sinceMs - afterMs)).toBeLessThanOrEqual(200);
  });
});

describe('a link', () => {
  it('that never was up says nothing of the end of a pooled owner', async () => {
    const world = new ElectionWorld().list('rival', { state: 'active', heartbeat: 'still', isPooled: true });
    world.host.reachesTarget.mockReturnValue(false);
    await (await world.started()).clock.advance(2_400);
    expect(world.claim).not.toHaveBeenCalled();
  });

  it('to the former owner is none to the next', async () => {
    const world = await standingBy();
    await world.list('next', { state: 'active' }).beatNow();
    await world.beatNow();
    expect(world.published?.hasReachedOwner).toBe(false);
  });

  it('still counts while clients are held', async () => {
    const world = Object.assign(await standingBy(), { isListed: false });
    await world.list('rival', { state: 'active', heartbeat: null }).beatNow();
    world.election.ownerLeaves();
    expect([world.route, world.election.processes()[1]?.state]).toEqual([HOLD, 'stopping']);
  });
});

describe('a replaced process', () => {
  it('steps down once, however often its node fails', async () => {
    const world = Object.assign(await serving(), { responseMs: 10 });
    const { node } = world;
    world.hint();
    node.fail(failure('fenced'));
    node.fail(failure('fenced'));
    expect([node.calls, world.election.hasOnlyCopy]).toEqual([['start', 'retire'], false]);
  });

  it('takes the claim back from one that cannot load what it still has', async () => {
    const world = await serving();
    await world
      .list('rival', { state: 'active', damage: 'noCopy', data: world.published?.data as DataFacts })
      .beatNow();
    expect(world.claim).toHaveBeenLastCalledWith('self-2', 'rival');
  });

  it('stops serving at the first view, and goes on under a new id with a new node', async () => {
    const world = await serving();
    await world.list('rival', { state: 'loading' }).beatNow();
    world.owner = 'rival';
    await world.beatNow();
    expect([world.route, world.published?.id, world.nodes.map(({ calls }) => calls)]).toEqual([
      FORWARD,
      'self-2',
      [['start', 'retire'], []],
    ]);
    expect(world.logs).toContain('this process is no longer active | another process has claimed the database');
    world.nodes[0]?.fail(new Error('late'));
    await world.list('rival', { state: 'active' }).beatNow();
    expect([world.nodes[0]?.calls, world.host.fail.mock.calls]).toEqual([['start', 'retire', 'stop'], []]);
  });

  it('does not serve when its load ends afterwards', async () => {
    const world = await loading();
    const { node, logs } = world;
    await world.list('rival', { state: 'active' }).beatNow();
    node.loaded();
    await world.clock.advance(1);
    expect([world.route, node.calls, logs.join().includes('now active')]).toEqual([FORWARD, ['start', 'stop'], false]);
  });

  it('stops serving as soon as its node is fenced, and never forwards to itself', async () => {
    const world = await serving();
    world.responseMs = 10;
    world.node.fail(failure('fenced'));
    expect([world.route, world.published?.id, world.election.hasOnlyCopy, world.logs.at(-1)]).toEqual([
      HOLD,
      'self-2',
      false,
      'this process is no longer active | fenced',
    ]);
    await world.clock.advance(30);
    expect(world.claim).toHaveBeenLastCalledWith('self-2', 'self-1');
  });

  it('lets the others try first after a failed load', async () => {
    const world = await loading();
    world.node.failLoad(failure('unavailable'));
    await world.clock.advance(999);
    expect([world.claim.mock.calls.length, world.nodes[0]?.calls]).toEqual([1, ['start', 'stop']]);
    await world.clock.advance(800);
    expect(world.claim).toHaveBeenCalledTimes(2);
  });

  it('refuses clients while a process without standbys writes', async () => {
    const world = await serving();
    world.owner = 'unlisted';
    await world.clock.advance(3_000);
    expect([world.route?.type, world.logs.filter((line) => line.includes('LATCHKEY_STANDBY')).length]).toEqual([
      'refuse',
      1,
    ]);
    const later = Object.assign(new ElectionWorld(), { owner: 'unlisted' });
    later.claim.mockReturnValue(new Promise(() => undefined));
    expect((await later.started()).route).toEqual(HOLD);
  });
});

describe('without the database', () => {
  it('a new process gives no route until it is cut off', async () => {
    const world = await Object.assign(new ElectionWorld(), { beatError: failure('unavailable') }).started();
    expect(world.route).toBeUndefined();
  });

  it('an owner refuses clients before a standby can replace it', async () => {
    const world = await serving();
    const told = vi.fn<(reason: string) => void>();
    world.election.onCutOff(told);
    await world.list('other').beatNow();
    expect(world.election.processes().map(({ id, isSelf, liveness }) => [id, isSelf, liveness])).toEqual([
      ['self-1', true, 'live'],
      ['other', false, 'live'],
    ]);
    world.responseMs = 60_000;
    await world.beatNow();
    await world.clock.advance(2_000);
    const refusal = { type: 'refuse', reason: 'the database does not answer', hasNode: true };
    expect([world.route, told.mock.calls, world.election.processes()[1]?.liveness]).toEqual([
      { ...refusal, keepsClients: true },
      [[refusal.reason]],
      'silent',
    ]);
    await world.clock.advance(1_300);
    expect(world.route).toEqual({ ...refusal, keepsClients: false });
  });

  it('an owner whose beats fail drops its clients, warns every ten seconds, and serves again afterwards', async () => {
    const world = (await serving()).list('other');
    await world.beatNow();
    world.logs.length = 0;
    world.beatError = failure('unavailable');
    await world.beatNow();
    expect([world.route?.type, world.election.processes()[1]?.liveness]).toEqual(['serve', 'silent']);
    await world.clock.advance(2_000);
    expect(world.route).toEqual({ type: 'refuse', reason: 'is unavailable', hasNode: true, keepsClients: false });
    await world.clock.advance(7_998);
    expect(world.logs).toEqual([expect.stringMatching(/^waiting for the database .* unavailable$/)]);
    await world.clock.advance(1);
    world.beatError = failure('outcomeUnknown');
    await world.beatNow();
    expect([world.logs.length, world.route]).toMatchObject([3, { reason: 'is outcomeUnknown' }]);
    world.beatError = null;
    await world.beatNow();
    expect([world.logs.slice(3), world.route]).toEqual([['the database responds again'], { type: 'serve' }]);
  });

  it.each([true, false])('a standby forwards for as long as it has a link: %s', async (isLinked) => {
    const world = await standingBy();
    world.responseMs = 60_000;
    world.host.reachesTarget.mockReturnValue(isLinked);
    await world.clock.advance(3_000);
    expect(world.route).toMatchObject(isLinked ? FORWARD : { type: 'refuse', hasNode: false, keepsClients: false });
  });
});

describe('the others', () => {
  it('are called back only by the owner, and asked for their logins', async () => {
    const world = (await standingBy()).list('laptop', { isLoginStale: true });
    Object.assign(world.host, { canReach: async () => false });
    world.responseMs = 3;
    await world.clock.advance(12_000);
    const { beatCount } = world;
    await Promise.all([world.election.checkLogins(300), world.clock.advance(300)]);
    expect([world.published?.unreached, world.election.roundTripMs, world.beatCount - beatCount >= 3]).toEqual([
      undefined,
      3,
      true,
    ]);
  });

  it('stay listed through a pause if they have a key that this process lacks', async () => {
    const keys = [{ id: 'k', check: 'c' }];
    const fields = { build: { ...named('').build, keys }, isPooled: true };
    const world = new ElectionWorld().list('rival', {
      ...fields,
      state: 'active',
      data: { loadedBy: 'rival', clusterVersion: 9, keys },
    });
    await world.list('paused', fields).started();
    await world.list('paused', { ...fields, heartbeat: 'still' }).clock.advance(40_000);
    expect([world.election.processes().at(-1), world.logs[0]]).toMatchObject([
      { id: 'paused', liveness: 'absent' },
      expect.stringContaining('not ready'),
    ]);
  });

  it('are forgotten by the owner once they have left, and listed if it cannot reach them', async () => {
    const world = await serving();
    await world.list('other').clock.advance(2_000);
    expect([world.forget.mock.calls, world.published?.unreached]).toEqual([[], undefined]);
    Object.assign(world.host, { canReach: async () => false });
    await world
      .list('laptop', { hasReachedOwner: true })
      .list('gone', { state: 'stopping', heartbeat: null })
      .clock.advance(2_000);
    expect([world.forget.mock.lastCall, world.published?.unreached]).toEqual([[['gone']], ['laptop']]);
    expect(world.election.processes().map(({ id, state }) => `${id} ${state}`)).toEqual([
      'self-1 active',
      'other standby',
      'laptop standby',
    ]);
  });

  it.each([{}, { canReach: async () => true }])('are not listed if the owner can call them back: %o', async (host) => {
    const world = await serving();
    Object.assign(world.host, host);
    await world.list('laptop', { hasReachedOwner: true }).clock.advance(2_000);
    expect(world.published?.unreached).toBeUndefined();
  });

  it('get no clients without a heartbeat', async () => {
    const world = Object.assign(new ElectionWorld(), { isListed: false }).list('rival', {
      state: 'active',
      heartbeat: null,
    });
    expect((await world.started()).route).toEqual(HOLD);
  });

  it('are not replaced by a process that would serve worse, which says so once', async () => {
    const key = { id: 'k', check: 'c' };
    const build = { ...named('').build, keys: [key] };
    const world = await new ElectionWorld().list('rival', { state: 'active', build }).started();
    expect(world.logs).toEqual(['standing by | rival', expect.stringContaining('could not read the secrets')]);
    await world
      .list('next', { state: 'active', build, data: { loadedBy: 'next', clusterVersion: 9, keys: [key] } })
      .clock.advance(3_000);
    expect([world.logs.slice(2), world.route]).toMatchObject([
      [expect.stringContaining('not ready'), 'standing by | next'],
      { readiness: { problem: expect.any(String) } },
    ]);
  });
});

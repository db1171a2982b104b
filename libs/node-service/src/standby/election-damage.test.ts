import { describe, expect, it, vi } from 'vitest';
import { RESCUING } from '../cluster/store/rescue.js';
import { failure, loading, serving } from './test-support/election-world.js';

describe('a corrupt store', () => {
  it.each(['fails', 'is unloadable'])(
    'does not end the process with the only copy, whose next load %s',
    async (how) => {
      const world = await serving();
      const former = world.node;
      former.fail(failure('corrupt'));
      await world.clock.advance(1_000);
      expect([world.election.hasOnlyCopy, world.published?.damage, world.election.state]).toEqual([
        true,
        'hasCopy',
        'loading',
      ]);
      const { node } = world;
      node.store = 'unloadable';
      if (how === 'fails') node.failLoad(failure('corrupt'));
      await (await world.loaded()).beatNow();
      expect([world.host.fail.mock.calls, former.calls, node.calls]).toEqual([
        [],
        ['start', 'retire'],
        ['start', how === 'fails' ? 'stop' : 'rescue'],
      ]);
    },
  );

  it('is served from the former node only while a later beat shows the claim', async () => {
    const world = await serving();
    world.node.fail(failure('fenced'));
    await world.clock.advance(1_000);
    world.node.store = 'unloadable';
    const { rescued } = (await world.loaded()).node;
    expect([rescued?.former === world.nodes[0], world.election.hasOnlyCopy, await rescued?.confirm()]).toEqual([
      true,
      true,
      true,
    ]);
    await world.clock.advance(1);
    world.beatError = failure('unavailable');
    expect(await rescued?.confirm()).toBe(false);
    world.beatError = null;
    world.list('rival', { state: 'active' });
    expect(await rescued?.confirm()).toBe(false);
  });

  it('gets no client before the former node has taken its place, and the log says so', async () => {
    const world = await serving();
    world.node.fail(failure('corrupt'));
    await world.clock.advance(1_000);
    world.node.store = 'unloadable';
    const wasRescued = new Set<boolean>();
    vi.spyOn(world.host, 'route').mockImplementation(({ type }) => {
      if (type !== 'hold') wasRescued.add(world.node.rescued !== null);
    });
    await world.loaded();
    expect([...wasRescued]).toEqual([true]);
    expect(world.logs).toContain(RESCUING);
  });

  it('keeps no former node running once the process resigns', async () => {
    const world = await serving();
    world.node.fail(failure('corrupt'));
    await world.clock.advance(1_000);
    void world.election.resign();
    await world.clock.advance(1);
    expect(world.nodes[0]?.calls).toEqual(['start', 'retire', 'stop']);
  });

  it.each([
    ['sound', undefined, 'stop'],
    ['corrupt', 'hasCopy', 'stop'],
  ] as const)('that loads again as %s frees the former node', async (store, damage, call) => {
    const world = await serving();
    world.node.fail(failure('corrupt'));
    await world.clock.advance(1_000);
    world.node.store = store;
    await world.loaded();
    expect([world.published?.damage, world.nodes[0]?.calls.at(-1)]).toEqual([damage, call]);
    world.node.fail(failure('fenced'));
    expect(world.nodes[1]?.calls).toEqual(['start', 'retire']);
  });

  it('is published by a process without a copy, which a bug or more damage ends', async () => {
    const [world, sound] = [await loading(), await serving()];
    world.node.store = 'unloadable';
    expect((await world.loaded()).published).toMatchObject({ damage: 'noCopy' });
    world.node.fail(failure('corrupt'));
    sound.node.fail(new Error('a bug'));
    expect([world, sound].map(({ host }) => host.fail.mock.calls.length)).toEqual([1, 1]);
  });
});

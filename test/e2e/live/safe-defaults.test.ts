import { describe, expect, it } from 'vitest';
import { coreOf, Fleet, gate } from './fleet.js';

describe('a change listener', () => {
  it.each([null, 0, 500, 5_000])('that fails after %s ms makes its instance count as rejecting', async (delayMs) => {
    const fleet = await Fleet.start();
    const { live } = await fleet.add();
    const failure = new Error('no pool');
    live.on('change', ({ value }): unknown => {
      if (value.max !== 2) return undefined;
      if (delayMs === null) throw failure;
      return new Promise((_, reject) => coreOf(fleet.operator).platform.clock.setTimer(delayMs, () => reject(failure)));
    });
    const { revision } = await fleet.finish(fleet.config.set('limits/max', 2));
    if (delayMs !== 5_000)
      await expect(fleet.finish(fleet.config.waitForInstances(revision))).rejects.toThrow('listener failed: no pool');
    await fleet.pass(6_000);
    expect([live.value.max, (await fleet.finish(fleet.config.status())).instances[0]?.state]).toEqual([2, 'rejected']);
    await fleet.set(3);
    expect((await fleet.finish(fleet.config.status())).instances).toMatchObject([{ state: 'current', reason: null }]);
  });

  it('that fails on a canary aborts the roll-out', async () => {
    const fleet = await Fleet.start();
    const { live } = await fleet.add();
    live.on('change', ({ value }): unknown => value.max === 2 && Promise.reject(new Error('no pool')));
    const { phase } = await fleet.ended(await fleet.roll(2));
    expect([phase, live.value.max]).toEqual(['aborted', 1]);
    expect((await fleet.finish(fleet.config.status())).instances).toMatchObject([{ state: 'current' }]);
  });
});

describe('an async change listener', () => {
  /** The listener's call for 2 lasts until `open`. `used` has each value that it has put into effect. */
  async function busyWithTwo() {
    const fleet = await Fleet.start();
    const { live, changes } = await fleet.add();
    const { passed, open } = gate();
    const used: number[] = [];
    const use = async (max: number): Promise<void> => {
      if (max === 2) await passed;
      used.push(max);
    };
    const remove = live.on('change', ({ value }): unknown => use(value.max));
    for (const max of [2, 3, 4]) await fleet.set(max);
    return { fleet, live, changes, used, open, remove };
  }

  it('ends on the newest value, and holds up no other listener', async () => {
    const { fleet, live, changes, used, open } = await busyWithTwo();
    await fleet.pass(3_000);
    const meanwhile = [live.value.max, [...changes], await fleet.states()];
    open();
    await fleet.pass();
    expect([used, await fleet.states()]).toEqual([[2, 4], ['current']]);
    expect(meanwhile).toEqual([4, [2, 3, 4], ['behind']]);
  });

  it('gets the newest value while a call hangs, and again if that call ends', async () => {
    const { fleet, used, open } = await busyWithTwo();
    await fleet.pass(10_000);
    expect([used, await fleet.states()]).toEqual([[4], ['current']]);
    open();
    await fleet.pass();
    expect(used).toEqual([4, 2, 4]);
  });

  it('gets a candidate before its canary begins to bake', async () => {
    const fleet = await Fleet.start();
    const { live } = await fleet.add();
    live.on('change', ({ value }): unknown => (value.max === 2 ? gate().passed : Promise.reject(new Error('no'))));
    await fleet.set(2);
    expect((await fleet.ended(await fleet.roll(3, { bakeMs: 2_000 }))).phase).toBe('aborted');
  });

  it.each(['removed', 'closed'])('gets no waiting value once it is %s', async (end) => {
    const { fleet, live, used, open, remove } = await busyWithTwo();
    if (end === 'removed') remove();
    else live.close();
    open();
    await fleet.pass();
    expect(used).toEqual([2]);
  });
});

it('refuses a live object that the cluster would not list, until there is room', async () => {
  const fleet = await Fleet.start();
  const config = (await fleet.finish(fleet.cluster.connect())).config('many');
  const opening = Array.from({ length: 1_001 }, (_, index) => config.live(`tenant${index}`));
  const results = await fleet.finish(Promise.allSettled(opening));
  expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'TOO_LARGE' } }]);
  (await opening[0])?.close();
  await fleet.finish(config.live('last'));
  expect((await fleet.finish(config.status())).instances).toHaveLength(1_000);
});

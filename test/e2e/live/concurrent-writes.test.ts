// Writes that a reader accepts one by one, and rejects together.
import type { ConfigClient } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import type { z } from 'zod';
import { finish, Fleet, gate, Limits } from './fleet.js';
import { slowLinks } from './slow-links.js';

type Write = (config: ConfigClient, key: string) => Promise<unknown>;

const LAYERS = ['app', 'team'];
const set: Write = (config, key) => config.set(`limits/${key}`, 1);
const check: Write = async (config, key) =>
  (await config.rollout([{ key: `limits/${key}`, value: 1 }], { stages: [] })).done();

/** Accepts at most `most` keys beside `max`. */
const atMost = (most: number) => Limits.refine((value) => Object.keys(value).length <= most + 1, 'too many');

async function storedCount(fleet: Fleet, writes: readonly Promise<unknown>[]): Promise<number> {
  const outcomes = await fleet.finish(Promise.allSettled(writes));
  await fleet.pass();
  for (const each of outcomes) if (each.status === 'rejected') expect(String(each.reason)).toContain('too many');
  return outcomes.filter(({ status }) => status === 'fulfilled').length;
}

describe.each([1, 3])('in a cluster of %i', (nodes) => {
  async function writers(fleet: Fleet, count: number): Promise<readonly ConfigClient[]> {
    const all: ConfigClient[] = [];
    for (let at = 0; at < count; at += 1)
      all.push((await fleet.connectTo(`n${1 + (at % nodes)}`)).config(LAYERS[at % 2] ?? ''));
    return all;
  }

  it.each<[string, Write, Write]>([
    ['two checks', check, check],
    ['a check and a write', check, set],
    ['two writes', set, set],
  ])('%s in different layers are stored only if they are valid together', async (_name, one, other) => {
    for (const most of [1, 2]) {
      const fleet = await Fleet.start({ nodes });
      await fleet.add({ layers: LAYERS, validate: atMost(most) });
      const writes = (await writers(fleet, 2)).map((config, at) => (at === 0 ? one : other)(config, `k${at}`));
      expect([await storedCount(fleet, writes), await fleet.states()]).toEqual([most, ['current']]);
    }
  });

  it.each([1, 7, 12])('as many of 12 writes are stored as the reader allows: %i', async (most) => {
    const fleet = await Fleet.start({ nodes });
    await fleet.add({ layers: LAYERS, validate: atMost(most) });
    const writes = (await writers(fleet, 12)).map((config, at) => set(config, `k${at}`));
    expect([await storedCount(fleet, writes), await fleet.states()]).toEqual([most, ['current']]);
  });

  it('a write is not refused because of one that is refused itself', async () => {
    const fleet = await Fleet.start({ nodes });
    await fleet.add({ layers: LAYERS, validate: Limits.refine(({ k0, k1 }) => !(k0 && k1), 'too many') });
    const writes = (await writers(fleet, 6)).map((config, at) => set(config, `k${at}`));
    expect([await storedCount(fleet, writes), await fleet.states()]).toEqual([5, ['current']]);
  });

  it.each([
    [120, 1, 10],
    [10, 10, 90],
  ])(
    'a burst of %i writes by %i clients leaves time to a validator whose calls take %i ms',
    async (count, clients, ms) => {
      const fleet = await Fleet.start({ nodes });
      const waiting: (() => void)[] = [];
      let isSlow = false;
      const validate = Limits.refine(async (value) => {
        if (isSlow) await new Promise<void>((resolve) => waiting.push(resolve));
        return Object.keys(value).every((key) => !key.endsWith('9'));
      }, 'too many');
      await fleet.add({ layers: LAYERS, validate });
      const configs = (await writers(fleet, clients * 2)).filter((_, at) => at % 2 === 0);
      isSlow = true;
      const writes = configs.flatMap((config, first) =>
        Array.from({ length: count / clients }, (_, at) => set(config, `k${first + at}`)),
      );
      // It handles one value after the other.
      await finish(Promise.allSettled(writes), () => (waiting.shift()?.(), fleet.pass(ms)));
      isSlow = false;
      for (const resume of waiting) resume();
      expect([await storedCount(fleet, writes), await fleet.states()]).toEqual([count * 0.9, ['current']]);
    },
  );

  it('a silent instance does not make many writes wait for each other', async () => {
    const fleet = await Fleet.start({ nodes });
    const silent = Limits.refine(async (value) => Object.keys(value).length === 1 || gate().passed);
    await fleet.add({ layers: LAYERS, validate: silent });
    const config = (await fleet.connectTo('n1')).config('app');
    const writes = Array.from({ length: 40 }, (_, at) => config.set('limits/k', at));
    expect(await storedCount(fleet, writes)).toBe(40);
  });

  it('a silent instance does not let two writes pass each other', async () => {
    const fleet = await Fleet.start({ nodes });
    const { live } = await fleet.add({ layers: LAYERS, validate: atMost(1) });
    const silent = Limits.refine(async (value) => Object.keys(value).length === 1 || gate().passed);
    await fleet.add({ layers: LAYERS, validate: silent });
    const writes = (await writers(fleet, 2)).map((config, at) => set(config, `k${at}`));
    expect([await storedCount(fleet, writes), Object.keys(live.value).length]).toEqual([1, 2]);
  });
});

it.each([[[]], [[1]]])('a roll-out with the stages %j aborts if a later write is invalid with it', async (stages) => {
  const fleet = await Fleet.start();
  const slow = gate();
  // The first is the canary, and keeps the check open. Only the second objects.
  const validate: z.ZodType<Limits> = Limits.refine(async ({ k0, k1 }) => !k0 || k1 || slow.passed.then(() => true));
  await fleet.add({ layers: LAYERS, validate });
  await fleet.add({ layers: LAYERS, validate: atMost(1) });
  const plan = stages.length === 0 ? { stages } : { stages, bakeMs: 1_000 };
  const rollout = await fleet.finish(fleet.config.rollout([{ key: 'limits/k0', value: 1 }], plan));
  await fleet.pass();
  await fleet.finish(set(fleet.operator.config('team'), 'k1'));
  slow.open();
  expect((await fleet.ended(rollout)).abort).toMatchObject({ cause: 'rejected' });
  expect(await fleet.states()).toEqual(['current', 'current']);
});

it('two writes meet although the link between their nodes is slow', async () => {
  const links = slowLinks();
  const fleet = await Fleet.start({ nodes: 3 });
  const [leader = '', follower = '', third = ''] = fleet.cluster.nodeIds.toSorted(
    (one, other) => Number(other === fleet.cluster.leaderId) - Number(one === fleet.cluster.leaderId),
  );
  const clients = [await fleet.connectTo(follower), await fleet.connectTo(leader)];
  const bothAsked = gate();
  const validate = atMost(1).refine(
    async (value) => Object.keys(value).length !== 2 || bothAsked.passed.then(() => true),
  );
  await fleet.add({ client: await fleet.connectTo(third), layers: LAYERS, validate });
  const writes = clients.map((client, at) => set(client.config(LAYERS[at] ?? ''), `k${at}`));
  void Promise.allSettled(writes);
  await fleet.pass();
  links.hold((to, from) => to !== third && from !== third);
  bothAsked.open();
  await fleet.pass(260);
  links.release();
  expect([await storedCount(fleet, writes), await fleet.states()]).toEqual([1, ['current']]);
});

describe('two writes through different followers', () => {
  async function start() {
    const links = slowLinks();
    const fleet = await Fleet.start({ nodes: 3 });
    const leader = fleet.cluster.leaderId ?? '';
    const followers = fleet.cluster.nodeIds.filter((each) => each !== leader);
    const configs: ConfigClient[] = [];
    for (const [at, node] of followers.entries()) configs.push((await fleet.connectTo(node)).config(LAYERS[at] ?? ''));
    const addReader = async (validate: z.ZodType<Limits>) =>
      fleet.add({ client: await fleet.connectTo(leader), layers: LAYERS, validate });
    return { links, fleet, leader, followers, configs, addReader };
  }

  it.each([1, 2])('meet although those cannot reach each other, and %i may be stored', async (most) => {
    const { links, fleet, leader, configs, addReader } = await start();
    await addReader(atMost(most));
    links.hold((to, from) => to !== leader && from !== leader);
    const writes = configs.map((config, at) => set(config, `k${at}`));
    expect([await storedCount(fleet, writes), await fleet.states()]).toEqual([most, ['current']]);
  });

  it.each([0, 1])('meet although follower %i is slow to reach any node', async (slow) => {
    const { links, fleet, followers, configs, addReader } = await start();
    const bothAsked = gate();
    await addReader(
      atMost(1).refine(async (value) => Object.keys(value).length !== 2 || bothAsked.passed.then(() => true)),
    );
    const writes = configs.map((config, at) => set(config, `k${at}`));
    void Promise.allSettled(writes);
    await fleet.pass();
    links.hold((to, from) => from === followers[slow] || (to === followers[slow] && followers.includes(from)));
    bothAsked.open();
    await fleet.pass(260);
    links.release();
    expect([await storedCount(fleet, writes), await fleet.states()]).toEqual([1, ['current']]);
  });

  it('meet although one follower is cut off during all of the other write', async () => {
    const { fleet, followers, configs, addReader } = await start();
    const { live } = await addReader(atMost(1));
    // Keeps the first write waiting.
    await addReader(Limits.refine(async ({ k0 }) => !k0 || gate().passed));
    const first = configs.slice(0, 1).map((config) => set(config, 'k0'));
    void Promise.allSettled(first);
    await fleet.pass();
    await fleet.cluster.partition(followers.slice(0, 1));
    await fleet.finish(Promise.all(configs.slice(1).map((config) => config.set('limits/k1', 1, { force: true }))));
    await fleet.finish(fleet.cluster.heal());
    expect([await storedCount(fleet, first), live.value]).toEqual([0, { max: 1, k1: 1 }]);
  });

  it('do not wait for a follower that hangs', async () => {
    const { links, fleet, followers, configs, addReader } = await start();
    await addReader(Limits);
    links.hold((to, from) => [to, from].includes(followers[1] ?? ''));
    let isStored = false;
    void configs[0]?.set('limits/k0', 1).then(() => (isStored = true));
    await fleet.pass(100);
    expect(isStored).toBe(true);
  });
});

describe.each([1, 3])('a promotion by hand in a cluster of %i', (nodes) => {
  /** The canary accepts everything, so the roll-out of `k0` goes on whatever else is written. */
  async function baking() {
    const fleet = await Fleet.start({ nodes });
    await fleet.add({ layers: LAYERS });
    const { live } = await fleet.add({ layers: LAYERS, validate: atMost(1) });
    const plan = { stages: [1], bakeMs: 3_600_000 };
    const rollout = await fleet.finish(fleet.config.rollout([{ key: 'limits/k0', value: 1 }], plan));
    await fleet.pass();
    return { fleet, rollout, live, team: (await fleet.connectTo(`n${nodes}`)).config('team') };
  }

  it('is refused if it is invalid with a later write, unless it is forced', async () => {
    const { fleet, rollout, team } = await baking();
    await fleet.finish(set(team, 'k1'));
    const refusal = { code: 'STRICT_REFUSED', message: expect.stringMatching(/too many.*--force/) };
    await expect(fleet.finish(rollout.promote())).rejects.toMatchObject(refusal);
    expect(await fleet.finish(rollout.status())).toMatchObject({ phase: 'bake' });
    const { revision } = await fleet.finish(rollout.promote({ force: true }));
    expect(await fleet.finish(rollout.status())).toMatchObject({ phase: 'promoted', revision });
  });

  it('meets a simultaneous write', async () => {
    const { fleet, rollout, team, live } = await baking();
    const slow = gate();
    await fleet.add({ layers: LAYERS, validate: Limits.refine(async ({ k1 }) => !k1 || slow.passed.then(() => true)) });
    const writes: Promise<unknown>[] = [set(team, 'k1')];
    await fleet.pass();
    writes.push(rollout.promote());
    void Promise.allSettled(writes);
    await fleet.pass();
    slow.open();
    expect(await storedCount(fleet, writes)).toBe(1);
    expect(Object.keys(live.value)).toHaveLength(2);
  });

  it('passes a silent instance', async () => {
    const { fleet, rollout, live } = await baking();
    let isSilent = false;
    await fleet.add({ layers: LAYERS, validate: Limits.refine(async () => !isSilent || gate().passed) });
    await fleet.pass();
    isSilent = true;
    expect([await storedCount(fleet, [rollout.promote()]), live.value]).toEqual([1, { max: 1, k0: 1 }]);
  });
});

it('a reader that is busy with the questions of other nodes does not count as silent', async () => {
  const fleet = await Fleet.start({ nodes: 3 });
  const waiting: (() => void)[] = [];
  let isSlow = false;
  const validate = Limits.refine(async (value) => {
    if (isSlow) await new Promise<void>((resolve) => waiting.push(resolve));
    return !('k2' in value);
  }, 'too many');
  await fleet.add({ layers: LAYERS, validate });
  const clients = [await fleet.connectTo('n1'), await fleet.connectTo('n2'), await fleet.connectTo('n3')];
  isSlow = true;
  const writes = [];
  for (const [at, client] of clients.entries()) {
    writes.push(set(client.config('app'), `k${at}`).catch(() => null));
    await fleet.pass(10);
  }
  // The first write's question is answered in time, and the others are not.
  for (const resume of waiting.splice(0, 2)) resume();
  await fleet.pass(2_000);
  isSlow = false;
  for (const resume of waiting) resume();
  const stored = (await fleet.finish(Promise.all(writes))).map(Boolean);
  expect(stored).toEqual([true, true, false]);
});

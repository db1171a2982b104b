import { nodeId, term } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import { damageDisk } from './faults/membership-faults.js';
import { Operator } from './faults/operator.js';
import { canInstallTokens, isSomebodyElectable, membersAmong, missesMember } from './liveness.js';
import { freezeFaults, rewriteSettings } from './liveness-topology.js';
import { planFor } from './plan.js';
import { entry, writeLog } from './test-support/facts.js';
import { Random } from './world/random.js';
import { World } from './world/world.js';

const SEED_OF_FIVE_NODES = 1;
const A_MOMENT_MS = 1;
const SETTLE_MS = 5_000;

/** Starts the chain n1 – n2 – n3 – n4 – n5, with the given number of entries on each disk. */
function chain(entryCounts: readonly number[]): World {
  const world = new World({ ...planFor({ seed: SEED_OF_FIVE_NODES, profile: 'calm' }), nodeCount: entryCounts.length });
  for (const [place, node] of world.nodes.entries()) {
    const entries = Array.from({ length: entryCounts[place] ?? 0 }, (_, index) => entry(index + 1, 1));
    writeLog(node.disk.image, entries, { currentTerm: term(1), votedFor: null });
    node.start();
    for (const [otherPlace, other] of world.nodes.entries()) {
      const isCut = Math.abs(place - otherPlace) > 1;
      world.network.setBlocked({ from: node.id, to: other.id }, isCut, 'never');
    }
  }
  return world;
}

describe('electable nodes in a chain (Raft §5.4.1)', () => {
  it('include an inner node whose neighbours have no newer log', () => {
    expect(isSomebodyElectable(chain([1, 2, 2, 1, 3]))).toBe(true);
  });

  it('do not exist when each inner node is behind a neighbour', () => {
    expect(isSomebodyElectable(chain([5, 4, 3, 2, 1]))).toBe(false);
  });

  it('do not exist when the running nodes are not a majority', async () => {
    const world = chain([1, 1, 1, 1, 1]);
    await world.runUntil(A_MOMENT_MS);
    for (const node of world.nodes.slice(2)) node.crash({ peersLearn: true });
    expect(isSomebodyElectable(world)).toBe(false);
  });
});

describe('the first start of a cluster', () => {
  it('can elect a leader only once every member runs', () => {
    const world = new World({ ...planFor({ seed: 1, profile: 'stores' }), nodeCount: 3, spareCount: 0 });
    for (const node of world.nodes.slice(1)) node.start();
    expect(isSomebodyElectable(world)).toBe(false);
    world.nodes[0]?.start();
    expect(isSomebodyElectable(world)).toBe(true);
  });

  it('needs a member that reaches all others', () => {
    const world = new World({ ...planFor({ seed: 1, profile: 'stores' }), nodeCount: 3, spareCount: 0 });
    for (const node of world.nodes) node.start();
    for (const { id } of world.nodes.slice(1)) world.network.setBlocked({ from: id, to: nodeId('n1') }, true, 'never');
    expect(isSomebodyElectable(world)).toBe(false);
  });
});

async function firstLeader(seed: number, profile: 'calm' | 'secure') {
  const world = new World({ ...planFor({ seed, profile }), nodeCount: 3, spareCount: 0 });
  for (const node of world.nodes) node.start();
  const leads = ({ incarnation }: World['nodes'][number]) => incarnation?.isLeader === true;
  await world.runUntil(SETTLE_MS, () => world.nodes.some(leads));
  const leader = world.nodes.find(leads) ?? expect.fail('nobody leads');
  const follower = world.nodes.find((node) => node !== leader) ?? expect.fail('nobody follows');
  return { world, leader, follower };
}

describe('the wait for the bootstrap token', () => {
  it('lasts until the cluster version is raised, even while there is no leader', async () => {
    const { world, leader } = await firstLeader(1, 'secure');
    expect(canInstallTokens([])).toBe(false);
    expect(canInstallTokens([leader])).toBe(false);
    await world.runUntil(world.nowMs + SETTLE_MS);
    expect(canInstallTokens([leader])).toBe(true);
  });

  it('is not made endless by a damaged disk', async () => {
    const { world } = await firstLeader(1, 'secure');
    const random = new Random(1, 'damage');
    const isDamaged = () => {
      damageDisk({ world, random, operator: new Operator(world, random) });
      return world.nodes.some(({ disk }) => disk.image.damage !== null);
    };
    await world.runUntil(SETTLE_MS, () => world.nodes.every(({ disk }) => disk.image.lastIndex > 0));
    expect(isDamaged()).toBe(false);
    await world.runUntil(world.nowMs + SETTLE_MS);
    expect(isDamaged()).toBe(true);
  });

  it('is excused only by a member that is down or cut off', async () => {
    const { world, leader, follower } = await firstLeader(1, 'secure');
    expect(missesMember(world, leader)).toBe(false);
    world.network.setBlocked({ from: follower.id, to: leader.id }, true, 'never');
    expect(missesMember(world, leader)).toBe(true);
    world.network.healAll();
    follower.crash({ peersLearn: false });
    expect(missesMember(world, leader)).toBe(true);
  });
});

describe('a leader that is shutting down when the faults end', () => {
  it('runs again if it is counted on to serve', async () => {
    let countedOn = 0;
    for (const seed of [1, 2, 3, 4, 5]) {
      const { world, leader } = await firstLeader(seed, 'calm');
      await world.runUntil(world.nowMs + SETTLE_MS);
      leader.stop(() => undefined);
      const { nodes: serving } = freezeFaults(world, []);
      await world.runUntil(world.nowMs + SETTLE_MS);
      expect(serving.filter(({ isUp }) => !isUp).map(({ id }) => id)).toEqual([]);
      if (serving.includes(leader)) countedOn += 1;
    }
    expect(countedOn).toBeGreaterThan(0);
  });
});

describe('the final probe', () => {
  it('is sent only to members', () => {
    const world = new World({ ...planFor({ seed: 1, profile: 'calm' }), nodeCount: 3, spareCount: 2 });
    expect(membersAmong(world.nodes, world).map(({ id }) => id)).toEqual(['n1', 'n2', 'n3']);
  });
});

describe('settings that name no member any more', () => {
  it('are rewritten for the affected member, which restarts to read them; other members are unchanged', async () => {
    const world = chain([1, 1, 1]);
    await world.runUntil(A_MOMENT_MS);
    const [lost, ...others] = world.nodes;
    if (lost === undefined) throw new Error('there is no node');
    lost.configuredPeers = [lost.id, nodeId('gone')];
    const before = others.map(({ configuredPeers, incarnation }) => ({ configuredPeers, incarnation }));
    rewriteSettings(world);
    expect(lost.isUp).toBe(false);
    expect(lost.configuredPeers).toEqual(world.committed.membership.voters);
    expect(others.map(({ configuredPeers, incarnation }) => ({ configuredPeers, incarnation }))).toEqual(before);
  });
});

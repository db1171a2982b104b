import { nodeId, term } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import { isSomebodyElectable, membersAmong } from './liveness.js';
import { freezeFaults, rewriteSettings } from './liveness-topology.js';
import { planFor } from './plan.js';
import { entry, writeLog } from './test-support/facts.js';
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

async function firstLeader(seed: number) {
  const world = new World({ ...planFor({ seed, profile: 'calm' }), nodeCount: 3, spareCount: 0 });
  for (const node of world.nodes) node.start();
  const leads = ({ incarnation }: World['nodes'][number]) => incarnation?.isLeader === true;
  await world.runUntil(SETTLE_MS, () => world.nodes.some(leads));
  const leader = world.nodes.find(leads) ?? expect.fail('nobody leads');
  return { world, leader };
}

describe('a leader that is shutting down when the faults end', () => {
  it('runs again if it is counted on to serve', async () => {
    let countedOn = 0;
    for (const seed of [1, 2, 3, 4, 5]) {
      const { world, leader } = await firstLeader(seed);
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

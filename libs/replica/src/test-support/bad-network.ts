import { expect } from 'vitest';
import { chances } from '../../../../test/support/chances.js';
import type { ReplicaCluster } from './replica-cluster.js';

export type Chance = (below: number) => number;

type Story = {
  readonly seed: number;
  readonly rounds: number;
  readonly droppedOf100: number;
  readonly repeatedOf100: number;
  /** Further faults, after every node has proposed once more. */
  readonly disturb: (round: number, chance: Chance) => void | Promise<void>;
};

/** Proposes at every node in every round, and checks that each proposal is applied at most once, and every acknowledged one. */
export async function proposeOnBadNetwork(cluster: ReplicaCluster, story: Story) {
  const chance = chances(story.seed);
  cluster.network.fateOf = () => {
    const number = chance(100);
    if (number < story.droppedOf100) return 'drop';
    return number < story.droppedOf100 + story.repeatedOf100 ? 'duplicate' : 'deliver';
  };
  const acknowledged: string[] = [];
  const failures: unknown[] = [];
  for (let round = 0; round < story.rounds; round += 1) {
    for (const node of cluster.nodes)
      node.propose(`${node.id}-${round}`).then(
        ({ text }) => acknowledged.push(text),
        (error) => failures.push(error),
      );
    await story.disturb(round, chance);
    await cluster.clock.advance(chance(30));
  }
  await cluster.clock.until(() => acknowledged.length + failures.length === story.rounds * cluster.nodes.length);
  cluster.network.fateOf = () => 'deliver';
  expect(acknowledged.length).toBeGreaterThan(story.rounds / 2);
  // Once this is committed, so is everything of unknown outcome before it that ever will be.
  acknowledged.push((await cluster.outcome((await cluster.agreedLeader()).propose('the last'))).text);
  const applied = await cluster.converged(acknowledged.length);
  expect(new Set(applied).size).toBe(applied.length);
  expect(applied).toEqual(expect.arrayContaining(acknowledged));
  return { acknowledged, failures, applied };
}

export function isolateFor(cluster: ReplicaCluster, position: number, ms: number): void {
  const id = cluster.ids[position];
  if (id === undefined) return;
  cluster.network.isolate(id);
  cluster.clock.setTimer(ms, () => cluster.network.heal(id));
}

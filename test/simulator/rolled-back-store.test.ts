import { describe, expect, it } from 'vitest';
import { Workload } from './clients/workload.js';
import { planFor } from './plan.js';
import { World } from './world/world.js';

/** Shorter than the pause before a restart. */
const STEP_MS = 10;
const PATIENCE_MS = 20_000;

describe('a store that is rolled back under a running node, FAILURE-MODES 32', () => {
  it.each([1, 2])('keeps the node silent after its restart, and loses no write, seed %i', async (seed) => {
    const plan = planFor({ seed, profile: 'calm', including: ['amnesia'] });
    const world = new World({ ...plan, nodeCount: 3, electionTimeoutMs: 150, heartbeatIntervalMs: 30 }, null);
    const [n1, n2, n3] = world.nodes;
    if (n1 === undefined || n2 === undefined || n3 === undefined) throw new Error('too few nodes');
    const runUntil = async (isDone: () => boolean) => {
      const deadlineMs = world.nowMs + PATIENCE_MS;
      while (!isDone() && world.violation === null && world.nowMs < deadlineMs)
        await world.runUntil(world.nowMs + STEP_MS);
      expect(world.violation).toBeNull();
      expect(isDone()).toBe(true);
    };
    const { image, health } = n2.disk;
    for (const node of world.nodes) node.start();
    new Workload(world).begin();
    await runUntil(() => n3.appliedIndex > 20);

    n3.crash({ peersLearn: true });
    const copy = image.copy();
    const copiedIndex = image.lastIndex;
    await runUntil(() => n2.appliedIndex > copiedIndex + 20);
    const { committedIndex } = world.committed;
    // As in a failover: the database is unreachable, and then an older copy answers.
    health.errorRate = 1;
    await runUntil(() => n2.incarnation?.replica.status().phase === 'recovering');
    image.lose(() => image.rollBackTo(copy));
    health.errorRate = 0;
    await runUntil(() => !n2.isUp);

    n1.crash({ peersLearn: true });
    n3.start();
    const withoutWitnessUntilMs = world.nowMs + 3_000;
    await runUntil(() => world.nowMs >= withoutWitnessUntilMs);
    n1.start();
    await runUntil(() => world.nodes.every((node) => node.appliedIndex > committedIndex));
  });
});

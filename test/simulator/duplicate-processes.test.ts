import { describe, expect, it } from 'vitest';
import { Workload } from './clients/workload.js';
import { DuplicateProcesses } from './faults/duplicate-processes.js';
import { planFor } from './plan.js';
import { Random } from './world/random.js';
import { World } from './world/world.js';

const SETTLE_MS = 2_000;
const OVERLAP_MS = 3_000;

/** Replaces the leader's process, whose store no longer responds to it. The followers are cut apart, and only one moves on. */
async function replaceLeader() {
  const plan = planFor({ seed: 1, profile: 'duplicates' });
  const world = new World({ ...plan, faults: {}, spareCount: 0, electionTimeoutMs: 300, heartbeatIntervalMs: 60 });
  for (const node of world.nodes) node.start();
  await world.runUntil(SETTLE_MS);
  const leader = world.nodes.find(({ incarnation }) => incarnation?.isLeader === true) ?? expect.fail('no leader');
  const old = leader.incarnation ?? expect.fail('no process');
  const [stays, moves] = world.nodes.filter((node) => node !== leader).map(({ id }) => id);
  if (stays === undefined || moves === undefined) throw new Error('too few nodes');
  world.network.setBlocked({ from: moves, to: stays }, true, 'atOnce');
  old.access.cutUntilMs = Infinity;
  leader.startReplacement();
  await world.runUntil(world.nowMs + 100);
  world.network.redirect(leader.id, old.process, moves);
  const { committedIndex } = world.committed;
  expect(await world.runUntil(world.nowMs + OVERLAP_MS, () => world.committed.committedIndex > committedIndex)).toBe(
    true,
  );
  return { world, old, committedIndex };
}

/** docs/reference/consistency.md states this limit. */
describe('two processes of one of three voters, each in a majority', () => {
  it('can serve an old read, but only the later one commits', async () => {
    const { world, old, committedIndex } = await replaceLeader();
    const read = old.replica.readBarrier();
    const write = old.replica.propose(new Uint8Array(1)).catch((error: unknown) => error);
    await world.runUntil(world.nowMs + 10 * OVERLAP_MS);
    expect(await read).toBe(committedIndex);
    expect(await write).toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    expect(old.replica.status().commitIndex).toBe(committedIndex);
    expect(world.violation).toBeNull();
  });

  it('keep every guarantee once the earlier one hears from its store', async () => {
    const { world, old, committedIndex } = await replaceLeader();
    old.access.cutUntilMs = 0;
    expect(await world.runUntil(world.nowMs + 1_000, () => !old.process.isAlive)).toBe(true);
    new Workload(world).begin();
    await world.runUntil(world.nowMs + OVERLAP_MS);
    expect(world.violation).toBeNull();
    expect(world.committed.committedIndex).toBeGreaterThan(committedIndex + 10);
  });
});

/** Returns how often a follower empties its store, if it must rejoin while the other follower still reaches its old process. */
async function rejoinsBesideOldProcess(prepare: (world: World) => unknown): Promise<number> {
  const plan = planFor({ seed: 1, profile: 'duplicates' });
  let resetCount = 0;
  const world = new World(
    { ...plan, faults: {}, spareCount: 1, electionTimeoutMs: 300, heartbeatIntervalMs: 60 },
    ({ what }) => (resetCount += Number(what === 'store reset')),
  );
  prepare(world);
  const pass = () => world.runUntil(world.nowMs + OVERLAP_MS);
  const members = world.nodes.slice(0, 3);
  for (const node of members) node.start();
  await pass();
  const leader = members.find(({ incarnation }) => incarnation?.isLeader === true) ?? expect.fail('no leader');
  const node = members.find((each) => each !== leader) ?? expect.fail('no follower');
  const old = node.incarnation ?? expect.fail('no process');
  old.access.cutUntilMs = Infinity;
  node.disk.image.damageAtRandom(new Random(1, 'damage'));
  node.startReplacement();
  await world.runUntil(world.nowMs + 100);
  world.network.redirect(node.id, old.process, leader.id);
  await pass();
  node.killReplaced();
  await pass();

  // A peer's objection counts only if it knows a later membership.
  node.crash({ peersLearn: true });
  const spare = world.nodes.at(-1) ?? expect.fail('no spare');
  void leader.incarnation?.replica.changeMembership({ type: 'addLearner', node: spare.id, address: null });
  await pass();
  node.start();
  await pass();
  await pass();
  expect(world.violation).toBeNull();
  expect(world.committed.membership.voters).toContain(node.id);
  expect(node.appliedIndex).toBe(world.committed.committedIndex);
  return resetCount;
}

/** That page states this limit too. */
describe('a node that rejoins while its old process runs', () => {
  it('rejoins again after its next start, and loses nothing, if that process stays connected', async () => {
    expect(await rejoinsBesideOldProcess(() => undefined)).toBe(2);
  });

  it('rejoins once under the random fault, which disconnects that process', async () => {
    expect(await rejoinsBesideOldProcess((world) => new DuplicateProcesses(world, new Random(1, 'unused')))).toBe(1);
  });
});

import { expect, it } from 'vitest';
import { Workload } from './clients/workload.js';
import { hasSingleIncidents, planFor, type SimulationPlan } from './plan.js';
import { poolingOf } from './standbys/pooling.js';
import { Standbys } from './standbys/standbys.js';
import { World } from './world/world.js';

const TTL_MS = 2_000;
/** Time for the start and for one incident to begin. */
const SECONDS = 10;
const MAX_SEED = 1_000;
const CRASH = 'standby crash with a large store';

function begin(plan: SimulationPlan) {
  const events = new Set<string>();
  const world = new World(plan, ({ what }) => void events.add(what));
  const standbys = new Standbys(world);
  standbys.begin();
  return { events, world, standbys };
}

/** Clients do not change the incidents, so the search runs without them. */
async function planWithCrash(): Promise<SimulationPlan> {
  for (let seed = 1; seed <= MAX_SEED; seed += 1) {
    const plan = planFor({ seed, seconds: SECONDS, profile: 'standbys' });
    if (!hasSingleIncidents(plan) || poolingOf(seed) !== 'none') continue;
    const { events, world } = begin(plan);
    await world.runUntil(plan.safetyMs);
    if (events.has(CRASH)) return plan;
  }
  throw new Error(`no seed begins with a ${CRASH}`);
}

it('keeps sessions with a TTL of 2 s through a crash and a longer load', async () => {
  const { events, world, standbys } = begin({ ...(await planWithCrash()), leaseTtlMs: TTL_MS });
  const workload = new Workload(world);
  workload.begin();
  await standbys.finish();
  // A lost session violates `unnoticedTakeover`.
  expect(world.violation).toBeNull();
  expect([...events]).toEqual(expect.arrayContaining([CRASH, 'standby renews early']));
  expect(workload.history.acknowledgedCount).toBeGreaterThan(0);
});

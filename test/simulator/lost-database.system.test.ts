import { describe, expect, it } from 'vitest';
import { ClientNetwork } from './clients/client-network.js';
import { SdkClient } from './clients/sdk-client.js';
import { planFor } from './plan.js';
import { lacksNetwork, Standbys } from './standbys/standbys.js';
import { principalIn } from './world/node-settings.js';
import { Random } from './world/random.js';
import { World } from './world/world.js';

const SEEDS = Array.from({ length: 200 }, (_, index) => index + 1).filter((seed) => !lacksNetwork(seed));

/** A client holds a lock and has a call pending when the active process loses its database. */
async function keepsLock(seed: number, sessionTtlMs: number): Promise<boolean> {
  const plan = planFor({ seed, profile: 'standbys' });
  const world = new World({ ...plan, electionTimeoutMs: 600, heartbeatIntervalMs: 150, diskStallTimeoutMs: 3_000 });
  const { platform } = new Standbys(world);
  const random = new Random(seed, 'clients');
  const rates = () => ({ loss: 0, late: 0, announcing: 1 });
  const { queue, nodes } = world;
  const network = new ClientNetwork({ queue, nodes, principal: principalIn(plan), random, rates });
  const finish = async <Result>(promise: Promise<Result>): Promise<Result> => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    expect(await world.runUntil(world.nowMs + 60_000, () => isSettled)).toBe(true);
    return promise;
  };
  platform.begin();
  await world.runUntil(8_000);
  const times = { sessionTtlMs, requestTimeoutMs: 10_000, clockRate: 1, nodeClockRateMax: 1 };
  const core = await finish(new SdkClient({ world, network, random }, { name: 'c', number: 1, ...times }).opened());
  const client = SdkClient.publicApiOf(core ?? expect.fail('no connection'));
  const { signal } = await finish(client.lock('held').acquire());
  await world.runUntil(world.nowMs + 1_000 + ((seed * 617) % (sessionTtlMs / 3)));

  (platform.active ?? expect.fail('no process is active')).cutFromDatabase(60_000);
  await finish(Promise.allSettled([client.kv.put('key', 'value')]));
  await world.runUntil(world.nowMs + sessionTtlMs);
  expect(world.violation).toBeNull();
  return !signal.aborted;
}

describe('an active process that loses its database', () => {
  // The takeover needs 2.5 to 3.3 s, so a short lock depends on when it was last renewed.
  it.each([
    { sessionTtlMs: 5_000, maxLost: 6 },
    { sessionTtlMs: 7_500, maxLost: 0 },
  ])('costs no more locks than in 0.7.0, with a TTL of $sessionTtlMs ms', async ({ sessionTtlMs, maxLost }) => {
    let lost = 0;
    for (const seed of SEEDS) if (!(await keepsLock(seed, sessionTtlMs))) lost += 1;
    expect(lost).toBeLessThanOrEqual(maxLost);
  });
});

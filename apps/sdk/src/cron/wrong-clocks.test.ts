import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { CORES } from '../client-internals.js';
import { CorrectedClock } from '../jobs/corrected-clock.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

const HOUR_MS = 3_600_000;
const PERIOD_MS = 10_000;
const SKEW = fc.constantFrom(HOUR_MS, -HOUR_MS, 24 * HOUR_MS + 1_234, 4_000, -4_000, 0);
const REPLICA = fc.record({ skewMs: SKEW, laterSkewMs: SKEW });
const ignore = (): void => undefined;
const CLAIM_ONLY = [
  { permission: 'lock', resource: 'lock', name: 'cron/report' },
  { permission: 'read', resource: 'key', name: 'cron/report' },
  { permission: 'write', resource: 'key', name: 'cron/report' },
] as const;

/** Runs a job for 100 s on replicas whose clocks are wrong, and step half way. Resolves to its starts, by the cluster's clock. */
async function startsOf(
  replicas: readonly Record<'skewMs' | 'laterSkewMs', number>[],
  { catchUp, isClaimOnly = false }: { catchUp: boolean | 'all'; isClaimOnly?: boolean },
) {
  await using cluster = await startVirtualCluster({ nodes: 1, auth: isClaimOnly });
  const admin = await cluster.connect();
  const role = isClaimOnly ? { token: await cluster.createToken({ grants: CLAIM_ONLY }) } : {};
  await admin.kv.put('now', '');
  const sinceMs = Number((await admin.kv.get('now'))?.updatedAt);
  const starts: Record<'fireMs' | 'lateMs', number>[] = [];
  let hasStepped = false;
  for (const { skewMs, laterSkewMs } of replicas) {
    const client = await cluster.connect(role);
    const { platform, sleeps } = CORES.get(client) ?? expect.fail('no core');
    const offsetMs = sinceMs - platform.clock.nowMs();
    const trueMs = (): number => offsetMs + platform.clock.nowMs();
    const jobClock = new CorrectedClock(platform.clock, {
      nowMs: () => trueMs() + (hasStepped ? laterSkewMs : skewMs),
      sleep: (ms, signal) => sleeps.sleep(ms, signal),
    });
    Object.assign(platform, { jobClock });
    await client.cron(
      'report',
      '@every 10s',
      ({ fireTime }) => starts.push({ fireMs: Number(fireTime), lateMs: trueMs() - Number(fireTime) }),
      { catchUp, logger: { warn: ignore, error: ignore } },
    );
  }
  await cluster.advanceTime(5 * PERIOD_MS);
  hasStepped = true;
  await cluster.advanceTime(5 * PERIOD_MS);
  return { starts, firstMs: (Math.floor(sinceMs / PERIOD_MS) + 1) * PERIOD_MS };
}

it("runs every fire time once and on time by the cluster's clock, whatever the replicas' clocks say", async () => {
  const cases = [
    fc.array(REPLICA, { minLength: 1, maxLength: 3 }),
    fc.constantFrom(false, true, 'all' as const),
  ] as const;
  const property = fc.property(...cases, async (replicas, catchUp) => {
    const { starts, firstMs } = await startsOf(replicas, { catchUp });
    const expected = Array.from({ length: 10 }, (_, index) => ({ fireMs: firstMs + index * PERIOD_MS, lateMs: 0 }));
    expect(starts).toEqual(expected);
  });
  await fc.assert(property, { numRuns: 15 });
});

it('starts no run early for a role that may write only the claim', async () => {
  const { starts } = await startsOf([{ skewMs: HOUR_MS, laterSkewMs: 0 }], { catchUp: false, isClaimOnly: true });
  expect(starts.length).toBeGreaterThan(8);
  expect(starts.filter(({ lateMs }) => lateMs !== 0)).toEqual([]);
});

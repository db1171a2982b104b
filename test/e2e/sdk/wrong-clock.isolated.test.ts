// Jobs on a real node, whose clock this process cannot change.
import { connect } from '@latchkey/sdk';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';

const HOUR_MS = 3_600_000;
const trueNowMs = Date.now;
let cluster: ServerCluster;

beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
});
afterAll(() => cluster[Symbol.asyncDispose]());
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

it.each([HOUR_MS, -HOUR_MS])("runs a job by the cluster's clock if its own is off by %i ms", async (skewMs) => {
  const sinceMs = trueNowMs();
  vi.spyOn(Date, 'now').mockImplementation(() => trueNowMs() + skewMs);
  await using client = await connect({ endpoints: [cluster.url('n1')] });
  const { fireMs, startMs } = await new Promise<Record<'fireMs' | 'startMs', number>>((resolve, reject) => {
    client
      .cron(`skew${skewMs}`, '* * * * * *', ({ fireTime }) =>
        resolve({ fireMs: Number(fireTime), startMs: trueNowMs() }),
      )
      .catch(reject);
  });
  expect(fireMs).toBeGreaterThan(sinceMs - 1_000);
  expect(fireMs).toBeLessThanOrEqual(startMs);
});

it("follows a test's fake timers", async () => {
  await using client = await connect({ endpoints: [cluster.url('n1')] });
  vi.useFakeTimers({ now: new Date('2090-01-01T02:59:55Z'), toFake: ['Date', 'setTimeout', 'clearTimeout'] });
  const fireTimes: Date[] = [];
  await client.cron('faked', '0 3 * * *', ({ fireTime }) => fireTimes.push(fireTime));
  await vi.advanceTimersByTimeAsync(5_000);
  await expect.poll(() => fireTimes).toEqual([new Date('2090-01-01T03:00:00Z')]);
});

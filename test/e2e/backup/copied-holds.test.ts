import { expect, it } from 'vitest';
import { ClusterLine } from './cluster-line.js';

const TERMS = { ttlMs: 30_000 };

it('keeps a timed hold on a copy of the store for its whole time, and then ends it', async () => {
  const line = new ClusterLine(1);
  await line.start();
  const holder = await line.settle(line.connect());
  const endMs = line.clock.nowMs() + TERMS.ttlMs;
  await line.settle(holder.timedLock('import', TERMS).acquire());
  await line.settle(holder.close());
  await line.jump(true);
  await line.start();
  const rival = await line.settle(line.connect());
  await line.settle(rival.lock('import').acquire({ waitMs: 2 * TERMS.ttlMs }));
  expect(line.clock.nowMs()).toBeGreaterThanOrEqual(endMs);
});

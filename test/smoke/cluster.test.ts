// The built server and CLI. No other quick test runs a cluster of them.
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { runProcess } from '../support/cli.js';
import { ServerCluster } from '../support/server-cluster.js';

it('keeps a lock and a live setting through a failover on Postgres', { tags: ['postgres'] }, () =>
  expectFailover('postgres'),
);
it('keeps a lock and a live setting through a failover on the embedded store', () => expectFailover('embedded'));

async function expectFailover(storage: 'postgres' | 'embedded'): Promise<void> {
  await using cluster = await ServerCluster.start({ storage });
  const options = { endpoints: cluster.endpoints, sessionTtlMs: 60_000, requestTimeoutMs: 60_000 };
  await using holder = await connect(options);
  await using rival = await connect(options);
  const held = await holder.lock('job').acquire();
  using live = await holder.config('shop').live('');

  await cluster.kill(await cluster.leader());
  await cluster.leader();

  const variables = { LATCHKEY_ENDPOINTS: cluster.endpoints.join() };
  expect(await runProcess(['config', 'set', 'shop/max', '5'], variables)).toMatchObject({ code: 0 });
  await expect.poll(() => live.value).toEqual({ max: 5 });
  expect(await rival.lock('job').tryAcquire()).toBeNull();
  await held.release();
  await using next = await rival.lock('job').acquire();
  expect(next.fencingToken).toBeGreaterThan(held.fencingToken);
}

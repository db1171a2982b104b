import { connect } from '@latchkey/sdk';
import { expect, it, vi } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleasedSdk, RELEASES } from './released-build.js';

const TERMS = { ttlMs: 600_000 };
const EARLIER = RELEASES.filter(({ version }) => /^0\.[1-6]\./.test(version)).map(
  (release) => [release.version, release] as const,
);

it.each(EARLIER)('a node of %s refuses a timed lock clearly, and the client keeps its locks', async (_, release) => {
  await using cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
  cluster.startNode('n1', { entry: release.server });
  await using client = await vi.waitFor(() => connect({ endpoints: cluster.endpoints }), 60_000);
  const held = await client.lock('other').acquire();
  const lock = client.timedLock('cart', TERMS);
  await expect(lock.acquire()).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
  await expect(lock.resume('1'.repeat(16))).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
  held.assertHeld();
  expect(await client.lock('other').forceRelease()).toBe(true);
});

it.each(EARLIER)('an SDK of %s lists a timed hold, and waits behind it', async (_, release) => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  await using client = await connect({ endpoints: cluster.endpoints });
  await using older = await (await importReleasedSdk(release)).connect({ endpoints: cluster.endpoints });
  const hold = await client.timedLock('cart', TERMS).acquire({ owner: 'checkout' });
  expect(await older.lock('cart').tryAcquire()).toBeNull();
  expect((await older.lock('cart').inspect()).holders).toMatchObject([{ owner: 'checkout', mode: 'exclusive' }]);
  const next = older.lock('cart').acquire();
  await hold.release();
  expect((await next).fencingToken).toBeGreaterThan(hold.fencingToken);
});

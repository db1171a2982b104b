// @module-tag posix
import { connect } from '@latchkey/sdk';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleasedSdk, RELEASES } from './released-build.js';
import { Client } from 'pg';
import { PairProcess } from '../../e2e/standby/pair.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { testPostgres, urlOfDatabase } from '../../support/postgres.js';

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

it.for([
  ['a report reads them', 'BEGIN; SELECT FROM latchkey.locks, latchkey.leases', 'COMMIT'],
  [
    'another role owns them',
    'ALTER VIEW latchkey.leases OWNER TO CURRENT_USER',
    'ALTER VIEW latchkey.leases OWNER TO $role',
  ],
] as const)(
  'a process starts on the views of 0.6.0 while %s, and a later one updates them',
  { tags: ['postgres'] },
  async ([, block, unblock]) => {
    const { url } = await createManagedDatabase();
    const { pathname, username } = new URL(url);
    const settings = { LATCHKEY_MAX_CLUSTER_VERSION: '8' };
    const entry = RELEASES.find(({ version }) => version === '0.6.0')?.server ?? expect.unreachable();
    const old = await PairProcess.start(url, settings, { entry });
    const admin = new Client(urlOfDatabase((await testPostgres()).url, pathname.slice(1)));
    await admin.connect();
    onTestFinished(() => admin.end());
    await admin.query('ALTER VIEW latchkey.leases SET (security_barrier)');
    await admin.query(block);
    const first = await PairProcess.start(url, settings);
    await old.program.stop();
    await first.active();
    expect(first.program.output).toContain('could not update the views');
    await first.program.stop();

    await admin.query(unblock.replace('$role', username));
    await (await PairProcess.start(url, settings)).program.stop();
    expect((await admin.query(`SELECT pg_get_viewdef('latchkey.leases') AS text`)).rows[0].text).toContain('>= 16');
    const options = await admin.query(`SELECT reloptions FROM pg_class WHERE oid = 'latchkey.leases'::regclass`);
    expect(options.rows).toEqual([{ reloptions: ['security_barrier=true'] }]);
    await (await PairProcess.start(url, settings, { entry })).active();
  },
);

// @module-tag posix
import { describe, expect, it } from 'vitest';
import { callCli } from '../../support/in-process-cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { queryOnce } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { waitFor } from '../../support/wait-for.js';
import { clientOf, PairProcess } from './pair.js';

const DATABASE_EXIT_CODE = 4;
const WITHOUT_STANDBYS = { LATCHKEY_STANDBY: 'false' };

describe('the start of processes with LATCHKEY_STANDBY', { tags: ['postgres'] }, () => {
  it('waits for a late database, in which one of several creates the schema and serves', async () => {
    const url = new URL((await createManagedDatabase()).url);
    await using link = await TcpProxy.into(url);
    link.close();
    const all = await Promise.all([1, 2, 3].map(() => PairProcess.launch(url.href)));
    for (const each of all) {
      await each.program.printed(/waiting for the database/);
      expect([await each.statusOf('/healthz'), await each.statusOf('/readyz')]).toEqual([200, 503]);
    }
    link.pass();
    for (const [count, each] of all.entries()) {
      await each.ready();
      const client = await clientOf(each);
      expect((await client.kv.range({ prefix: 'from/' })).entries).toHaveLength(count);
      await client.kv.put(`from/${count}`, '');
      await client.close();
    }
    expect(all.filter(({ isActive }) => isActive)).toHaveLength(1);
  });

  it('names a wrong password instead of waiting', async () => {
    const url = new URL((await createManagedDatabase()).url);
    url.password = 'wrong';
    const { program } = await PairProcess.launch(url.href);
    expect((await program.ended).code).toBe(DATABASE_EXIT_CODE);
    expect(program.stderr).toContain('password authentication failed');
  });

  it('finishes a start-first deploy between processes that have no link', async () => {
    const { url } = await createManagedDatabase();
    await using wall = await TcpProxy.to((await freePorts(1))[0]);
    wall.close();
    const settings = { LATCHKEY_ADVERTISE_ADDRESS: `127.0.0.1:${wall.port}` };
    const old = await PairProcess.start(url, settings);
    const next = await PairProcess.launch(url, settings);
    await using balancer = await TcpProxy.to(old.port);
    const held = await (await clientOf({ url: `http://127.0.0.1:${balancer.port}` })).lock('job').acquire();
    await next.ready();
    balancer.moveTo(next.port);
    balancer.cut();
    await next.active();
    const unlinked = `SELECT FROM latchkey.process WHERE entry @> '{"state": "standby", "reachesActive": false}'`;
    await old.program.printed(/standing by/);
    await expect.poll(() => queryOnce(url, unlinked)).toHaveLength(1);
    await expect.poll(() => old.statusOf('/readyz')).toBe(503);
    expect([old.takeovers, next.takeovers]).toEqual([1, 1]);
    expect(await old.program.stop()).toBe(0);
    held.assertHeld();
  });

  it('replaces an earlier process without the setting, and yields to a later one', async () => {
    const { url } = await createManagedDatabase();
    const earlier = await PairProcess.start(url, WITHOUT_STANDBYS);
    expect(await queryOnce(url, `SELECT WHERE to_regclass('latchkey.process') IS NULL`)).toHaveLength(1);
    const standby = await PairProcess.launch(url);
    const client = await clientOf(earlier, standby);
    const held = await client.lock('job').acquire();
    expect((await earlier.program.ended).code).toBe(DATABASE_EXIT_CODE);
    await standby.active();

    const later = await PairProcess.start(url, { ...WITHOUT_STANDBYS, LATCHKEY_CLIENT_PORT: String(earlier.port) });
    await standby.program.printed(/takes no clients/);
    expect(await standby.statusOf('/readyz')).toBe(503);
    await client.kv.put('key', 'value');
    held.assertHeld();
    await client.close();
    expect(await later.program.stop()).toBe(0);
    await standby.active();
    expect((await (await clientOf(standby)).kv.get('key'))?.text()).toBe('value');
  });

  it.each([3])('refuses the store of one of %i members, and leaves that member running', async (size) => {
    await using cluster = await ServerCluster.start({ size, storage: 'postgres' });
    const url = cluster.databaseUrl('n1');
    const readStore = () => queryOnce(url, 'SELECT owner, cluster_id FROM latchkey.store');
    const before = await readStore();
    const { program } = await PairProcess.launch(url, { LATCHKEY_CLUSTER_ID: String(before[0]?.['cluster_id']) });
    expect((await program.ended).code).toBe(DATABASE_EXIT_CODE);
    expect(program.stderr).toContain('also has n2, n3');
    expect(await readStore()).toEqual(before);
  });

  it('never serves from the store of a cluster that grows, whether it was left running or starts again', async () => {
    await using cluster = await ServerCluster.start({ size: 1, storage: 'postgres' });
    const url = cluster.databaseUrl('n1');
    const [store] = await queryOnce(url, 'SELECT cluster_id FROM latchkey.store');
    const launch = () => PairProcess.launch(url, { LATCHKEY_CLUSTER_ID: String(store?.['cluster_id']) });
    const succeeds = (...words: string[]) =>
      waitFor(words.join(' '), async () => (await callCli([cluster.url('n1')], words)).code === 0 || null);
    const isRefused = async ({ program }: PairProcess, others: string): Promise<void> => {
      expect((await program.ended).code).toBe(DATABASE_EXIT_CODE);
      expect(program.stderr).toContain(`also has ${others}`);
    };
    await cluster.stop('n1');
    const leftRunning = await launch();
    await leftRunning.ready();
    cluster.startNode('n1');
    await leftRunning.program.printed(/takes no clients/);
    await succeeds('kv', 'put', 'key', 'kept');
    for (const id of ['n2', 'n3']) {
      await cluster.addNode(id, ['n1']);
      cluster.startNode(id);
      await succeeds('member', 'add', id, cluster.peerUrl(id));
    }

    // The check before the claim does not find learners, so n1 loses the store and must be restarted.
    const startedAgain = await launch();
    await isRefused(startedAgain, 'n2, n3');
    expect(await cluster.ended('n1')).toBe(DATABASE_EXIT_CODE);
    await isRefused(leftRunning, 'n2, n3');
    expect([startedAgain.takeovers, leftRunning.takeovers]).toEqual([0, 1]);

    cluster.startNode('n1');
    for (const id of ['n2', 'n3']) await succeeds('member', 'promote', id);
    expect((await callCli([cluster.url('n3')], ['kv', 'get', 'key'])).stdout).toContain('kept');
  });
});

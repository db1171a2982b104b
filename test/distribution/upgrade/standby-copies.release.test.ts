// @module-tag posix
import { describe, expect, it, onTestFinished } from 'vitest';
import { clientOf, PairProcess } from '../../e2e/standby/pair.js';
import { eventually } from '../../support/eventually.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { PostgresServer } from '../../support/replicated-postgres.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { importReleasedSdk, RELEASE_0_6 } from './released-build.js';

const OLD = { entry: RELEASE_0_6.server };
const HELD = { LATCHKEY_MAX_CLUSTER_VERSION: '8' };

/** Takes and releases a lock. */
async function tokenAt(process: PairProcess): Promise<number> {
  const client = await clientOf(process);
  const { fencingToken } = await client.lock('job').acquire();
  await client.close();
  return fencingToken;
}

describe('a store of Latchkey 0.6 with standbys', { tags: ['postgres'] }, () => {
  it('keeps its small tokens through an upgrade that stops first, the way back, and one that starts first', async () => {
    const { url } = await createManagedDatabase();
    let process = await PairProcess.start(url, {}, OLD);
    const tokens = [await tokenAt(process)];
    for (const [settings, build, stopsFirst] of [
      [HELD, {}, true],
      [{}, OLD, false],
      [{}, {}, false],
    ] as const) {
      if (stopsFirst) await process.program.stop();
      const next = await PairProcess.start(url, settings, build);
      await process.program.stop();
      await (process = next).active();
      tokens.push(await tokenAt(process));
    }
    expect(tokens).toEqual([2, 4, 6, 8]);
  });

  it('raises its tokens and keeps its history if its files are rolled back before the upgrade', async () => {
    await using primary = await PostgresServer.start();
    const url = new URL((await createManagedDatabase(primary.url)).url);
    const old = await PairProcess.start(url.href, {}, OLD);
    const first = await tokenAt(old);
    await old.program.stop();
    const files = await primary.baseBackup();
    const lost = await PairProcess.start(url.href, {}, OLD);
    const last = await tokenAt(lost);
    await lost.program.stop();
    await using copy = await PostgresServer.startOn(files);
    url.port = String(copy.port);
    const upgraded = await PairProcess.start(url.href);
    expect(await tokenAt(upgraded)).toBeGreaterThan(last);
    const past = await fetch(`${upgraded.url}/v1/kv?prefix=locks/&revision=${first}`);
    expect([past.status, await past.text()]).toEqual([200, expect.stringContaining('locks/job/')]);
  });

  it('keeps its history if both processes are killed, and Postgres restarts before the upgrade', async () => {
    await using server = await PostgresServer.start();
    const url = new URL((await createManagedDatabase(server.url)).url);
    const [active, standby] = [await PairProcess.start(url.href, {}, OLD), await PairProcess.start(url.href, {}, OLD)];
    const first = await tokenAt(active);
    for (const { program } of [standby, active]) await program.stop('SIGKILL');
    await server.restart();
    url.port = String(server.port);
    const upgraded = await PairProcess.start(url.href);
    expect(await tokenAt(upgraded)).toBeGreaterThan(10 ** 13);
    const past = await fetch(`${upgraded.url}/v1/kv?prefix=locks/&revision=${first}`);
    expect([past.status, await past.text()]).toEqual([200, expect.stringContaining('locks/job/')]);
  });

  it('leads a released client to a new standby that outlives an old active process and the primary', async () => {
    await using primary = await PostgresServer.start();
    await using replica = await primary.replica();
    const url = new URL((await createManagedDatabase(primary.url)).url);
    await using wire = await TcpProxy.into(url);
    const active = await PairProcess.start(url.href, {}, OLD);
    const standby = await PairProcess.start(url.href);
    await using unused = await TcpProxy.to(standby.port);
    unused.close();
    const endpoints = [active.url, `http://127.0.0.1:${unused.port}`];
    const client = await (await importReleasedSdk(RELEASE_0_6)).connect({ endpoints });
    onTestFinished(() => client.close());
    const live = await client.config('app').live('');
    const held = await client.lock('job').acquire();
    await replica.catchUp(primary);
    await primary.crash();
    await active.program.stop('SIGKILL');
    wire.moveTo(replica.port);
    await replica.promote();
    unused.pass();
    await standby.active();
    await expect.poll(() => held.signal.aborted).toBe(true);
    expect((await eventually(() => client.lock('job').acquire())).fencingToken).toBeGreaterThan(held.fencingToken);
    await client.config('app').set('limit', 1);
    await expect.poll(() => live.value).toEqual({ limit: 1 });
    await client.close();
  });
});

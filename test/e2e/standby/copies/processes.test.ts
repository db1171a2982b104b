import type { AddressInfo } from 'node:net';
import type { Latchkey } from '@latchkey/sdk';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../support/eventually.js';
import { createManagedDatabase } from '../../../support/managed-postgres.js';
import { queryOnce } from '../../../support/postgres.js';
import { PostgresServer } from '../../../support/replicated-postgres.js';
import { loopbackServer, TcpProxy } from '../../../support/tcp-proxy.js';
import { clientOf, PairProcess, startPair } from '../pair.js';
import { dump, emptyTables, restore, sibling } from './dumps.js';

const RESTORES = [['--clean'], ['--data-only'], ['--clean', '--single-transaction'], ['--clean', '--jobs=2']];

/** Holds a lock and a watch while `replace` brings back a database whose limit is 1. */
async function expectNewHistoryAfter(client: Latchkey, replace: () => Promise<void>): Promise<void> {
  await client.config('app').set('limit', 2);
  const live = await client.config('app').live('');
  const held = await client.lock('job').acquire();
  const watch = client.kv.watch('quiet');
  await watch.opened;
  await replace();
  await expect(watch.next()).rejects.toMatchObject({ code: 'COMPACTED' });
  await expect.poll(() => held.signal.aborted).toBe(true);
  await expect.poll(() => live.value).toEqual({ limit: 1 });
  const next = await eventually(() => client.lock('job').acquire());
  expect(next.fencingToken).toBeGreaterThan(held.fencingToken);
  await next.release();
}

async function replicatedDatabase(primary: PostgresServer, replica: PostgresServer) {
  const url = new URL((await createManagedDatabase(primary.url)).url);
  const wire = await TcpProxy.into(url);
  onTestFinished(() => wire[Symbol.asyncDispose]());
  const failOver = async (): Promise<void> => {
    await primary.crash();
    wire.moveTo(replica.port);
    await replica.promote();
  };
  return { url: url.href, failOver };
}

describe('running processes and their clients', { tags: ['postgres'] }, () => {
  it('start a new history each time that a dump is restored under them', async () => {
    const { database, active, standby } = await startPair();
    const client = await clientOf(standby, active);
    await client.config('app').set('limit', 1);
    const path = await dump(database);
    for (const flags of RESTORES) {
      await expectNewHistoryAfter(client, async () => {
        if (flags.includes('--data-only')) await emptyTables(database);
        await restore(database, path, ...flags);
      });
      await Promise.all([active.ready(), standby.ready()]);
    }
    expect((active.program.output + standby.program.output).match(/started a new history/g)).toHaveLength(
      RESTORES.length,
    );
    expect(await queryOnce(database.url, 'SELECT lost FROM latchkey.identity')).toEqual([{ lost: null }]);
  });

  it('start a new history when a stale replica is promoted', async () => {
    await using primary = await PostgresServer.start();
    await using replica = await primary.replica();
    const { url, failOver } = await replicatedDatabase(primary, replica);
    const pair = await Promise.all([PairProcess.start(url), PairProcess.start(url)]);
    const client = await clientOf(...pair);
    await client.config('app').set('limit', 1);
    await replica.catchUp(primary);
    await replica.detach();
    await expectNewHistoryAfter(client, failOver);
    await Promise.all(pair.map((each) => each.ready()));
    await client.close();
  });

  it('keep locks, waiters and watches through a synchronous failover under a single process', async () => {
    await using primary = await PostgresServer.start();
    await using replica = await primary.replica();
    const { url, failOver } = await replicatedDatabase(primary, replica);
    await primary.commitSynchronously();
    const only = await PairProcess.start(url);
    const [client, other] = [await clientOf(only), await clientOf(only)];
    const held = await client.lock('job').acquire();
    const waiting = other.lock('job').acquire();
    const live = await other.config('app').live('');
    const watch = client.kv.watch('config/app/limit');
    await watch.opened;
    await failOver();
    await client.config('app').set('limit', 1);
    expect((await watch.next()).done).toBe(false);
    await expect.poll(() => live.value).toEqual({ limit: 1 });
    expect(only.program.output).toContain('raised the revision and kept the leases');
    expect(held.signal.aborted).toBe(false);
    await held.release();
    expect((await waiting).fencingToken).toBeGreaterThan(held.fencingToken);
    await Promise.all([client.close(), other.close()]);
  });

  it('keep locks and watches through a synchronous failover under a pair', async () => {
    await using primary = await PostgresServer.start();
    await using replica = await primary.replica();
    const { url, failOver } = await replicatedDatabase(primary, replica);
    const client = await clientOf(await PairProcess.start(url), await PairProcess.start(url));
    await primary.commitSynchronously();
    const watch = client.kv.watch('after');
    await watch.opened;
    const held = await client.lock('job').acquire();
    await failOver();
    expect((await client.kv.put('after', 'yes')).revision).toBe(held.fencingToken + 1);
    expect((await watch.next()).done).toBe(false);
    expect(held.signal.aborted).toBe(false);
    await client.close();
  });

  it('never contact production from its clone', async () => {
    let contacts = 0;
    const advertised = (await loopbackServer()).on('connection', (socket) => {
      contacts += 1;
      socket.destroy();
    });
    onTestFinished(() => void advertised.close());
    const address = `127.0.0.1:${(advertised.address() as AddressInfo).port}`;
    const database = await createManagedDatabase();
    const url = new URL(database.url);
    await using wire = await TcpProxy.into(url);
    const production = await PairProcess.start(url.href, { LATCHKEY_ADVERTISE_ADDRESS: address });
    wire.close();
    const clone = await sibling(database, 'clone');
    wire.pass();
    expect(JSON.stringify(await queryOnce(clone.url, 'TABLE latchkey.process'))).toContain(address);
    const clients = [await clientOf(await PairProcess.start(clone.url)), await clientOf(production)] as const;
    await clients[0].kv.put('staging', 'yes');
    expect(await clients[1].kv.get('staging')).toBeNull();
    expect([contacts, production.takeovers]).toEqual([0, 1]);
    await clients[1].close();
  });
});

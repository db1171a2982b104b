import { randomUUID } from 'node:crypto';
import { nodeId } from '@latchkey/raft';
import type { ProcessEntry } from '@latchkey/replica';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createManagedDatabase } from '../../../../test/support/managed-postgres.js';
import { stateOfSessions } from '../../../../test/support/pooled-application.js';
import { Pooler } from '../../../../test/support/poolers.js';
import { queryOnce, urlOfDatabase } from '../../../../test/support/postgres.js';
import { PostgresServer, runPostgresTool } from '../../../../test/support/replicated-postgres.js';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { PostgresRoster } from './postgres-roster.js';

const POOL_SIZE = 3;
const COUNTERS = `SELECT FROM pg_sequences WHERE sequencename LIKE 'heartbeat%'`;
/** How Latchkey 0.6 reads heartbeats. */
const LOCKED_HEARTBEAT = `
  SELECT max(objid::bigint) AS count FROM pg_locks JOIN latchkey.process ON classid::bigint = heartbeat_key
  WHERE locktype = 'advisory' AND objsubid = 2 AND mode = 'ShareLock' AND id = $1`;

function join(url: string, name: string) {
  const roster = new PostgresRoster({ url, nodeId: nodeId('n1'), clusterId: 'latchkey' });
  onTestFinished(() => roster.close());
  const entry: ProcessEntry = {
    id: randomUUID(),
    name: `${name}'s $$ \\`,
    contact: { addresses: [], publicKey: name },
    build: { version: '0.7.0', maxClusterVersion: 8 },
    state: 'standby',
    reachesActive: true,
  };
  const beat = () => roster.beat(entry);
  const read = async ({ id }: { id: string }) => (await beat()).processes.find((each) => each.id === id)?.heartbeat;
  return { roster, entry, id: entry.id, beat, read };
}

async function pooledDatabase(serverUrl?: string) {
  const database = await createManagedDatabase(serverUrl);
  const pooler = await Pooler.pgbouncer(database.url, { poolSize: POOL_SIZE });
  onTestFinished(() => pooler[Symbol.asyncDispose]());
  return { ...database, pooler, pooledUrl: pooler.url };
}

describe('the roster behind pgbouncer', { tags: ['postgres', 'pgbouncer'] }, () => {
  it.each(['pooled', 'direct'])('shows a heartbeat to a %s process, with no new row or session state', async (kind) => {
    const { url, pooledUrl } = await pooledDatabase();
    const [a, b] = [join(pooledUrl, 'a'), join(kind === 'pooled' ? pooledUrl : url, 'b')];
    await Promise.all([a.beat(), b.beat()]);
    const versions = () => queryOnce(url, 'SELECT xmin::text FROM latchkey.process ORDER BY id');
    const [first, written] = [await b.read(a), await versions()];
    expect(await b.read(a)).toBe(first);
    await a.beat();
    expect([first, null]).not.toContain(await b.read(a));
    expect(await a.read(b)).toEqual(expect.any(String));
    expect(await versions()).toEqual(written);
    expect((await stateOfSessions(pooledUrl, POOL_SIZE)).flat()).toEqual([]);

    const next = { ...a.entry, id: randomUUID() };
    await a.roster.beat(next);
    expect([await b.read(a), await b.read(next)]).toEqual([null, expect.any(String)]);
    await a.roster.close();
    expect(await b.read(next)).toBeNull();
  });

  it('gives each running process a counter, and reuses those of processes that have left', async () => {
    const { url, pooledUrl } = await pooledDatabase();
    for (const names of ['abcd', 'efgh']) {
      const processes = names.split('').map((name) => join(pooledUrl, name));
      await Promise.all(processes.map(({ beat }) => beat()));
      for (const each of processes) expect(await each.read(each)).toEqual(expect.any(String));
      await Promise.all(processes.map(({ roster }) => roster.close()));
    }
    expect(await queryOnce(url, COUNTERS)).toHaveLength(4);
  });

  it('lets a process return that the others have forgotten', async () => {
    const { pooledUrl } = await pooledDatabase();
    const [a, b] = [join(pooledUrl, 'a'), join(pooledUrl, 'b')];
    await a.beat();
    b.roster.forget([a.id]);
    expect(await b.read(a)).toBeUndefined();
    await expect(a.beat()).rejects.toMatchObject({ code: 'unavailable', message: expect.stringContaining('lapsed') });
    await a.beat();
    expect(await b.read(a)).toEqual(expect.any(String));
  });

  it('shows no heartbeat in a restored dump, or on a copy of the disk', async () => {
    await using server = await PostgresServer.start();
    const { url, superuserUrl, pooledUrl } = await pooledDatabase(server.url);
    const a = join(pooledUrl, 'a');
    await a.beat();
    await a.roster.claim(a.id, null);
    const file = `${scratchDirectory()}/dump`;
    await runPostgresTool('pg_dump', '--format=custom', '--no-sync', '--file', file, superuserUrl);
    await queryOnce(server.url, 'CREATE DATABASE staging');
    await runPostgresTool('pg_restore', '--dbname', urlOfDatabase(server.url, 'staging'), file);
    await using copy = await PostgresServer.startOn(await server.baseBackup());
    expect(await join(urlOfDatabase(url, 'staging'), 'b').read(a)).toBeNull();
    expect(await join(Object.assign(new URL(url), { port: copy.port }).href, 'c').read(a)).toBeNull();
    expect(await join(url, 'd').read(a)).toEqual(expect.any(String));
  });

  it('also holds a lock while a process without a counter is listed, in a transaction that keeps no old rows', async () => {
    const { url, pooledUrl } = await pooledDatabase();
    const [a, old] = [join(pooledUrl, 'a'), join(url, 'old')];
    const locked = async (id = a.id) => (await queryOnce(url, LOCKED_HEARTBEAT, [id]))[0]?.['count'];
    await old.beat();
    await a.beat();
    expect(await locked()).toBeNull();
    await queryOnce(url, `UPDATE latchkey.process SET entry = entry - 'isPooled' WHERE id = $1`, [old.id]);
    // The lowest bit is a signal.
    for (const count of [0, 2, 3]) expect(Number((await a.beat().then(() => locked())) ?? -1) >> 1).toBe(count);
    const open = `SELECT backend_xid, backend_xmin FROM pg_stat_activity
                  WHERE datname = current_database() AND state = 'idle in transaction'`;
    expect(await queryOnce(url, open)).toEqual([{ backend_xid: null, backend_xmin: null }]);
    const next = { ...a.entry, id: randomUUID() };
    await a.roster.beat(next);
    expect([await locked(), await locked(next.id)]).toEqual([null, '0']);
    a.roster.forget([old.id]);
    await a.roster.beat(next);
    await expect.poll(() => queryOnce(url, open)).toEqual([]);
    expect((await stateOfSessions(pooledUrl, POOL_SIZE)).flat()).toEqual([]);
  });
});

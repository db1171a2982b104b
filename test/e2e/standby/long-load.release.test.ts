// @module-tag posix
// @module-tag postgres
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { Client } from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RENEWING, startFilled, TTL_MS } from './filled-pair.js';
import { fillStore, FREQUENT_CHECKPOINTS, narrowLink } from './long-load.js';
import { PairProcess, startPair } from './pair.js';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { Program } from '../../support/launcher/program.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { Pooler } from '../../support/poolers.js';
import { queryOnce } from '../../support/postgres.js';
import { PostgresServer } from '../../support/replicated-postgres.js';

const TOKEN = `lk_${'t0Ken'.repeat(9)}`;

async function grant({ url }: PairProcess, ttlMs = 120_000): Promise<string> {
  const response = await fetch(`${url}/v1/leases`, { method: 'POST', body: JSON.stringify({ ttlMs }) });
  return ((await response.json()) as { id: string }).id;
}

const put = async ({ url }: PairProcess, path: string, body?: object): Promise<number> =>
  (await fetch(`${url}/v1/leases/${path}`, { method: 'PUT', body: body ? JSON.stringify(body) : null })).status;

const renew = (process: PairProcess, id: string): Promise<number> => put(process, `${id}/keepalive`);

describe('a load that outlasts the TTL', () => {
  it('keeps a lock through a planned stop', async () => {
    const { active, options, expectKept } = await startFilled((await createManagedDatabase()).url);
    await expectKept([await connect(options)], () => active.program.stop());
  });

  it('keeps locks with access control and TLS, also via another standby', async () => {
    const authority = await TestAuthority.create();
    onTestFinished(() => authority.remove());
    const settings = { ...tlsVariables('CLIENT', await authority.node(), 'optional'), LATCHKEY_BOOTSTRAP_TOKEN: TOKEN };
    const database = await createManagedDatabase();
    const { active, standby, expectKept } = await startFilled(database.url, settings);
    const third = await PairProcess.start(database.url, settings);
    const secured = ({ port }: PairProcess) =>
      connect({ endpoints: [`https://127.0.0.1:${port}`], token: TOKEN, tls: { ca: authority.ca } });
    await expectKept([await secured(standby), await secured(third)], async () => {
      third.program.child.kill('SIGSTOP');
      await active.program.stop('SIGKILL');
      await standby.program.printed(RENEWING);
      third.program.child.kill('SIGCONT');
      expect(await renew(standby, '0000000000000001')).toBe(401);
    });
  });

  it('keeps a lock through a pooler in transaction mode', { tags: ['pgbouncer'] }, async () => {
    await using pooler = await Pooler.pgbouncer((await createManagedDatabase()).url);
    const { active, options, expectKept } = await startFilled(pooler.url);
    await expectKept([await connect(options)], () => active.program.stop('SIGKILL'));
  });

  it('keeps a lock if the loading process crashes too, behind a pooler', { tags: ['pgbouncer'] }, async () => {
    await using pooler = await Pooler.pgbouncer((await createManagedDatabase()).url);
    const { active, standby } = await startFilled(pooler.url);
    const [port] = await freePorts(1);
    await using client = await connect({ endpoints: [standby.url, `http://127.0.0.1:${port}`] });
    const lock = await client.lock('held').acquire();
    await active.program.stop('SIGKILL');
    await standby.program.printed(RENEWING);
    const third = await PairProcess.start(pooler.url, { LATCHKEY_CLIENT_PORT: String(port) });
    await sleep(1_000);
    await standby.program.stop('SIGKILL');
    await third.active();
    expect(lock.signal.reason).toBeUndefined();
  });

  it('keeps a lock while the tokens jump', async () => {
    const database = await createManagedDatabase();
    // Without the server's start time, no takeover can prove continuity.
    await queryOnce(database.superuserUrl, 'REVOKE EXECUTE ON FUNCTION pg_postmaster_start_time() FROM PUBLIC');
    const { active, standby, options, expectKept } = await startFilled(database.url);
    await expectKept([await connect(options)], () => active.program.stop('SIGKILL'));
    expect(standby.program.output).toContain('raised the revision and kept the leases');
  });

  it('keeps a lock while a single process reloads for such a jump', { timeout: 90_000 }, async () => {
    await using server = await PostgresServer.start();
    const database = await createManagedDatabase(server.url);
    const link = await narrowLink(database.url);
    const sole = await PairProcess.start(link.url, FREQUENT_CHECKPOINTS);
    await using client = await connect({ endpoints: [sole.url] });
    await fillStore(client, database.url);
    const lock = await client.lock('held').acquire();
    // Only a process whose heartbeat has seen the store can vouch for it.
    await sleep(3_000);
    // What a failover without a loss looks like.
    sole.program.child.kill('SIGSTOP');
    await queryOnce(database.url, "UPDATE latchkey.origin SET server = 'the former primary'");
    await server.restart();
    sole.program.child.kill('SIGCONT');
    await sole.program.printed(RENEWING);
    await sleep(TTL_MS);
    expect(sole.isActive).toBe(false);
    link.widen();
    expect((await client.lock('next').acquire()).fencingToken).toBeGreaterThan(2 ** 32);
    expect(lock.signal.reason).toBeUndefined();
  });

  it('keeps the lock of the Python example', { tags: ['python3'] }, async () => {
    const { active, options, expectKept } = await startFilled((await createManagedDatabase()).url);
    const script = `from latchkey import Client
with Client(${JSON.stringify(options.endpoints)}) as client, client.lock("python") as lock:
    input("held\\n")
    lock.check()`;
    const holder = new Program('python3', ['-Buc', script], { cwd: 'examples/python', stdio: 'pipe' });
    onTestFinished(async () => void (await holder.stop('SIGKILL')));
    await holder.printed(/held/);
    await expectKept([], () => active.program.stop('SIGKILL'));
    holder.child.stdin?.end('\n');
    expect(await holder.ended).toMatchObject({ code: 0 });
  });

  it('keeps locks with a role that has four connections', async () => {
    const database = await createManagedDatabase();
    const { active, standby, options, saved, expectKept } = await startFilled(database.url);
    await expectKept([await connect(options)], async () => {
      await queryOnce(database.superuserUrl, `ALTER ROLE ${new URL(database.url).username} CONNECTION LIMIT 4`);
      await active.program.stop('SIGKILL');
      await standby.program.printed(RENEWING);
      expect(await put(standby, `${saved.id}/keepalive`, { holding: [saved.fencingToken] })).toBe(200);
    });
    const saving =
      "SELECT FROM pg_stat_activity WHERE datname = current_database() AND application_name ~ 'checkpoint'";
    await expect.poll(() => queryOnce(database.superuserUrl, saving)).toHaveLength(1);
  });

  it('keeps timed holds that are extended, but none that was taken away', async () => {
    const { active, standby, options, saved, expectKept } = await startFilled((await createManagedDatabase()).url);
    await using client = await connect({ ...options, requestTimeoutMs: TTL_MS / 2 });
    const acquire = (name: string, ttlMs = TTL_MS / 2) => client.timedLock(name, { ttlMs }).acquire();
    const forced = await acquire('same', 60_000);
    await client.lock('same').forceRelease();
    const [same, longer, shorter] = [await acquire('same'), await acquire('longer'), await acquire('shorter')];
    let waiting: Promise<unknown> = Promise.resolve();
    await expectKept([], async () => {
      await active.program.stop('SIGKILL');
      await standby.program.printed(RENEWING);
      // These fill the client's window of requests.
      for (let count = 0; count < 2_100; count += 1) client.kv.get('k').catch(() => undefined);
      waiting = Promise.allSettled([
        put(standby, `${forced.id}/ttl`, { ttlMs: 60_000 }),
        longer.extend({ ttlMs: 60_000 }).then(() => longer.remainingMs > 50_000),
        shorter.extend({ ttlMs: 3_000 }).then(() => shorter.remainingMs < 3_000),
      ]);
      for (let count = 0; count < 7; count += 1) await same.extend().then(() => sleep(1_000));
      expect(await put(standby, `${saved.id}/ttl`, { ttlMs: 120_000 })).toBe(200);
    });
    expect(await waiting).toMatchObject([{ value: 503 }, { value: true }, { value: true }]);
  });

  it('renews a lease that was silent for over half of its TTL, and one with a new TTL', async () => {
    const { link, active, standby } = await startFilled((await createManagedDatabase()).url);
    const [silent, changed] = [await grant(active, TTL_MS), await grant(active)];
    await sleep(0.6 * TTL_MS);
    await put(active, `${changed}/ttl`, { ttlMs: 60_000 });
    await active.program.stop('SIGKILL');
    await standby.program.printed(RENEWING);
    const statuses = [silent, changed].map((id) => Promise.race([renew(standby, id), sleep(TTL_MS / 2, 'waits')]));
    expect(await Promise.all(statuses).finally(() => link.widen())).toEqual([200, 200]);
  });

  it('refuses a shorter TTL, which would take effect after later renewals', async () => {
    const { link, active, standby } = await startFilled((await createManagedDatabase()).url);
    const id = await grant(active);
    await active.program.stop('SIGKILL');
    await standby.program.printed(RENEWING);
    expect(await Promise.race([put(standby, `${id}/ttl`, { ttlMs: 1_000 }), sleep(TTL_MS, 'waits')])).toBe(503);
    expect(await renew(standby, id)).toBe(200);
    link.widen();
    await standby.active();
    await sleep(2_000);
    expect(await renew(standby, id)).toBe(200);
  });

  it('is not ready while its loads keep failing', async () => {
    const { database, active, standby } = await startPair();
    await grant(active);
    await queryOnce(database.superuserUrl, `ALTER ROLE ${new URL(database.url).username} CONNECTION LIMIT 3`);
    await active.program.stop();
    await expect.poll(() => standby.statusOf('/readyz')).toBe(503);
  });

  it('renews no lease of a copy that has lost writes', async () => {
    const database = await createManagedDatabase();
    const { link, active, standby } = await startFilled(database.url);
    const id = await grant(active);
    active.program.child.kill('SIGSTOP');
    await queryOnce(database.url, "UPDATE latchkey.store SET store_id = 'copy'");
    await active.program.stop('SIGKILL');
    await standby.program.printed(/claiming the store/);
    expect(await renew(standby, id)).toBe(503);
    link.widen();
    await standby.active();
    expect(await renew(standby, id)).toBe(404);
  });

  it('stops renewing when the database names another owner, before a heartbeat shows it', async () => {
    const database = await createManagedDatabase();
    const { active, standby } = await startFilled(database.url);
    const id = await grant(active);
    await active.program.stop('SIGKILL');
    await standby.program.printed(RENEWING);
    expect(await renew(standby, id)).toBe(200);
    // The load's own claim, which comes before its read of the log, would undo the change.
    const reading =
      "SELECT FROM pg_stat_activity WHERE usename = user AND application_name IN ('latchkey n1', 'latchkey n1 claim') AND query LIKE '%COPY%'";
    await expect.poll(() => queryOnce(database.url, reading)).toHaveLength(1);
    // The change is committed under a renewal that waits for its row.
    const rival = new Client(database.url);
    await rival.connect();
    onTestFinished(() => rival.end());
    await rival.query('BEGIN; UPDATE latchkey.identity SET owner = gen_random_uuid()');
    // A heartbeat can still see it first. The process then steps down, and closes its clients' connections.
    const renewal = renew(standby, id).catch(() => null);
    const waiting =
      "SELECT FROM pg_stat_activity WHERE usename = user AND wait_event_type = 'Lock' AND query LIKE 'UPDATE%SET owner = $1 WHERE%'";
    await expect.poll(() => queryOnce(database.url, waiting)).toHaveLength(1);
    await rival.query('COMMIT');
    const status = await renewal;
    if (status === null) await standby.program.printed(/another process has claimed.*no longer active/);
    else expect(status).toBe(503);
  });
});

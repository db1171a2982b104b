// @module-tag posix
// @module-tag postgres
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { io } from 'socket.io-client';
import { expect, it, onTestFinished } from 'vitest';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { queryOnce } from '../../support/postgres.js';
import { slowLinkTo } from '../../support/slow-link.js';
import { fillStore, FREQUENT_CHECKPOINTS, narrowLink } from './long-load.js';
import { clientOf, PairProcess } from './pair.js';

/** Leaves a busy machine time for the takeover. test/simulator/short-sessions.system.test.ts checks a TTL of 2 s. */
const TTL_MS = 5_000;

async function call({ url }: PairProcess, method: string, path: string, body?: object) {
  const response = await fetch(`${url}/v1/${path}`, { method, body: body ? JSON.stringify(body) : null });
  return { status: response.status, ...((await response.json()) as { id: string; fencingToken: number }) };
}

it('keeps a lock through a crash and a load that outlasts its TTL, and renews nothing that has ended', async () => {
  const database = await createManagedDatabase();
  const link = await narrowLink(database.url);
  const active = await PairProcess.start(database.url, FREQUENT_CHECKPOINTS);
  const standby = await PairProcess.start(link.url);
  const holdOverHttp = async (name: string) => {
    const { id } = await call(active, 'POST', 'leases', { ttlMs: 120_000 });
    return { id, holding: [(await call(active, 'POST', `locks/${name}/acquire`, { lease: id })).fencingToken] };
  };
  const renew = ({ id, holding }: { id: string; holding?: number[] }) =>
    call(standby, 'PUT', `leases/${id}/keepalive`, { holding });
  const [old, revoked] = [await holdOverHttp('old'), await holdOverHttp('revoked')];
  const [forcedEarly, forcedLate] = [await holdOverHttp('early'), await holdOverHttp('late')];
  const rival = await clientOf(standby);
  await call(active, 'DELETE', 'locks/early');
  await fillStore(rival, database.url);
  const recent = await holdOverHttp('recent');
  await call(active, 'DELETE', 'locks/late');
  await call(active, 'DELETE', `leases/${revoked.id}`);
  await using client = await connect({ endpoints: [standby.url], sessionTtlMs: TTL_MS, requestTimeoutMs: 60_000 });
  const lock = await client.lock('held').acquire();
  await using hasty = await connect({ endpoints: [standby.url], requestTimeoutMs: TTL_MS - 1_000 });
  await hasty.kv.put('k', 'before');

  await active.program.stop('SIGKILL');
  await standby.program.printed(/renewing leases while/);
  const socket = io(standby.url, { transports: ['websocket'] });
  onTestFinished(() => void socket.close());
  const writes = Promise.all(
    ['first', 'second'].map((value, at) => sleep(at * 500).then(() => client.kv.put('k', value))),
  );
  const waiting = [
    renew({ id: revoked.id }),
    renew(forcedEarly),
    renew(forcedLate),
    socket.emitWithAck('lease:get', { id: old.id }),
  ];
  for (const lease of [old, recent]) expect(await renew(lease)).toMatchObject({ status: 200, lost: [] });
  expect(await socket.emitWithAck('lease:keepalive', old)).toMatchObject({ ok: true });
  const givenUp = hasty.kv.put('k', 'never').catch((error: unknown) => error);
  expect(await Promise.race([...waiting, writes, sleep(TTL_MS + 1_000, 'all wait')])).toBe('all wait');
  expect(await standby.statusOf('/readyz')).toBe(200);
  expect(await givenUp).toMatchObject({ code: 'UNAVAILABLE' });
  expect(standby.isActive).toBe(false);

  link.widen();
  expect(await Promise.all(waiting)).toMatchObject([
    { status: 404 },
    { lost: forcedEarly.holding },
    { lost: forcedLate.holding },
    { ok: true },
  ]);
  const [first, second] = await writes;
  expect(second?.revision).toBe((first?.revision ?? NaN) + 1);
  expect(await rival.lock('held').tryAcquire()).toBeNull();
  expect(lock.signal.reason).toBeUndefined();
});

it('reads the log after the checkpoint once, for both the renewals and the load', async () => {
  const database = await createManagedDatabase();
  const url = new URL(database.url);
  const link = await slowLinkTo(Number(url.port), {});
  url.port = new URL(link.url).port;
  const active = await PairProcess.start(database.url);
  const standby = await PairProcess.start(url.href);
  const client = await clientOf(standby);
  const lock = await client.lock('held').acquire();
  const values = Array.from({ length: 15 }, () => randomBytes(100 * 1024));
  for (const [at, value] of values.entries()) await client.kv.put(`large/${at}`, value);
  const bytesBefore = link.down.sentBytes;

  await active.program.stop();
  await standby.active();
  const readBytes = link.down.sentBytes - bytesBefore;
  // A checkpoint that was due meanwhile has a second copy of the values before it.
  const [saved] = await queryOnce(
    database.url,
    `SELECT coalesce(sum(octet_length(bytes)), 0) AS bytes FROM latchkey.log_batch
     WHERE first_index <= (SELECT max(snapshot_index) FROM latchkey.checkpoint)`,
  );
  expect(readBytes - Number(saved?.['bytes'])).toBeLessThan(1.25 * Buffer.concat(values).length);
  for (const [at, value] of values.entries())
    expect(value.equals((await client.kv.get(`large/${at}`))?.value ?? Buffer.of())).toBe(true);
  expect(lock.signal.reason).toBeUndefined();
});

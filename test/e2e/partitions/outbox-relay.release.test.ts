// @module-tag posix
import { fileURLToPath } from 'node:url';
import { Client } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { FENCE_TABLE_SQL } from '@latchkey/sdk';
import { Program } from '../../support/launcher/program.js';
import { createDatabase } from '../../support/postgres.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { SHORT_TTL_MS } from '../../support/stalls.js';

const RELAY = fileURLToPath(new URL('./relay.mjs', import.meta.url));
const BUILT_SDK = new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url).href;
const BUCKETS = 6;
const PRODUCE_EVERY_MS = 50;
/** `delivered` has no unique key, so a row that is relayed twice shows. */
const SCHEMA = `${FENCE_TABLE_SQL};
  CREATE TABLE outbox (id serial PRIMARY KEY, bucket int);
  CREATE TABLE delivered (id int);
  CREATE TABLE positions AS SELECT generate_series(0, ${BUCKETS - 1}) AS bucket, 0 AS position, 0 AS pid`;
const NOT_ONCE = `SELECT id, count(delivered.id) FROM outbox LEFT JOIN delivered USING (id)
  GROUP BY id HAVING count(delivered.id) <> 1`;

async function startRelay(endpoints: readonly string[], databaseUrl: string): Promise<Program> {
  const options = { sdkUrl: BUILT_SDK, endpoints, databaseUrl, count: BUCKETS, sessionTtlMs: SHORT_TTL_MS };
  const relay = Program.node([RELAY, JSON.stringify(options)]);
  onTestFinished(async () => void (await relay.stop('SIGKILL')));
  await relay.printed(/ready/);
  return relay;
}

async function signalAt(
  relay: Program,
  point: 'read' | 'written' | 'committed',
  signal: NodeJS.Signals,
): Promise<void> {
  relay.child.stdin?.write(JSON.stringify([point, signal]));
  await relay.printed(new RegExp(signal));
}

it('relays each row of an outbox once through kills, a deploy and a long pause', { tags: ['postgres'] }, async () => {
  const cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const databaseUrl = await createDatabase();
  const sql = new Client({ connectionString: databaseUrl });
  await sql.connect();
  await sql.query(SCHEMA);
  // One statement at a time, so that rows are committed in the order of their ids.
  let last: Promise<unknown[]> = Promise.resolve([]);
  const query = (text: string): Promise<unknown[]> => (last = last.then(async () => (await sql.query(text)).rows));
  const produce = (): void => void query('INSERT INTO outbox (bucket) SELECT bucket FROM positions');
  const producer = setInterval(produce, PRODUCE_EVERY_MS);
  onTestFinished(async () => {
    clearInterval(producer);
    await Promise.allSettled([last]);
    await sql.end();
  });
  const start = (): Promise<Program> => startRelay(cluster.endpoints, databaseUrl);
  const untilSharedBy = async (...relays: Program[]): Promise<void> => {
    const shares = relays.map(({ child }) => ({ pid: child.pid, count: BUCKETS / relays.length }));
    await expect
      .poll(() => query('SELECT pid, count(*)::int FROM positions GROUP BY pid'))
      .toEqual(expect.arrayContaining(shares));
  };

  const coordinator = await start();
  const [second, third] = await Promise.all([start(), start()]);
  await untilSharedBy(coordinator, second, third);
  await signalAt(coordinator, 'written', 'SIGKILL');
  await untilSharedBy(second, third);
  await signalAt(second, 'committed', 'SIGKILL');
  const restarted = await start();
  await untilSharedBy(third, restarted);

  const paused = await start();
  expect(await third.stop()).toBe(0);
  const survivor = await start();
  expect(await restarted.stop()).toBe(0);
  await untilSharedBy(paused, survivor);

  await signalAt(paused, 'read', 'SIGSTOP');
  await untilSharedBy(survivor);
  paused.child.kill('SIGCONT');
  await untilSharedBy(paused, survivor);
  await expect.poll(() => paused.stderr).toContain('StaleFencingTokenError');

  clearInterval(producer);
  await expect.poll(() => query('SELECT id FROM outbox EXCEPT SELECT id FROM delivered')).toEqual([]);
  expect(await Promise.all([paused.stop(), survivor.stop()])).toEqual([0, 0]);
  expect(await query(NOT_ONCE)).toEqual([]);
});

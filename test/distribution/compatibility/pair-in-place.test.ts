// @module-tag postgres
// `fixtures/0.6.0/pair` has dumps of two processes of 0.6.0 with `LATCHKEY_STANDBY`, after one client had taken and released
// the lock `job`. Both processes were then stopped, or both were killed.
import { Client } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { readServerFingerprint, TABLES_FINGERPRINT } from '../../../libs/storage-postgres/src/copies/fingerprint.js';
import { clientOf, PairProcess } from '../../e2e/standby/pair.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { queryOnce } from '../../support/postgres.js';
import { Fixtures } from './fixture.js';

const RECORDED_TOKEN = 2;
const fixtures = new Fixtures('0.6.0/pair');

async function sessionOn(url: string): Promise<Client> {
  const session = new Client(url);
  await session.connect();
  onTestFinished(() => session.end());
  return session;
}

/** Loads a dump, and makes its origin name this database. So it is no copy, but the original after a restart of its server. */
async function originalOf(dump: string) {
  const database = await createManagedDatabase();
  await queryOnce(database.url, fixtures.text(`${dump}.sql`).replace('CREATE SCHEMA latchkey;', ''));
  const session = await sessionOn(database.url);
  const { text } = await readServerFingerprint(session);
  await session.query(`UPDATE latchkey.origin SET tables = ${TABLES_FINGERPRINT}, server = $1`, [text]);
  return database;
}

it.each(['stopped', 'killed'])('raises the tokens of a %s pair of 0.6.0, and keeps its history', async (dump) => {
  const upgraded = await PairProcess.start((await originalOf(dump)).url);
  // The server may have started on older files, and 0.6.0 recorded nothing that rules this out.
  const { fencingToken } = await (await clientOf(upgraded)).lock('job').acquire();
  expect(fencingToken).toBeGreaterThan(10 ** 13);
  expect(upgraded.program.output).not.toContain('restored or cloned');
  const past = await fetch(`${upgraded.url}/v1/kv?prefix=locks/&revision=${RECORDED_TOKEN}`);
  expect([past.status, await past.text()]).toEqual([200, expect.stringContaining('locks/job/')]);
});

it.each([
  ['a report reads them', 'BEGIN; SELECT FROM latchkey.locks, latchkey.leases', 'COMMIT'],
  [
    'another role owns them',
    'ALTER VIEW latchkey.leases OWNER TO CURRENT_USER',
    'ALTER VIEW latchkey.leases OWNER TO $role',
  ],
])('starts on the views of 0.6.0 while %s, and updates them at a later start', async (_, block, unblock) => {
  const { url, superuserUrl } = await originalOf('stopped');
  const admin = await sessionOn(superuserUrl);
  await admin.query('ALTER VIEW latchkey.leases SET (security_barrier)');
  await admin.query(block);
  const first = await PairProcess.start(url);
  expect(first.program.output).toContain('could not update the views');
  await first.program.stop();

  await admin.query(unblock.replace('$role', new URL(url).username));
  await PairProcess.start(url);
  expect((await admin.query(`SELECT pg_get_viewdef('latchkey.leases') AS text`)).rows[0].text).toContain('>= 16');
  const options = await admin.query(`SELECT reloptions FROM pg_class WHERE oid = 'latchkey.leases'::regclass`);
  expect(options.rows).toEqual([{ reloptions: ['security_barrier=true'] }]);
});

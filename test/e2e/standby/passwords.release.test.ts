// @module-tag postgres
// @module-tag posix
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { queryOnce } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { clientOf, PairProcess } from './pair.js';

const DATABASE_EXIT_CODE = 4;

async function rotatingDatabase() {
  const { url, adminUrl, superuserUrl } = await createManagedDatabase();
  const next = Object.assign(new URL(url), { password: 'rotated' });
  const sessions = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '${next.username}'`;
  return {
    url,
    nextUrl: next.href,
    rotate: () => queryOnce(adminUrl, `ALTER ROLE ${next.username} PASSWORD 'rotated'`),
    endSessions: (purpose = '') => queryOnce(superuserUrl, `${sessions} AND application_name LIKE '%${purpose}'`),
  };
}

it.each(['true', 'false'])('follows the password in the file, with LATCHKEY_STANDBY=%s', async (standby) => {
  const { url, nextUrl, rotate, endSessions } = await rotatingDatabase();
  const file = join(scratchDirectory(), 'url');
  writeFileSync(file, `${url}\n`);
  const settings = { LATCHKEY_DATABASE_URL_FILE: file, LATCHKEY_STANDBY: standby };
  const all = [await PairProcess.start('', settings)];
  if (standby === 'true') all.push(await PairProcess.start('', settings));
  const client = await clientOf(...all);
  const held = await client.lock('job').acquire();
  await rotate();
  writeFileSync(file, nextUrl.slice(0, -3));
  await endSessions();
  const writing = client.kv.put('key', 'value');
  await all[0]?.program.printed(/password authentication failed/);
  writeFileSync(file, `${nextUrl}\r\n`);
  await writing;
  for (const each of all) await each.program.printed(/using the new password/).then(() => each.ready());
  held.assertHeld();
});

it('ends a process that only a restart can give the password, but not while it serves', async () => {
  const { url, rotate, endSessions } = await rotatingDatabase();
  const active = await PairProcess.start(url, { LATCHKEY_VERIFY_INTERVAL_MS: '1000' });
  const standby = await PairProcess.start(url);
  await rotate();
  // Each scrub then tries to log in.
  await endSessions('verify');
  // Unasked, a standby tries a login only every 5 minutes.
  await expect.poll(async () => (await fetch(`${active.url}/v1/cluster`)).text()).toContain('"canTakeOver":false');
  expect((await standby.program.ended).code).toBe(DATABASE_EXIT_CODE);
  expect(standby.program.stderr).toMatch(/password authentication failed.*restart this process/);
  expect(await active.statusOf('/readyz')).toBe(200);
  await endSessions();
  expect((await active.program.ended).code).toBe(DATABASE_EXIT_CODE);
}, 120_000);

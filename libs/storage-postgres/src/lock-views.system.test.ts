// @module-tag postgres
import { expect, it, onTestFinished } from 'vitest';
import { enter, evict, grant, lease } from '../../state-machine/src/test-support/commands.js';
import { expire, lockEnter, timedEnter } from '../../state-machine/src/test-support/lock-commands.js';
import { TestMachine } from '../../state-machine/src/test-support/test-machine.js';
import { AddLockViews1766500000000 } from './migrations/1766500000000-add-lock-views.js';
import { revertMigrations } from './test-support/older-database.js';
import { StateDatabase } from './test-support/state-database.js';

it('shows the holders, waiters and history of every lock kind in SQL, and their instances', async () => {
  const database = await StateDatabase.create();
  onTestFinished(() => database.end());
  const rows = async (query: string): Promise<string[]> =>
    (await database.select(query)).map((row) => Object.values(row).join(' ').trim());
  const machine = new TestMachine();
  const pool = { mode: 'semaphore', permits: 3, weight: 2, delayMs: 500 } as const;
  machine.run(grant(1), grant(2), grant(3));
  machine.run(
    lockEnter('a', 1, { mode: 'shared' }),
    lockEnter('a', 2, { mode: 'shared' }),
    enter('a', 3),
    lockEnter('a b', 3),
  );
  machine.run(lockEnter('p', 1, pool), lockEnter('p', 2, pool));
  await database.save(machine.state);
  expect(await rows('SELECT name, holds FROM latchkey.locks ORDER BY name, position')).toEqual([
    'a true',
    'a true',
    'a false',
    'a false',
    'b false',
    'p true',
    'p false',
  ]);

  machine.run({ type: 'lockOverrun', name: 'a', leaseId: lease(2), caller: 'c' }, expire(lease(1)), evict('a'));
  await database.save(machine.state);
  expect(
    await rows('SELECT name, state, mode, weight, permits, owner FROM latchkey.lock_requests ORDER BY name, position'),
  ).toEqual([
    'a held exclusive 1 1 3',
    'b held exclusive 1 1 3',
    'p delayed semaphore 2 3 1',
    'p waiting semaphore 2 3 2',
  ]);
  const ofA = `WHERE name = 'a' ORDER BY fencing_token`;
  expect(await rows(`SELECT owner, mode, end_reason FROM latchkey.lock_holds ${ofA}`)).toEqual([
    '1 shared expired',
    '2 shared maxHoldMs',
    'exclusive forced',
    '3 exclusive',
  ]);
  for (const view of ['lock_history', 'lock_holds'])
    expect(await rows(`SELECT held_from_revision, held_until_revision FROM latchkey.${view} ${ofA}`)).toEqual([
      '2 9',
      '3 8',
      '9 10',
      '10',
    ]);

  const instance = {
    name: 'n'.repeat(200),
    host: 'h\xc3\xb4te',
    pid: 70_000,
    version: '0.3.0',
    labels: [['zone', '']],
  } as const;
  for (const number of [2, 3]) machine.do({ type: 'instanceRegister', leaseId: lease(number), instance });
  machine.do(expire(lease(3)));
  await database.save(machine.state);
  expect(
    await rows(
      'SELECT lease, length(name), host, pid, version, labels::text, ended FROM latchkey.instances ORDER BY lease',
    ),
  ).toEqual([`${lease(2)} 200 hôte 70000 0.3.0 {"zone": ""} false`, `${lease(3)} 200 hôte 70000 0.3.0 {} true`]);

  machine.run(grant(4), timedEnter('t', 4, 40), timedEnter('t', 2, 20), expire(lease(4)));
  await database.save(machine.state);
  expect(await rows(`SELECT state, mode FROM latchkey.lock_requests WHERE name = 't' ORDER BY position`)).toEqual([
    'held exclusive',
    'waiting exclusive',
  ]);
  expect(await rows(`SELECT ttl_ms, remaining_ttl_ms FROM latchkey.leases WHERE lease = '${lease(40)}'`)).toEqual([
    '5000',
  ]);

  await revertMigrations(database.url, AddLockViews1766500000000);
  expect(await rows('SELECT fencing_token FROM latchkey.lock_history')).toEqual(['4']);
});

// @module-tag postgres
import { randomUUID } from 'node:crypto';
import type { ProcessEntry } from '@latchkey/replica';
import { expect, it, onTestFinished } from 'vitest';
import { createDatabase, queryOnce } from '../../../../test/support/postgres.js';
import { CLUSTER, failureOf, N1 } from '../test-support/log-stores.js';
import { PostgresRoster } from './postgres-roster.js';

it('a process that has seen a store never creates another, which would issue old tokens again', async () => {
  const url = await createDatabase();
  const roster = new PostgresRoster({ url, nodeId: N1, clusterId: CLUSTER });
  onTestFinished(() => roster.close());
  const entry: ProcessEntry = {
    id: randomUUID(),
    name: 'a',
    contact: { addresses: [], publicKey: 'a' },
    build: { version: '0.7.0', maxClusterVersion: 9 },
    state: 'standby',
    reachesActive: true,
  };
  expect(await roster.beat(entry)).toMatchObject({ owner: null, processes: [{ heartbeat: expect.any(String) }] });
  await roster.claim(entry.id, null);
  expect(await roster.beat(entry)).toMatchObject({ owner: entry.id });
  await queryOnce(url, 'DROP SCHEMA latchkey CASCADE');
  for (const session of ['open', 'new'])
    expect(await failureOf(roster.beat(entry)), session).toMatchObject({
      summary: 'the store is missing or incomplete',
    });
  expect(await queryOnce(url, `SELECT FROM pg_namespace WHERE nspname = 'latchkey'`)).toEqual([]);
});

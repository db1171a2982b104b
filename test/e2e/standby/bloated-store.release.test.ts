// @module-tag postgres
import { expect, it } from 'vitest';
import { openSession } from '../../../libs/storage-postgres/src/test-support/busy-store.js';
import { PairProcess } from './pair.js';
import { runCli } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { createLogin, createManagedDatabase } from '../../support/managed-postgres.js';
import { queryOnce, useOwnPostgres } from '../../support/postgres.js';

useOwnPostgres();

const SNAPSHOT = 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT';
const SLOWLY = { timeout: 120_000, interval: 500 };
/** Leaves the old rows of as many commits. */
const WRITE_OFTEN = `
  DO $$
  DECLARE place tid;
  BEGIN
    SET LOCAL enable_seqscan = off;
    SELECT ctid INTO place FROM latchkey.store WHERE id = 1 FOR UPDATE;
    FOR write IN 1..70000 LOOP
      UPDATE latchkey.store SET epoch = epoch WHERE ctid = place RETURNING ctid INTO place;
    END LOOP;
  END $$`;

it.each([true, false])(
  'names the session that bloats its store, and frees the space (standby: %s)',
  async (standby) => {
    const { url, adminUrl } = await createManagedDatabase();
    const settings = { LATCHKEY_STANDBY: String(standby), LATCHKEY_PEER_PORT: String((await freePorts(1))[0]) };
    const node = await PairProcess.start(url, settings);
    const reader = await openSession(adminUrl, SNAPSHOT);
    await openSession((await createLogin(adminUrl, 'shop')).href, SNAPSHOT);
    await queryOnce(url, WRITE_OFTEN);
    const metrics = async (): Promise<string> => (await fetch(`${node.url}/metrics`)).text();
    await expect.poll(metrics, SLOWLY).toContain('latchkey_warning{code="STORE_BLOATED"} 1');
    expect((await runCli([node.url], ['doctor'])).stdout).toMatch(/^WARNING.*old rows.*pid \d+ \(reports\)/m);

    await reader.query('COMMIT');
    await expect.poll(metrics, SLOWLY).not.toContain('STORE_BLOATED"} 1');
    expect(await queryOnce(url, `SELECT WHERE pg_total_relation_size('latchkey.store') < 100000`)).toHaveLength(1);
    expect(await runCli([node.url], ['kv', 'put', 'a', 'kept'])).toMatchObject({ code: 0 });
    expect(node.takeovers).toBe(standby ? 1 : 0);

    await node.program.stop('SIGKILL');
    const next = await PairProcess.start(url, settings);
    expect((await runCli([next.url], ['kv', 'get', 'a'])).stdout).toContain('kept');
  },
);

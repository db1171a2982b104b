import { randomUUID } from 'node:crypto';
import { nodeId } from '@latchkey/raft';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createLogin, createManagedDatabase } from '../../../../test/support/managed-postgres.js';
import { Pooler } from '../../../../test/support/poolers.js';
import { queryOnce } from '../../../../test/support/postgres.js';
import { runPostgresTool } from '../../../../test/support/replicated-postgres.js';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { PostgresRoster } from './postgres-roster.js';

const RIGHTS = `
  SELECT grantee::regrole::text AS role, privilege_type AS privilege FROM pg_class, aclexplode(relacl)
  WHERE oid = 'latchkey.heartbeat_2'::regclass AND grantee <> relowner`;

async function startProcess(url: string, name: string): Promise<void> {
  const roster = new PostgresRoster({ url, nodeId: nodeId('n1'), clusterId: 'latchkey' });
  onTestFinished(() => roster.close());
  await roster.beat({
    id: randomUUID(),
    name,
    contact: { addresses: [], publicKey: name },
    build: { version: '0.7.0', maxClusterVersion: 9 },
    state: 'standby',
    reachesActive: true,
  });
}

describe('the counters of pooled processes', { tags: ['postgres', 'pgbouncer', 'psql'] }, () => {
  it.each(['a role', 'PUBLIC'])('can be dumped by %s that was allowed to read the schema before', async (kind) => {
    const { url, adminUrl } = await createManagedDatabase();
    const pooler = await Pooler.pgbouncer(url, { poolSize: 3 });
    onTestFinished(() => pooler[Symbol.asyncDispose]());
    await startProcess(pooler.url, 'a');
    const [reader, viewer] = [await createLogin(adminUrl, 'dump'), await createLogin(adminUrl, 'viewer')];
    const grantee = kind === 'PUBLIC' ? kind : reader.username;
    await queryOnce(
      url,
      `GRANT USAGE ON SCHEMA latchkey TO ${grantee};
       GRANT SELECT ON ALL TABLES IN SCHEMA latchkey TO ${grantee};
       GRANT SELECT ON ALL SEQUENCES IN SCHEMA latchkey TO ${grantee};
       GRANT SELECT ON latchkey.leases TO ${viewer.username}`,
    );
    const dump = () => runPostgresTool('pg_dump', '--no-sync', '--file', `${scratchDirectory()}/dump`, reader.href);
    await startProcess(pooler.url, 'b');
    await dump();
    expect(await queryOnce(url, RIGHTS)).toEqual([{ role: kind === 'PUBLIC' ? '-' : grantee, privilege: 'SELECT' }]);

    // As Latchkey 0.7 left it.
    await queryOnce(url, `REVOKE ALL ON latchkey.heartbeat_2 FROM ${grantee}`);
    await expect(dump()).rejects.toThrow('permission denied for sequence heartbeat_2');
    await startProcess(pooler.url, 'a');
    await dump();
  });
});

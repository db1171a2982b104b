import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { StatusResult } from '@latchkey/contracts';
import { runCli, run } from '../../support/cli.js';
import { createDatabase, queryOnce } from '../../support/postgres.js';
import { SmallDisk } from '../../support/small-disk.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { awkwardDirectory } from '../../support/scratch.js';

/** Once, not until it passes: the first run after a fault must find it. */
async function expectFinding(cluster: ServerCluster, cause: string) {
  const { code, stdout } = await runCli([cluster.url('n1')], ['doctor']);
  expect(stdout).toMatch(new RegExp(`ERROR +disk .*${cause}`));
  expect(code).not.toBe(0);
}

const expectHealthy = (cluster: ServerCluster) =>
  expect
    .poll(async () => (await runCli([cluster.url('n1')], ['doctor'])).stdout)
    .toMatch(/^(ok +disk$|WARNING +disk .*slow)/m);

describe('an idle node that cannot write', () => {
  it('is reported on the embedded store', { tags: ['root', 'linux', 'prlimit'] }, async () => {
    const disk = await SmallDisk.mount(16 * 1024 * 1024);
    if ('missing' in disk) throw new Error(disk.missing);
    await using _ = disk;
    const directory = `${disk.directory}/n2`;
    await using cluster = await ServerCluster.prepare({ size: 2, storage: 'embedded' });
    cluster.startNode('n1');
    cluster.startNode('n2', { settings: { LATCHKEY_DATA_DIR: directory } });
    await cluster.leader();
    await expectHealthy(cluster);

    await disk.fill();
    await expectFinding(cluster, 'n2.*(the disk is full|cannot be written)');
    expect((await runCli([cluster.url('n2')], ['status'])).stderr).toContain('the disk is full');
    await disk.free();
    await expectHealthy(cluster);
    expect(readdirSync(directory).filter((name) => name.endsWith('-test'))).toEqual([]);

    // Above every file that exists, but below the segments that the log will need.
    execFileSync('prlimit', [`--pid=${cluster.pid('n2')}`, `--fsize=${4 * 1024 * 1024}:`]);
    await expectFinding(cluster, 'n2.*(file size limit|cannot be written)');
  });

  it('is skipped by backup, and restore and up name the cause', { tags: ['root', 'linux'] }, async () => {
    const disk = await SmallDisk.mount(16 * 1024 * 1024);
    if ('missing' in disk) throw new Error(disk.missing);
    await using _ = disk;
    const file = `${awkwardDirectory()}/backup`;
    {
      await using cluster = await ServerCluster.prepare({ storage: 'embedded' });
      cluster.startNode('n1', { settings: { LATCHKEY_DATA_DIR: `${disk.directory}/n1` } });
      for (const id of ['n2', 'n3']) cluster.startNode(id);
      await cluster.leader();
      // A periodic checkpoint may save the data before the disk is full, and the backup would then need no write.
      for (let round = 0, isSaved = true; isSaved; round += 1) {
        await disk.free();
        for (const key of ['a', 'c']) await runCli(cluster.endpoints, ['kv', 'put', key + round, 'b'.repeat(100_000)]);
        const appliedIndex = (await cluster.settled())[0]?.appliedIndex ?? 0;
        await disk.fill();
        const { checkpointIndex } = (await (await fetch(`${cluster.url('n1')}/v1/status`)).json()) as StatusResult;
        isSaved = checkpointIndex >= appliedIndex;
      }
      const { code, stderr } = await runCli(cluster.endpoints, ['backup', file]);
      expect(stderr).toMatch(/skipped a node: .*cannot be written/);
      expect(code).toBe(0);
    }
    const data = `${disk.directory}/new/data`;
    const restore = (...args: string[]) => run(['restore', file, '--storage=embedded', `--data-dir=${data}`, ...args]);
    const oneNode = ['--node-id=n1', '--cluster-id=new', '--peers=n1=http://127.0.0.1:1'];

    // Room for the empty files, but not for the data.
    truncateSync(`${disk.directory}/filler`, statSync(`${disk.directory}/filler`).size - 128 * 1024);
    const full = (await restore(...oneNode)).stderr;
    expect(full).toMatch(/^latchkey: node n1 .*\(is the disk full\?\): [\w /]+\n$/);

    rmSync(`${disk.directory}/new`, { recursive: true });
    await disk.makeReadOnly();
    for (const { stderr } of [await restore(), await restore(...oneNode), await run(['up', `--data-dir=${data}`])]) {
      expect(stderr).toContain('read-only file system');
    }
  });

  it('is reported on Postgres, and its requests name the cause', { tags: ['postgres'] }, async () => {
    const adminUrl = await createDatabase();
    const admin = (text: string) => queryOnce(adminUrl, text);
    await admin(`CREATE ROLE idle LOGIN PASSWORD 'idle'; CREATE SCHEMA latchkey AUTHORIZATION idle`);
    const url = Object.assign(new URL(adminUrl), { username: 'idle', password: 'idle' }).href;
    await using cluster = await ServerCluster.start({
      size: 1,
      storage: 'postgres',
      databaseUrls: new Map([['n1', url]]),
    });
    await expectHealthy(cluster);

    await admin('REVOKE INSERT ON latchkey.peer FROM idle');
    await expectFinding(cluster, 'lacks the INSERT privilege on latchkey.peer');
    await admin('GRANT INSERT ON latchkey.peer TO idle; ALTER ROLE idle SET temp_file_limit = 0');
    await expectHealthy(cluster);

    await admin('ALTER ROLE idle SET default_transaction_read_only = on');
    await expectFinding(cluster, 'the database is read-only');

    await admin(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'idle'`);
    const put = async () =>
      (await fetch(`${cluster.url('n1')}/v1/kv/a`, { method: 'PUT', body: '{"value":""}' })).text();
    await expect.poll(put).toContain('cannot use its store: the database is read-only');
    const [status, get, doctor] = await Promise.all(
      [['status'], ['kv', 'get', 'a', '--timeout=2s'], ['doctor']].map((args) => runCli(cluster.endpoints, args)),
    );
    expect(status?.stderr).toContain('no leader: the store of n1 is failing');
    expect(get?.stderr).toContain('the database is read-only');
    expect(doctor?.stdout).toContain('Repair the store of n1');
  });
});

it('status, doctor and the log show a durability opt-out', { tags: ['postgres'] }, async () => {
  const url = new URL(await createDatabase());
  url.searchParams.set('latchkey_durable_without', 'fsync');
  const databaseUrls = new Map([['n1', url.href]]);
  await using cluster = await ServerCluster.start({ size: 1, storage: 'postgres', databaseUrls });
  expect((await runCli(cluster.endpoints, ['status'])).stderr).toContain('turns off the check of fsync');
  expect((await runCli(cluster.endpoints, ['doctor'])).stdout).toMatch(/^UNKNOWN +disk +n1: latchkey_durable_without/m);
  await expect.poll(() => cluster.output('n1')).toContain('DURABILITY_WAIVED');
});

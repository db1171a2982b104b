import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeId } from '@latchkey/raft';
import { connect } from '@latchkey/sdk';
import { createLmdbStores } from '@latchkey/storage-lmdb';
import { createPostgresStores } from '@latchkey/storage-postgres';
import { describe, expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { queryOnce } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const PATIENT = { sessionTtlMs: 60_000, requestTimeoutMs: 30_000 };
const directory = scratchDirectory();

const storeFlags = (cluster: ServerCluster, id: string) =>
  cluster.storage === 'postgres'
    ? ['--database-url', cluster.databaseUrl(id)]
    : ['--data-dir', cluster.dataDirectory(id)];

/** Changes with every write to the store. */
async function fingerprint(cluster: ServerCluster, id: string): Promise<unknown> {
  if (cluster.storage !== 'postgres')
    return ['log.mdb', 'state.mdb'].map((name) => readFileSync(join(cluster.dataDirectory(id), name), 'base64'));
  const versions = ['store', 'checkpoint', 'identity'].map((table) => `SELECT xmin::text FROM latchkey.${table}`);
  return queryOnce(cluster.databaseUrl(id), versions.join(' UNION ALL '));
}

async function markLost(cluster: ServerCluster, id: string) {
  const owner = { nodeId: nodeId(id), clusterId: 'test' };
  const { logStore, identity } =
    cluster.storage === 'postgres'
      ? createPostgresStores({ ...owner, url: cluster.databaseUrl(id) })
      : createLmdbStores({ ...owner, directory: cluster.dataDirectory(id) });
  await logStore.load();
  await identity.markLost('corrupt');
  await logStore.close();
}

async function expectReadsWithoutLeader(cluster: ServerCluster) {
  await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
  const read = (...args: string[]) => runCli(cluster.endpoints.toReversed(), ['kv', ...args, '--serializable']);
  const [get, range] = await Promise.all([read('get', 'k/added'), read('range', 'k/')]);
  expect(get).toEqual({ code: 0, stdout: 'new\n', stderr: '' });
  expect(range).toEqual({ code: 0, stdout: expect.stringContaining('k/kept'), stderr: '' });
  cluster.startNode('n2');
  cluster.startNode('n3');
  await cluster.settled();
}

/** Leaves n1 running alone, with no knowledge of the last fencing token. */
async function loseMajority(cluster: ServerCluster, file: string) {
  const client = await connect({ endpoints: cluster.endpoints, ...PATIENT });
  for (const key of ['k/kept', 'k/changed', 'k/deleted']) await client.kv.put(key, 'old');
  // A backup makes the node save a checkpoint.
  expect((await runCli([cluster.url('n1')], ['backup', `${file}.online`])).code).toBe(0);
  await client.kv.put('k/changed', 'new');
  await client.kv.delete('k/deleted');
  await client.config('shop').set('limit', 5);
  await client.kv.compact((await client.kv.put('k/added', 'new')).revision);
  await client.close();
  await waitFor('n1 to catch up', async () => ((await fetch(`${cluster.url('n1')}/v1/kv/k%2Fadded`)).ok ? true : null));
  await expectReadsWithoutLeader(cluster);
  await cluster.kill('n1');
  const late = await connect({ endpoints: [cluster.url('n2'), cluster.url('n3')], ...PATIENT });
  const { fencingToken } = await late.lock('job').acquire();
  await late.close();
  await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
  cluster.startNode('n1');
  await waitFor('n1 to start', () => cluster.status('n1'), 60_000);
  return fencingToken;
}

async function recover(storage: 'postgres' | 'embedded') {
  const file = join(directory, storage);
  await using old = await ServerCluster.start({ storage });
  const unseenToken = await loseMajority(old, file);
  const cli = (...args: string[]) => runCli([old.url('n1')], args);
  const backup = ['backup', file, '--from-store', ...storeFlags(old, 'n1')];

  expect(await cli(...backup)).toMatchObject({ code: 1, stderr: expect.stringContaining('a running node') });
  expect([file, `${file}.partial`].filter(existsSync)).toEqual([]);

  await old.kill('n1');
  await markLost(old, 'n1');
  const before = await fingerprint(old, 'n1');
  const { stdout, stderr } = await cli(...backup, '--json');
  expect(stderr).toBe('');
  expect(await fingerprint(old, 'n1')).toEqual(before);
  const made = JSON.parse(stdout);
  expect(made.warnings.join()).toMatch(/are missing.*rolled back/);
  // A periodic checkpoint may have covered the whole log.
  expect(made.warnings.join().includes('never have been acknowledged')).toBe(made.revision > made.committedRevision);
  expect(made.committedRevision).toBeGreaterThan(1);
  expect(made.revision).toBeLessThan(unseenToken);

  await using restored = await ServerCluster.prepare({
    size: 1,
    storage: 'embedded',
    settings: { LATCHKEY_CLUSTER_ID: 'new' },
  });
  const member = ['--node-id', 'n1', '--cluster-id', 'new', '--peers', restored.peers, '--storage', 'embedded'];
  expect(await cli('restore', file, ...member, ...storeFlags(restored, 'n1'))).toMatchObject({ code: 0 });
  restored.startNode('n1');
  await restored.leader();
  const client = await connect({ endpoints: restored.endpoints, ...PATIENT });
  const { entries } = await client.kv.range({ prefix: 'k/' });
  const limit = await client.config('shop').get('limit');
  const { fencingToken } = await client.lock('job').acquire();
  await client.close();
  expect(entries.map((entry) => `${entry.key}=${entry.text()}`)).toEqual([
    'k/added=new',
    'k/changed=new',
    'k/kept=old',
  ]);
  expect(limit?.value).toBe(5);
  expect(fencingToken).toBeGreaterThan(unseenToken);
}

describe('recovery from the store of the only survivor', () => {
  it('works on the embedded store', () => recover('embedded'));

  it('works on Postgres', { tags: ['postgres'] }, () => recover('postgres'));
});

import { chmodSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { UpCluster } from '../../support/launcher/up-cluster.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { WITHOUT_POSTGRES } from './without-postgres.js';

const LONGEST_KEY = 'é'.repeat(256);
const LARGE_VALUE = 'x'.repeat(512 * 1024);

const root = scratchDirectory();
// Under root, Postgres runs as another user.
chmodSync(root, 0o755);

type Cluster = { readonly endpoints: readonly string[] };

async function writeSamples({ endpoints }: Cluster): Promise<void> {
  await using client = await connect({ endpoints });
  await client.kv.put(LONGEST_KEY, LARGE_VALUE);
  await client.config('app').set('limits', { max: 5 });
}

/** Returns a new fencing token. */
async function expectSamples({ endpoints }: Cluster): Promise<number> {
  await using client = await connect({ endpoints });
  expect((await client.kv.get(LONGEST_KEY))?.text()).toBe(LARGE_VALUE);
  expect(await client.config('app').get('limits')).toMatchObject({ value: { max: 5 } });
  await using lock = await client.lock('job').acquire();
  return lock.fencingToken;
}

async function succeed(endpoints: readonly string[], ...args: string[]): Promise<void> {
  const { code, stderr } = await runCli(endpoints, args);
  expect(code, stderr).toBe(0);
}

describe('the embedded store in real processes', () => {
  it('is the fallback of `up`, keeps its data and its kind, and reports a truncated file', async () => {
    const data = join(root, 'fallback');
    {
      await using first = await UpCluster.start({ nodes: 1, data, variables: WITHOUT_POSTGRES });
      expect(first.program.stdout.split('\n').filter((line) => line.includes('Postgres'))).toEqual([
        expect.stringContaining('embedded'),
      ]);
      await writeSamples(first);
    }
    {
      await using second = await UpCluster.start({ nodes: 1, data });
      await expectSamples(second);
    }
    await expect(UpCluster.start({ nodes: 1, data, storage: 'postgres' })).rejects.toThrow('on embedded storage');
    await expect(UpCluster.start({ nodes: 2, data })).rejects.toThrow('start it with --nodes 1');
    truncateSync(join(data, 'n1/embedded/log.mdb'), 8_192);
    await expect(UpCluster.start({ nodes: 1, data })).rejects.toThrow('log.mdb is damaged: it is truncated');
  });

  it('migrates to Postgres and back with backup and restore', { tags: ['postgres'] }, async () => {
    const [toPostgres, toEmbedded] = [join(root, 'first.backup'), join(root, 'second.backup')];
    await using source = await ServerCluster.start({ size: 1, storage: 'embedded' });
    await writeSamples(source);
    const firstToken = await expectSamples(source);
    await succeed(source.endpoints, 'backup', toPostgres);

    await succeed(
      source.endpoints,
      'restore',
      toPostgres,
      '--storage=postgres',
      '--nodes=1',
      '--data-dir',
      join(root, 'a'),
    );
    await using postgres = await UpCluster.start({ nodes: 1, data: join(root, 'a') });
    expect(postgres.program.stdout.split('\n')[0]).toContain('its own Postgres');
    const secondToken = await expectSamples(postgres);
    expect(secondToken).toBeGreaterThan(firstToken);
    await succeed(postgres.endpoints, 'backup', toEmbedded);

    await succeed(
      source.endpoints,
      'restore',
      toEmbedded,
      '--storage=embedded',
      '--nodes=1',
      '--data-dir',
      join(root, 'b'),
    );
    await using embedded = await UpCluster.start({ nodes: 1, data: join(root, 'b') });
    expect(embedded.program.stdout.split('\n')[0]).toContain('its own embedded store');
    expect(await expectSamples(embedded)).toBeGreaterThan(secondToken);

    await using node = await ServerCluster.prepare({ size: 1, storage: 'embedded' });
    const target = ['--node-id=n1', '--cluster-id=test', '--peers', node.peers, '--data-dir', node.dataDirectory('n1')];
    await succeed(source.endpoints, 'restore', toEmbedded, '--storage=embedded', ...target);
    node.startNode('n1');
    await node.leader();
    await expectSamples(node);
  });

  it('stops the older of two processes on one directory, and loses nothing', async () => {
    await using older = await ServerCluster.start({ size: 1, storage: 'embedded' });
    await writeSamples(older);
    const settings = { LATCHKEY_DATA_DIR: older.dataDirectory('n1') };
    await using newer = await ServerCluster.start({ size: 1, storage: 'embedded', settings });
    expect(await older.ended('n1')).toBe(4);
    expect(older.output('n1')).toContain('run one node per data directory');
    await expectSamples(newer);
  });

  it('resyncs a node whose log was altered, and one whose directory was removed', async () => {
    await using cluster = await ServerCluster.start({
      storage: 'embedded',
      settings: { LATCHKEY_SNAPSHOT_ENTRIES: '1' },
    });
    await writeSamples(cluster);
    const id = await cluster.follower();
    await cluster.kill(id);
    const log = join(cluster.dataDirectory(id), 'log.mdb');
    writeFileSync(log, readFileSync(log, 'latin1').replaceAll('currentTerm', 'currentTurn'), 'latin1');
    cluster.startNode(id);
    await cluster.leader();
    await cluster.settled();
    expect(cluster.output(id)).toContain('corrupt');
    await cluster.kill(id);
    rmSync(cluster.dataDirectory(id), { recursive: true });
    cluster.startNode(id);
    await cluster.leader();
    expect(new Set((await cluster.settled()).map(({ stateHash }) => stateHash)).size).toBe(1);
  });
});

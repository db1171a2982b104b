import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

const SECTOR_BYTES = 512;

it('a node logs the torn record that it drops, and keeps what it had acknowledged', async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'embedded' });
  await runCli(cluster.endpoints, ['kv', 'put', 'key', 'acknowledged']);
  await cluster.kill('n1');
  const directory = cluster.dataDirectory('n1');
  const [file = ''] = readdirSync(directory)
    .map((name) => join(directory, name))
    .filter((path) => path.endsWith('.segment') && readFileSync(path).includes('acknowledged'));
  const bytes = readFileSync(file);
  // A record may end with a sector of zeros, so the torn write leaves one out.
  const offset = (Math.floor(bytes.findLastIndex((byte) => byte !== 0) / SECTOR_BYTES) + 2) * SECTOR_BYTES;
  writeFileSync(file, bytes.fill(0xa5, offset, offset + 100));

  cluster.startNode('n1');
  await cluster.leader();
  const lines = () => cluster.output('n1').split('\n');
  await expect.poll(() => lines().filter((line) => line.includes('dropped a torn record'))).toHaveLength(1);
  const logged: unknown = JSON.parse(lines().find((line) => line.includes('dropped a torn record')) ?? '');
  expect(logged).toMatchObject({ level: 40, part: 'store', file });
  expect((await runCli(cluster.endpoints, ['kv', 'get', 'key'])).stdout).toContain('acknowledged');
});

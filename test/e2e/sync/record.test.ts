import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { serialize } from 'node:v8';
import { readBackup } from '@latchkey/backup';
import { expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { clientOf, KEYS, Pipeline, prepareNode, restart, viewOf } from './pipeline.js';

const TEXT = 'checkout: true\nbanner: hi\npassword: committed-by-mistake\nobsolete: 1';
const SHOP = ['--source', 'shop'];

async function rowsIn(backup: string): Promise<Buffer> {
  const parts: unknown[] = [];
  for await (const part of readBackup(createReadStream(backup))) parts.push(part);
  return serialize(parts);
}

it('keeps sources and bases, but no plain secret, through retention, a purge, a restart and a restore', async () => {
  await using cluster = await prepareNode();
  await restart(cluster);
  const shop = new Pipeline(cluster).commit({ 'base.yaml': TEXT });
  await shop.syncs(0, SHOP);
  await new Pipeline(cluster).commit({ 'base.yaml': 'region: eu-central' }).syncs(0, ['--source', 'platform']);
  {
    await using person = await clientOf(cluster);
    const config = person.config('base');
    await config.setRetention({ versions: 1 });
    for (const value of ['staff', false]) await config.set('checkout', value);
    await config.delete('banner');
    await config.set('password', 'rotated-secret', { secret: true });
    await config.purgeHistory();
    // Until then, a purged value can be read by its revision.
    await cluster.call('n1', '/v1/compact', { revision: (await cluster.status('n1')).revision });
    // The file still has the old password, which must not return to the record.
    await shop.syncs(0, SHOP);
  }
  await restart(cluster);
  const backup = join(scratchDirectory(), 'backup');
  expect(await runCli(cluster.endpoints, ['backup', backup])).toMatchObject({ code: 0 });
  const rows = await rowsIn(backup);
  expect(['eu-central', 'committed-by-mistake', 'rotated-secret'].filter((text) => rows.includes(text))).toEqual([
    'eu-central',
  ]);

  await using restored = await prepareNode({ ...KEYS, LATCHKEY_CLUSTER_ID: 'restored' });
  const member = ['--node-id', 'n1', '--cluster-id', 'restored', '--peers', restored.peers];
  const store = ['--storage', 'embedded', '--data-dir', restored.dataDirectory('n1')];
  expect(await runCli(cluster.endpoints, ['restore', backup, ...member, ...store])).toMatchObject({ code: 0 });
  await restart(restored);
  const sync = (text: string, code: number): Promise<string> =>
    new Pipeline(restored).commit({ 'base.yaml': text }).syncs(code, SHOP);
  expect(await sync(`${TEXT}\nregion: us`, 10)).toContain('platform');
  expect(await sync(TEXT.replace('true', 'beta'), 10)).toContain('checkout is in conflict');
  await sync(TEXT.replace('obsolete: 1', 'max: 2'), 0);
  await using service = await clientOf(restored);
  expect(await viewOf(service, 'base')).toBe(
    '{"checkout":false,"max":2,"password":"rotated-secret","region":"eu-central"}',
  );
});

// Where a value that was stored in plain text remains after each step of docs/operate/leaked-secret.md.
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { dumpFolder, dumpPostgres, holds } from './dumps.js';

const LEAKED = 'hunter2Q';

async function followProcedure(storage: 'postgres' | 'embedded'): Promise<void> {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() };
  await using cluster = await ServerCluster.start({ size: 1, storage, settings });
  await using latchkey = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000 });
  const [config, running, stopped] = [latchkey.config('app'), scratchDirectory(), scratchDirectory()];
  const cli = async (line: string): Promise<string> => JSON.stringify(await runCli(cluster.endpoints, line.split(' ')));
  const get = async (path: string): Promise<string> => (await fetch(`${cluster.url('n1')}/v1/${path}`)).text();
  const rollout = await config.rollout([{ key: 'password', value: LEAKED }], { stages: [], ifRunning: true });
  const { revision } = await rollout.done();
  await config.live('', { reveal: true, lastKnownGoodFile: join(running, 'app.json') });
  (await config.live('', { lastKnownGoodFile: join(stopped, 'app.json') })).close();
  const [isPostgres, views] = [storage === 'postgres', storage === 'postgres' ? ['views'] : []];
  const places = async (): Promise<readonly string[]> => {
    const texts = {
      runningService: dumpFolder(running),
      history: await cli('config history app/password'),
      rollout: JSON.stringify(await rollout.changes()),
      revision: await cli(`kv get config/app/password --revision ${revision}`),
      diff: await cli(`config diff app --from ${revision} --reveal`),
      // This also forces a checkpoint, which the views show.
      newBackup: await get('backup'),
      views: isPostgres ? await dumpPostgres(cluster.databaseUrl('n1'), 'VIEW') : '',
      store: isPostgres ? await dumpPostgres(cluster.databaseUrl('n1')) : dumpFolder(cluster.dataDirectory('n1')),
      stoppedService: dumpFolder(stopped),
      output: cluster.output('n1'),
    };
    return Object.entries(texts).flatMap(([name, text]) => (holds(text, LEAKED) ? name : []));
  };
  const lasting = ['store', 'stoppedService'];
  const untilCompaction = ['diff', 'newBackup', ...views, ...lasting];

  expect(await places()).toEqual(expect.arrayContaining(['runningService', 'rollout']));
  await config.set('password', 'a new one', { secret: true });
  await expect.poll(places).toEqual(untilCompaction);
  const readPast = `kv get config/app/password --revision ${revision}`;
  for (const flag of ['', ' --raw', ' --json']) expect(await cli(readPast + flag)).toMatch(/has become one.*--reveal/);
  expect(await cli('config purge app/password')).toContain('latchkey compact');
  expect(await places()).toEqual(untilCompaction);
  await cli('compact --keep 0');
  expect(await places()).toEqual(lasting);
}

it('a purge and a compaction leave a value only on disks: embedded', () => followProcedure('embedded'));
it('a purge and a compaction leave a value only on disks: Postgres', { tags: ['postgres'] }, () =>
  followProcedure('postgres'),
);

// The law: a command that reports success has done what its user asked for.
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

let cluster: ServerCluster;
let client: Latchkey;
let before: number;

const latchkey = (line: string) => runCli(cluster.endpoints, line.replaceAll('BEFORE', String(before)).split(' '));

beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  client = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000 });
  const config = client.config('shop');
  await config.setSchema('db/host', { type: 'string' });
  await config.set('limits/max', 1);
  await config.set('pool', { size: 1, name: 'a' });
  before = (await config.set('db/host', 'old')).revision;
  await config.set('db/host', 'new');
  await config.set('pool', { size: 2, name: 'a' });
  await client.lock('orders').acquire();
});
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

it.each([
  ['config rollback shop/db/ --to BEFORE', 4, 'use shop/db/ with --prefix'],
  ['config rollback shop/db --to BEFORE', 4, 'use shop/db/ with --prefix'],
  ['config rollback shop/db/ --to BEFORE --dry-run', 4, 'use shop/db/ with --prefix'],
  ['config rollback shop/db/ --to BEFORE --wait', 4, 'use shop/db/ with --prefix'],
  ['config rollback shop/db/ --to BEFORE --if-accepted --if-running', 4, 'use shop/db/ with --prefix'],
  ['config rollback shop/pool/size --to BEFORE', 4, 'part of the setting shop/pool'],
  ['config rollback shop/pool/ --to BEFORE', 4, 'part of the setting shop/pool'],
  ['config rollback shop/pool/list/0 --to BEFORE', 4, 'part of the setting shop/pool'],
  ['config rollback shop/limits --to BEFORE', 0, 'nothing was restored'],
  ['config rollback shop/db/hots --to BEFORE --strict', 0, 'nothing was restored'],
  ['config rollback shop/dv/ --to BEFORE --prefix', 0, 'nothing was restored'],
  ['config rollback orders --to BEFORE', 0, 'nothing was restored'],
  ['config undo shop/db/', 4, 'not a prefix'],
  ['config delete shop/db/', 4, 'key not found'],
  ['config purge shop/db/', 4, 'is a section'],
  ['config purge shop/db', 4, 'is a section'],
  ['config purge shop/db/hots', 4, 'has no setting and no history'],
  ['config purge orders', 4, 'has no setting and no history'],
  ['config diff shop/dv --from BEFORE', 0, 'no settings under shop/dv'],
  ['config export orders', 0, 'no settings under orders/'],
  ['config retention orders 5', 0, 'no settings under orders/'],
  ['config schema delete shop/db/', 0, 'had no schema of its own'],
  ['unlock shop', 4, 'is not held'],
  ['jobs orders --pause', 4, 'there is no job'],
])('%s exits with %i, says why, and changes no setting', async (line, code, message) => {
  const stdout = expect.not.stringContaining('as it was');
  expect(await latchkey(line)).toMatchObject({ code, stdout, stderr: expect.stringContaining(message) });
  expect((await client.config('shop').history('db/host')).map(({ value }) => value)).toEqual(['old', 'new']);
});

it('the rollback of a key names the changed keys below it, which it leaves', async () => {
  const config = client.config('nested');
  const { revision: toRevision } = await config.set('limits/max', 1);
  await config.set('limits', { max: 2 }, { replace: true });
  const { notes } = await config.rollback('limits', { toRevision });
  expect(notes).toMatchObject([{ code: 'NOT_RESTORED', keys: ['limits/max'] }]);
  await config.rollbackAll({ prefix: 'limits', toRevision });
  expect(await config.getAll()).toMatchObject([{ key: 'limits/max', value: 1 }]);
});

it('the SDK refuses to roll back a section as a key, and has a note for an unknown name', async () => {
  const config = client.config('shop');
  await expect(config.rollback('db', { toRevision: before })).rejects.toMatchObject({ code: 'KEY_NOT_FOUND' });
  expect((await config.rollback('dv', { toRevision: before })).notes).toMatchObject([{ code: 'NOTHING_TO_RESTORE' }]);
});

it.each([
  'config rollback shop/limits/max --to BEFORE',
  'config rollback shop/limits/ --to BEFORE --prefix',
  'config diff shop/limits --from BEFORE --to BEFORE',
  'config export shop',
  'config retention shop 50',
  'config schema delete shop/db/host',
  'config rollback shop/db/ --to BEFORE --prefix',
])('%s has no remark', async (line) => {
  expect(await latchkey(line)).toMatchObject({ code: 0, stderr: '' });
});

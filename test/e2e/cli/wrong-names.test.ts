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
  await client.config('base').set('level', 'info');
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
  ['config rollback shop/limits --to BEFORE', 4, 'nothing was restored'],
  ['config rollback shop/db/hots --to BEFORE --strict', 4, 'nothing was restored'],
  ['config rollback shop/dv/ --to BEFORE --prefix', 4, 'check the name'],
  ['config rollback orders --to BEFORE', 4, 'check the name'],
  ['config undo shop/db/', 4, 'not a prefix'],
  ['config delete shop/db/', 4, 'key not found'],
  ['config purge shop/db/', 4, 'is a section'],
  ['config purge shop/db', 4, 'is a section'],
  ['config purge shop/db/hots', 4, 'has no setting and no history'],
  ['config purge orders', 4, 'has no setting and no history'],
  ['config diff shop/dv --from BEFORE', 0, 'no settings under shop/dv'],
  ['config export orders', 4, 'no settings under orders/'],
  ['config exec orders -- true', 4, '--allow-empty'],
  ['config exec shpo --layers base -- true', 4, 'write shop'],
  ['config retention orders 5', 0, 'no settings under orders/'],
  ['config schema delete shop/db/', 0, 'had no schema of its own'],
  ['unlock shop', 4, 'is not held'],
  ['jobs orders --pause', 4, 'there is no job'],
])('%s exits with %i, says why, and changes no setting', async (line, code, message) => {
  const stdout = expect.not.stringContaining('as it was');
  expect(await latchkey(line)).toMatchObject({ code, stdout, stderr: expect.stringContaining(message) });
  expect((await client.config('shop').history('db/host')).map(({ value }) => value)).toEqual(['old', 'new']);
});

it('the rollback of a key is refused if it would leave a changed key below it', async () => {
  const config = client.config('nested');
  const { revision: toRevision } = await config.set('limits/max', 1);
  await config.set('limits', { max: 2 }, { replace: true });
  await expect(config.rollback('limits', { toRevision })).rejects.toThrow(/limits\/max.*--prefix.*--partial/);
  await config.rollback('limits', { toRevision, partial: true });
  await config.rollbackAll({ prefix: 'limits', toRevision });
  expect(await config.getAll()).toMatchObject([{ key: 'limits/max', value: 1 }]);
});

it('the SDK refuses to roll back a section as a key, and an unknown name', async () => {
  const config = client.config('shop');
  await expect(config.rollback('db', { toRevision: before })).rejects.toMatchObject({ code: 'KEY_NOT_FOUND' });
  await expect(config.rollback('dv', { toRevision: before })).rejects.toMatchObject({ code: 'KEY_NOT_FOUND' });
});

it.each([
  ['undo', 'config undo NAME'],
  ['reason', 'config undo NAME -m incident'],
  ['hand', 'config set NAME/max 1 --author ann'],
])("a second operator's undo does not bring the bad value back (%s)", async (name, repair) => {
  const config = client.config(name);
  for (const value of [1, 0]) await config.set('max', value);
  await latchkey(repair.replace('NAME', name));
  const { code, stderr } = await latchkey(`config undo ${name}`);
  expect([code, (await config.get('max'))?.value]).toEqual([5, 1]);
  await latchkey(`config undo ${name} ${/--revision \d+/.exec(stderr)?.[0]}`);
  expect(await config.get('max')).toMatchObject({ value: 0 });
});

it.each([
  'config rollback shop/limits/max --to BEFORE',
  'config rollback shop/limits/ --to BEFORE --prefix',
  'config diff shop/limits --from BEFORE --to BEFORE',
  'config export shop',
  'config exec orders --allow-empty -- true',
  'config exec shop-eu --layers base -- true',
  'config retention shop 50',
  'config schema delete shop/db/host',
  'config rollback shop/db/ --to BEFORE --prefix',
])('%s has no remark', async (line) => {
  expect(await latchkey(line)).toMatchObject({ code: 0, stderr: '' });
});

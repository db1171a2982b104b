import { join } from 'node:path';
import { inspect } from 'node:util';
import { expect, it } from 'vitest';
import { connect, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { dumpFolder, dumpPostgres, holds } from './dumps.js';

/** Short, because parsers quote only a few characters. */
const PLAIN = 'hunter2Q';
/** Not secret. Finding it shows that the search would find the secret. */
const CONTROL = 'visibleQ';
const SECRET = { secret: true };

/** Every way to get the plain text refused. */
async function provokeErrors(latchkey: Latchkey, url: string): Promise<unknown[]> {
  const config = latchkey.config('app');
  await config.setSchema('strict', { additionalProperties: false });
  const quoting = { '~standard': { validate: (value: unknown) => ({ issues: [{ message: JSON.stringify(value) }] }) } };
  const refused = await Promise.allSettled([
    config.set('strict', { [CONTROL]: 1 }),
    config.set('strict', { [PLAIN]: 1 }, SECRET),
    config.setSchema('object', { additionalProperties: { type: 'integer' } }),
    config.set('password', PLAIN, { ...SECRET, ifRevision: 1 }),
    config.set('password', PLAIN),
    config.apply([{ key: 'password', value: PLAIN }]),
    latchkey.kv.put('config/app/password', PLAIN),
    config.import(`password: ${PLAIN}3`, { format: 'yaml' }),
    config.import(`password: !${PLAIN}`, { format: 'yaml' }),
    config.import(`password: *${PLAIN}`, { format: 'yaml' }),
    config.import(`password = ${PLAIN}`, { format: 'toml' }),
    config.live('', { reveal: true, validate: quoting }),
  ]);
  expect(refused.filter(({ status }) => status !== 'rejected')).toEqual([]);
  const overHttp = await Promise.all([
    callNode(url, 'PUT', '/v1/config/app/password', `{"secret":true,"value":${PLAIN}}`),
    callNode(url, 'POST', '/v1/txn', { success: [{ op: 'put', key: 'config/app/password', value: PLAIN }] }),
  ]);
  expect(overHttp.map(({ body }) => body['details'])).toEqual([{ field: 'body' }, { field: 'secret' }]);
  return [refused, overHttp];
}

async function searchEverywhere(storage: 'postgres' | 'embedded'): Promise<void> {
  const folder = scratchDirectory();
  const key = newEncryptionKey('k1');
  await using cluster = await ServerCluster.prepare({ size: 1, storage });
  let log = '';
  const settings = { LATCHKEY_ENCRYPTION_KEYS: key, LATCHKEY_LOG_LEVEL: 'trace' };
  cluster.startNode('n1', { settings, onOutput: (text) => (log += text) });
  const url = cluster.url(await cluster.leader());
  const latchkey = await connect({ endpoints: [url], sessionTtlMs: 60_000 });
  const config = latchkey.config('app');
  await config.set('password', PLAIN, SECRET);
  await callNode(
    url,
    'PUT',
    '/v1/config/app/object',
    { value: { [PLAIN]: PLAIN }, ...SECRET },
    { 'idempotency-key': 'a' },
  );
  await config.import(`host=${CONTROL}`, { format: 'env' });
  const imported = await config.import(`password=${PLAIN}2`, { format: 'env', ...SECRET });
  await config.import(`token=${PLAIN}`, { format: 'env', ...SECRET });
  const live = await config.live('', { reveal: true, lastKnownGoodFile: join(folder, 'app.json') });
  expect(live.value).toMatchObject({ password: `${PLAIN}2`, token: PLAIN, object: { [PLAIN]: PLAIN } });
  const places: Record<string, string> = {
    errors: inspect(await provokeErrors(latchkey, url), { depth: null }),
    diffs: JSON.stringify([
      imported,
      await config.diff({ fromRevision: 1 }),
      await config.rollbackAll({ toRevision: 1, dryRun: true }),
    ]),
    export: await config.export(),
    kv: JSON.stringify(await callNode(url, 'GET', '/v1/kv?prefix=config/')),
    lastKnownGood: dumpFolder(folder),
    backup: await (await fetch(`${url}/v1/backup`)).text(),
  };
  await latchkey.close();
  await cluster.stop('n1');
  places['store'] =
    storage === 'postgres' ? await dumpPostgres(cluster.databaseUrl('n1')) : dumpFolder(cluster.dataDirectory('n1'));
  const placesWith = (word: string): string[] =>
    Object.entries({ ...places, log }).flatMap(([name, text]) => (holds(text, word) ? [name] : []));
  expect(placesWith(CONTROL)).toEqual(Object.keys(places));
  expect(log).toContain('started');
  expect([...placesWith(PLAIN), ...placesWith(key.slice('k1:'.length))]).toEqual([]);
}

it('leaves no plain text anywhere on the embedded store', () => searchEverywhere('embedded'));
it('leaves no plain text anywhere on Postgres', { tags: ['postgres'] }, () => searchEverywhere('postgres'));

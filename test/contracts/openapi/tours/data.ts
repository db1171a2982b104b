import { expect } from 'vitest';
import type { CheckedApi } from '../checked-api.js';

export async function tourKeys(api: CheckedApi): Promise<void> {
  const key = 'a/b';
  const { revision } = await api.ok('putKey', { key, body: { value: 'text' }, 'idempotency-key': 'once' });
  await api.fails('IDEMPOTENCY_KEY_REUSED', 'putKey', { key, body: { value: 'other' }, 'idempotency-key': 'once' });
  await api.fails('REVISION_MISMATCH', 'putKey', { key, body: { value: '' }, 'if-none-match': '*' });
  await api.fails('LEASE_NOT_FOUND', 'putKey', { key, body: { value: '' }, lease: '1'.repeat(16) });
  await api.fails('TOO_LARGE', 'putKey', { key, body: { value: 'x'.repeat(600_000) } });
  await api.ok('putKey', { key: 'a/bytes', body: { valueBase64: '/w==' } });
  await api.ok('getKey', { key });
  await api.ok('getKey', { key, 'if-none-match': revision }, 304);
  await api.fails('KEY_NOT_FOUND', 'getKey', { key: 'absent' });
  await api.fails('FUTURE_REVISION', 'getKey', { key, revision: 1_000_000 });
  await api.ok('listKeys', { prefix: 'a/' });
  await api.ok('listKeys', { keysOnly: true, limit: 1 });
  const put = { op: 'put', key, value: 'next', previous: true };
  const compare = [{ key, target: 'lease', result: 'equal', operand: null }];
  const nested = { op: 'txn', success: [{ op: 'range', range: { prefix: 'a/' } }] };
  const success = [put, { ...put, key: 'new' }, { op: 'delete', key: 'a/bytes', previous: true }, nested];
  expect(await api.ok('runTransaction', { body: { compare, success } })).toMatchObject({ succeeded: true });
  await api.fails('DUPLICATE_KEY', 'runTransaction', { body: { success: [put, put] } });
  const deleted = await api.ok('deleteKey', { key });
  await api.events('watchKeys', { prefix: 'a/', fromRevision: revision }, 5);
  await api.ok('compact', { body: { revision: deleted['revision'] } });
  await api.fails('COMPACTED', 'getKey', { key, revision });
  await api.fails('COMPACTED', 'watchKeys', { fromRevision: revision });
}

export async function tourSettings(api: CheckedApi): Promise<void> {
  const namespace = 'app';
  const setting = { namespace, key: 'limits/max' };
  const { revision } = await api.ok('setSetting', {
    ...setting,
    body: { value: { a: [1] }, author: 'ci', comment: 'first' },
  });
  await api.ok('setSetting', { ...setting, body: { value: null }, 'if-match': revision });
  await api.fails('LOCK_NOT_HELD', 'setSetting', {
    ...setting,
    body: { value: 1, ifLockHeld: { name: 'free', fencingToken: 1 } },
  });
  await api.ok('putKey', { key: 'config/app/raw', body: { valueBase64: '/w==' } });
  await api.ok('getSetting', setting);
  await api.ok('listSettings', { namespace });
  await api.ok('deleteSetting', { ...setting, comment: 'unused' });
  await api.fails('KEY_NOT_FOUND', 'getSetting', setting);
  await api.ok('rollBackSetting', { ...setting, body: { revision } });
  await api.ok('getSettingHistory', setting);
  await api.events('watchSettings', { namespace, fromRevision: revision }, 5);
  expect(await api.events('watchSettings', { namespace, historyId: '0' })).toMatchObject([{ type: 'reset' }]);
  await api.ok('getLayers', { namespaces: 'base,app' });
  await api.events('watchLayers', { namespaces: 'base,app' });
}

export async function tourNamespaces(api: CheckedApi): Promise<void> {
  const namespace = 'shop';
  const changes = [
    { key: 'a', value: 1, ifRevision: 0 },
    { key: 'b', value: 2 },
    { key: 'c', delete: true },
  ];
  const { revision } = await api.ok('changeSettings', { namespace, body: { changes } });
  await api.fails('REVISION_MISMATCH', 'changeSettings', { namespace, body: { changes } });
  await api.ok('importNamespace', { namespace, body: { content: 'a: 5\nd: 6', format: 'yaml', prune: true } });
  await api.ok('exportNamespace', { namespace, format: 'toml' });
  await api.ok('diffNamespace', { namespace, from: revision });
  const back = await api.ok('rollBackNamespace', { namespace, body: { revision, dryRun: false } });
  await api.ok('undoChange', { namespace, body: { revision: back['revision'], all: true, dryRun: true } });
  await api.ok('setSchema', { namespace, body: { prefix: 'a', schema: { type: 'integer' } } });
  await api.fails('SCHEMA_VIOLATION', 'setSetting', { namespace, key: 'a', body: { value: 'text' } });
  await api.ok('listSchemas', { namespace });
  await api.ok('setRetention', { namespace, body: { versions: 2 } });
  await api.ok('purgeHistory', { namespace, body: { key: 'a' } });
}

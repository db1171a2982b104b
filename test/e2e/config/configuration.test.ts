import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect, LockNotHeldError, SchemaViolationError, type ConfigClient, type Latchkey } from '@latchkey/sdk';
import { EventStreamReader } from '../../../apps/server/src/test-support/event-stream-reader.js';
import { callNode, type HttpCall } from '../../../apps/server/src/test-support/http-call.js';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';

let cluster: ServerCluster;
let latchkey: Latchkey;
const folder = scratchDirectory();

beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  latchkey = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000 });
});
afterAll(async () => {
  await latchkey.close();
  await cluster[Symbol.asyncDispose]();
});

const http: HttpCall = (...call) => callNode(cluster.url('n1'), ...call);
const valuesOf = async (config: ConfigClient) =>
  Object.fromEntries((await config.getAll()).map(({ key, value }) => [key, value]));

async function compact() {
  const { revision } = await latchkey.kv.put('unrelated', 'x');
  expect((await http('POST', '/v1/compact', { revision })).status).toBe(200);
}

describe('history', () => {
  it('outlives compaction, with deletions, time, author and comment', async () => {
    const config = latchkey.config('history');
    const first = await config.set('max', 100);
    await config.set('max', 0, { author: 'déploy', comment: 'pause' });
    await http('DELETE', '/v1/config/history/max?comment=unused');
    await config.set('later', 1);
    await compact();
    expect(await config.history('max')).toMatchObject([
      { value: 100 },
      { value: 0, author: 'déploy', comment: 'pause' },
      { deleted: true, comment: 'unused', updatedAt: expect.any(Date) },
    ]);
    await config.rollback('max', { toRevision: first.revision });
    await config.rollback('later', { toRevision: first.revision });
    expect(await valuesOf(config)).toEqual({ max: 100 });
  });

  it('keeps 100 versions, refuses to guess beyond them, and can be cut', async () => {
    const config = latchkey.config('kept');
    const { revision } = await config.set('n', -1);
    await Promise.all(Array.from({ length: 100 }, (_, n) => config.set('n', n)));
    await compact();
    expect(await config.history('n')).toHaveLength(100);
    await expect(config.rollbackAll({ toRevision: revision })).rejects.toThrow('the history of n does not reach back');
    expect((await http('PUT', '/v1/config/kept/-/retention', { versions: 10 })).body['purged']).toBe(90);
    await config.set('n', 'last');
    expect((await http('POST', '/v1/config/kept/-/purge', { key: 'n' })).body['purged']).toBe(9);
    expect(await config.history('n')).toMatchObject([{ value: 'last' }]);
  });

  it('shows a diff, and rolls a namespace back once under one revision', async () => {
    const config = latchkey.config('back');
    const { revision } = await config.import('a: 1\nb: 1', { format: 'yaml' });
    await http('POST', '/v1/config/back/-/changes', {
      changes: [
        { key: 'a', delete: true },
        { key: 'b', value: null },
        { key: 'c', value: 3 },
      ],
    });
    await compact();
    expect((await http('GET', `/v1/config/back/-/diff?from=${revision}`)).body['changes']).toEqual([
      { key: 'a', type: 'removed', before: 1 },
      { key: 'b', type: 'changed', before: 1, after: null },
      { key: 'c', type: 'added', after: 3 },
    ]);
    const rollBack = () => http('POST', '/v1/config/back/rollback', { revision }, { 'idempotency-key': 'undo' });
    const done = await rollBack();
    expect(await config.getAll()).toMatchObject(
      ['a', 'b'].map((key) => ({ key, value: 1, revision: done.body['revision'] })),
    );
    expect(await rollBack()).toEqual(done);
  });
});

describe('an atomic change', () => {
  it('writes nothing if a revision differs or the lock is not held', async () => {
    const config = latchkey.config('guarded');
    const lock = await latchkey.lock('deploy').acquire();
    await config.apply([{ key: 'a', value: 1 }], { ifLockHeld: lock });
    await expect(
      config.apply([
        { key: 'b', value: 2 },
        { key: 'a', value: 2, ifRevision: 0 },
      ]),
    ).rejects.toMatchObject({ code: 'REVISION_MISMATCH', details: { key: 'a' } });
    await lock.release();
    await using _next = await latchkey.lock('deploy').acquire();
    await expect(config.set('a', 3, { ifLockHeld: lock })).rejects.toThrow(LockNotHeldError);
    expect(await valuesOf(config)).toEqual({ a: 1 });
  });

  it('takes 10,000 keys, which live sees at once, and refuses more', async () => {
    const config = latchkey.config('large');
    await config.setSchema('', { type: 'integer', minimum: 0 });
    const live = await config.live('');
    const firstSeen = new Promise((resolve) => live.on('change', () => resolve(Object.keys(live.value).length)));
    const writes = Array.from({ length: 10_001 }, (_, value) => ({ key: `key-${value}`, value }));
    await expect(config.apply(writes)).rejects.toThrow('10001 keys in one change; the limit is 10000');
    await config.apply(writes.slice(1));
    expect(await firstSeen).toBe(10_000);
  });
});

describe('a schema', () => {
  const schema = { type: 'integer', maximum: 10 };

  it('is refused with the present values that break it, and then leaves writes alone', async () => {
    const config = latchkey.config('broken');
    await config.import('{"a": 11, "b": 1, "c": "x"}', { format: 'json' });
    await expect(config.setSchema('', schema)).rejects.toMatchObject({
      violations: [
        { key: 'a', rule: 'maximum' },
        { key: 'c', rule: 'type' },
      ],
    });
    await config.set('d', 'y');
    expect(await config.schemas()).toEqual([]);
  });

  it('guards every way of writing', async () => {
    const config = latchkey.config('checked');
    const { revision: toRevision } = await config.set('limits/max', 11);
    await config.set('limits/max', 5);
    expect((await http('PUT', '/v1/config/checked/schema', { prefix: 'limits/', schema })).status).toBe(200);
    const key = 'config/checked/limits/max';
    for (const write of [
      () => config.set('limits/max', 11),
      () =>
        config.apply([
          { key: 'other', value: 1 },
          { key: 'limits/max', value: 11 },
        ]),
      () => config.import('limits.max = 11', { format: 'toml' }),
      () => config.import('limits.max = 11', { format: 'toml', dryRun: true }),
      () => config.rollback('limits/max', { toRevision }),
      () => config.rollbackAll({ toRevision }),
      () => latchkey.kv.put(key, 'not JSON'),
    ])
      await expect(write()).rejects.toThrow(SchemaViolationError);
    const txn = { compare: [], success: [{ op: 'put', key, value: '11' }], failure: [] };
    expect(await http('POST', '/v1/txn', { ...txn, success: [{ op: 'txn', ...txn }] })).toMatchObject({
      status: 422,
      body: { message: 'refused by the schema: limits/max must be <= 10 (maximum)' },
    });
    expect(await valuesOf(config)).toEqual({ 'limits/max': 5 });
    await config.setSchema('limits/', null);
    await config.set('limits/max', 11);
  });

  it('give a repeated request a list of violations, also once the schema is gone', async () => {
    const config = latchkey.config('repeated-violation');
    const write = () =>
      http('PUT', '/v1/config/repeated-violation/a', { value: 'x' }, { 'idempotency-key': 'violation' });
    await config.setSchema('', { type: 'integer' });
    expect(await write()).toMatchObject({ status: 422, body: { details: { violations: [{ key: 'a' }] } } });
    await config.setSchema('', null);
    // A read brings that node up to date.
    await http('GET', '/v1/config/repeated-violation');
    expect(await write()).toMatchObject({ status: 422, body: { details: { violations: [] } } });
  });
});

describe('files', () => {
  it.each(['json', 'yaml', 'env', 'properties', 'toml'] as const)(
    'exported as %s import without a change',
    async (format) => {
      const config = latchkey.config(format);
      const { revision } = await config.apply([
        { key: 'limits/max', value: 5 },
        { key: 'pool', value: { idle: { ms: 1 }, name: 'Köln' } },
      ]);
      const { text } = (await http('GET', `/v1/config/${format}/-/export?format=${format}`)).body;
      expect(
        (await http('POST', `/v1/config/${format}/-/import`, { content: text, format, prune: true })).body,
      ).toEqual({ revision, changes: [], warnings: [] });
      await expect(config.import('', { format, prune: true })).rejects.toThrow('refusing to prune');
    },
  );

  it('are imported, checked and rolled back from the command line', async () => {
    const cli = (...words: string[]) => runCli(cluster.endpoints, ['config', ...words]);
    const file = (name: string, text: string) => {
      writeFileSync(join(folder, name), `\uFEFF${text}`, 'utf16le');
      return join(folder, name);
    };
    const { revision } = await latchkey.config('cli').set('old', 1);
    const yaml = file('app.yml', 'limits:\r\n  max: 5\r\n');
    expect((await cli('import', 'cli', yaml, '--prune', '--dry-run')).stdout).toBe(
      '+ limits/max = 5\n- old = 1\n1 added, 0 changed, 1 removed (dry run, nothing written)\n',
    );
    await cli('import', 'cli', yaml, '--prune', '-m', 'first import');
    expect((await cli('history', 'cli/old')).stdout).toMatch(/\(deleted\) +first import/);
    expect((await cli('import', 'cli', file('.env', 'A=1\nB\n'))).stderr).toContain('.env:2: expected NAME=value');
    await cli('schema', 'set', 'cli/limits/', file('schema.json', '{"maximum": 5}'));
    expect((await cli('apply', 'cli', file('change.json', '[{"key": "limits/max", "value": 6}]'))).stderr).toContain(
      'limits/max must be <= 5',
    );
    await cli('rollback', 'cli', '--to', String(revision));
    expect((await cli('export', 'cli', '--format', 'toml')).stdout).toBe('old = 1\n');
  });
});

it('serves layers over HTTP, and passes them to a command as variables', async () => {
  await latchkey.config('base').import('limits: {max: 1}\nname: $(date) x', { format: 'yaml' });
  const stream = await EventStreamReader.open(`${cluster.url('n1')}/v1/layers/watch?namespaces=base,top`);
  await latchkey.config('top').set('limits/max', 2);
  const { body } = await http('GET', '/v1/layers?namespaces=base,top');
  expect(body['entries']).toMatchObject([
    { value: 2, namespace: 'top' },
    { key: 'name', namespace: 'base' },
  ]);
  expect((await stream.until(2))[1]?.data).toEqual(body);
  stream.close();
  const script = 'console.log(process.env.LIMITS_MAX, process.env.NAME); process.exitCode = 7';
  const exec = () =>
    runCli(cluster.endpoints, ['config', 'exec', 'top', '--layers', 'base', '--', process.execPath, '-e', script]);
  expect(await exec()).toMatchObject({ code: 7, stdout: '2 $(date) x\n' });
  await latchkey.config('top').set('node/options', '--inspect');
  expect(await exec()).toMatchObject({ stdout: '', stderr: expect.stringContaining('would set NODE_OPTIONS') });
});

it('takes a double that another language printed with 17 digits', async () => {
  expect((await http('PUT', '/v1/config/numbers/rate', '{"value": 0.10000000000000001}')).status).toBe(200);
  expect(await valuesOf(latchkey.config('numbers'))).toEqual({ rate: 0.1 });
});

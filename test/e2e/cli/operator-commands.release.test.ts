import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import * as http from '../../../apps/cli/src/client/fetch-with-credentials.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { REENCRYPTION_COMMENT } from '../../../libs/node-service/src/config/edits/key-rotation.js';
import { callCli } from '../../support/in-process-cli.js';
import type { Ended } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';

const file = join(scratchDirectory(), 'settings.json');
let node: MemoryNode;
let first: Latchkey;
let second: Latchkey;
beforeAll(async () => {
  node = await startMemoryNode({ LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}` });
  const options = { endpoints: [node.url], sessionTtlMs: 60_000 };
  [first, second] = await Promise.all([connect(options), connect(options)]);
});
afterEach(() => vi.restoreAllMocks());
afterAll(async () => {
  await Promise.all([first.close(), second.close()]);
  await node.stop();
});

const latchkey = (words: string): Promise<Ended> => callCli([node.url], words.split(' '));
const json = async (words: string): Promise<unknown> => JSON.parse((await latchkey(`${words} --json`)).stdout);
const valuesOf = async (namespace: string): Promise<object> =>
  Object.fromEntries(
    (await first.config(namespace).getAll('', { reveal: true })).map(({ key, value }) => [key, value]),
  );
const failure = (code: number, text: string): object => ({ code, stderr: expect.stringContaining(text) });

describe('unlock', () => {
  it('evicts the holder, and names it and its successor', async () => {
    const name = 'jobs/a?b/history';
    const held = await first.lock(name).acquire({ owner: 'stuck\x9b' });
    const next = second.lock(name).acquire({ owner: 'next' });
    await expect.poll(async () => (await first.lock(name).inspect()).queue).toHaveLength(1);
    const { stdout } = await latchkey(`unlock ${name}`);
    expect(stdout).toMatch(/^took jobs\/a\?b\/history from .*"stuck\\x9b".*\n.* is now held by .*"next"/);
    await expect.poll(() => held.signal.aborted).toBe(true);

    const { fencingToken } = await next;
    expect(await latchkey(`unlock ${name} --fencing-token ${held.fencingToken}`)).toMatchObject(failure(5, '"next"'));
    expect(await json(`unlock ${name} --fencing-token ${fencingToken}`)).toMatchObject({
      evicted: [{ fencingToken }],
      holders: [],
    });
    expect(await first.lock(name).history()).toMatchObject([{ endReason: 'forced' }, { endReason: 'forced' }]);
    expect(await latchkey(`unlock ${name}`)).toMatchObject(failure(4, 'is not held'));
  });

  it('spares a holder that took over while it ran', async () => {
    const held = await first.lock('race').acquire();
    const send = http.fetchWithCredentials;
    vi.spyOn(http, 'fetchWithCredentials').mockImplementation(async (url, credentials, request) => {
      if (request.method === 'DELETE') await held.release().then(() => second.lock('race').acquire({ owner: 'new' }));
      return send(url, credentials, request);
    });
    expect(await latchkey('unlock race')).toMatchObject(failure(5, 'its holder left meanwhile'));
    expect((await first.lock('race').inspect()).holders).toMatchObject([{ owner: 'new' }]);
  });

  it('evicts one holder of a semaphore by its token, or all', async () => {
    const take = (): Promise<{ fencingToken: number }> => first.semaphore('pool', { permits: 3 }).acquire();
    const [, middle] = [await take(), await take(), await take()];
    expect(await json(`unlock pool --fencing-token ${middle.fencingToken}`)).toMatchObject({ holders: [{}, {}] });
    expect(await json('unlock pool')).toMatchObject({ evicted: [{}, {}], holders: [] });
  });
});

it('elections lists leaders and candidates, and unlock --election removes a leader', async () => {
  expect((await latchkey('elections')).stdout).toBe('no elections\n');
  await first.election('team/lead').campaign('one\x1b');
  const next = second.election('team/lead').campaign({ id: 2 });
  await expect
    .poll(async () => (await latchkey('elections --prefix team/')).stdout)
    .toMatch(/^ELECTION .*\nteam\/lead +leads .*one\\x1b\nteam\/lead +waits, place 1 .*\{"id":2\}\n$/);
  expect(await json('elections --prefix other')).toEqual({ elections: [] });
  await latchkey('unlock team/lead --election');
  expect(await json('elections team/lead')).toMatchObject({ leader: { fencingToken: (await next).fencingToken } });
});

it('an import with a prefix does not prune the siblings of its folder, and an export of a wrong prefix fails', async () => {
  const config = first.config('siblings');
  await config.apply(['db/host', 'db/old', 'dbx'].map((key) => ({ key, value: 1 })));
  const importing = (prefix: string) => config.import('{"db":{"host":2}}', { format: 'json', prefix, prune: true });
  await expect(importing('db')).rejects.toThrow('would also delete "dbx"');
  await importing('db/');
  expect(await valuesOf('siblings')).toEqual({ 'db/host': 2, dbx: 1 });
  expect(await latchkey('config export siblings/bd/')).toMatchObject(failure(4, 'no key of siblings starts with'));
});

describe('config undo', () => {
  it('reverts every key of the last change', async () => {
    const config = first.config('undo');
    await config.apply(['changed', 'removed'].map((key) => ({ key, value: 1 })));
    await config.set('other', 1);
    const { revision } = await config.apply(
      [
        { key: 'changed', value: 2 },
        { key: 'removed', delete: true },
        { key: 'added', value: 2 },
      ],
      { author: 'ci', comment: 'deploy\x1b' },
    );
    await first.config('undo2').set('later', 1);
    const after = await valuesOf('undo');
    expect(await json('config undo undo --dry-run')).toMatchObject({ undone: { revision }, changes: [{}, {}, {}] });
    expect(await valuesOf('undo')).toEqual(after);

    const { stdout } = await latchkey('config undo undo');
    expect(stdout).toMatch(new RegExp(`^undo of revision ${revision} of .* by ci: deploy\\\\x1b\n- added = 2\n`));
    expect(await valuesOf('undo')).toEqual({ changed: 1, removed: 1, other: 1 });
    expect((await config.history('changed')).at(-1)?.comment).toBe(`undo of revision ${revision}`);
    expect(await latchkey('config undo undo/folder/')).toMatchObject(failure(4, 'not a prefix'));
    const lastChange = async () => `--revision ${(await config.get('changed'))?.revision}`;
    await latchkey(`config undo undo ${await lastChange()}`);
    expect(await valuesOf('undo')).toEqual(after);
    await latchkey(`config undo undo/changed ${await lastChange()}`);
    expect(await valuesOf('undo')).toEqual({ ...after, changed: 1 });
  });

  it('takes a secret back only by its key, and does not show it', async () => {
    for (const value of ['old-text', 'new-text']) await first.config('vault').set('password', value, { secret: true });
    expect((await latchkey('config undo vault')).code).not.toBe(0);
    expect(await valuesOf('vault')).toEqual({ password: 'new-text' });
    expect((await latchkey('config undo vault/password')).stdout).not.toContain('-text');
    expect(await valuesOf('vault')).toEqual({ password: 'old-text' });
  });

  it('finds a deletion, passes over repeated values, and works after a compaction', async () => {
    const config = first.config('repeat');
    for (const value of [1, 2, 2, 2]) await config.set('a', value);
    await config.set('short-lived', 1);
    await latchkey(`compact ${(await config.delete('short-lived')).revision}`);
    await latchkey('config undo repeat');
    await latchkey('config undo repeat/a');
    expect(await valuesOf('repeat')).toEqual({ a: 1, 'short-lived': 1 });
  });

  it('passes over a version that the history marks as a re-encryption', async () => {
    const config = first.config('rotated');
    for (const value of ['old', 'new']) await config.set('password', value, { secret: true });
    await config.set('password', 'new', { secret: true, comment: `${REENCRYPTION_COMMENT}k1` });
    await latchkey('config undo rotated/password');
    expect(await valuesOf('rotated')).toEqual({ password: 'old' });
  });

  it('writes nothing if a key has changed since', async () => {
    const config = first.config('overtaken');
    const { revision } = await config.apply(['a', 'b'].map((key) => ({ key, value: 1 })));
    await config.set('b', 2);
    for (const flag of ['', ' --dry-run'])
      expect(await latchkey(`config undo overtaken --revision ${revision}${flag}`)).toMatchObject(
        failure(5, `b has changed since revision ${revision}`),
      );
    expect(await valuesOf('overtaken')).toEqual({ a: 1, b: 2 });
  });

  it('refuses what the history does not show in full', async () => {
    const config = first.config('purged');
    expect(await latchkey('config undo purged')).toMatchObject(failure(4, 'no change of namespace purged'));
    expect(await latchkey('config undo purged/')).toMatchObject(failure(2, 'names no key'));
    for (const value of [1, 2]) await config.set('a', value);
    await config.purgeHistory();
    expect(await latchkey('config undo purged')).toMatchObject(failure(1, 'undo single keys'));
    expect(await latchkey('config undo purged/a')).toMatchObject(failure(1, 'no longer kept'));
    expect(await valuesOf('purged')).toEqual({ a: 2 });
  });
});

it('config diff --with compares two namespaces, and secrets only when they are revealed', async () => {
  const fill = (namespace: string, values: object): Promise<unknown> =>
    first
      .config(namespace)
      .apply(Object.entries(values).map(([key, value]) => ({ key, value, secret: key === 'password' })));
  await fill('left', { map: { a: 1, b: 2 }, only: null, type: 1, password: 'x' });
  await fill('right', { map: { b: 2, a: 1 }, extra: 1, type: '1', password: 'y' });
  expect((await latchkey('config diff left --with right')).stdout.split('\n')).toEqual([
    '? password is a secret in both; --reveal compares them',
    '+ extra = 1',
    '- only = null',
    '~ type = 1 -> "1"',
    '1 added, 1 changed, 1 removed (from left to right)',
    '',
  ]);
  expect(await json('config diff left/pass --with right --reveal')).toMatchObject({
    changes: [{ key: 'password', before: 'x', after: 'y', secret: true }],
    notCompared: [],
  });
  expect(await latchkey('config diff lfet --with rihgt')).toMatchObject(failure(4, 'nothing under'));
  expect(await latchkey('config diff left')).toMatchObject(failure(2, '--with'));
});

it('config namespaces lists more than one page', async () => {
  const names = Array.from({ length: 201 }, (_, index) => `many-${1_000 + index}`);
  await Promise.all(names.map((name) => first.config(name).set('a/b', 1)));
  expect(await json('config namespaces')).toEqual({
    namespaces: expect.arrayContaining(names.map((name) => ({ name, keyCount: 1 }))),
  });
});

describe('a namespace of more than 50,000 settings', () => {
  const config = (): ReturnType<Latchkey['config']> => first.config('large');
  beforeAll(async () => {
    for (const part of 'abcde')
      await config().apply(Array.from({ length: 10_000 }, (_, index) => ({ key: `${part}/${index}`, value: 1 })));
    await config().apply(['db/host', 'db/port'].map((key) => ({ key, value: 1 })));
  });

  it('is exported, imported and undone under the prefix that the refusal advises', async () => {
    writeFileSync(file, '{"db": {"host": 2}}');
    for (const words of ['config export large', `config import large ${file}`])
      expect(await latchkey(words)).toMatchObject(failure(2, 'key prefix'));
    expect(await json(`config import large/db/ ${file} --prune`)).toMatchObject({
      changes: [{ type: 'changed' }, { type: 'removed' }],
    });
    expect(await json('config export large/db/')).toEqual({ db: { host: 2 } });
    expect(await json('config undo large')).toMatchObject({ changes: [{ after: 1 }, { after: 1 }] });
  });

  it('refuses an import that reaches beyond its prefix', async () => {
    writeFileSync(file, '{"db": {"host": 3}, "vault": {"key": 3}}');
    expect(await latchkey(`config import large/db/ ${file}`)).toMatchObject(failure(2, '"vault/key" does not start'));
    expect(await latchkey(`config import large/ ${file} --prune`)).toMatchObject(failure(2, 'no key prefix'));
    await config().set('vault', { key: 1 }, { secret: true });
    expect(await latchkey(`config import large/vault/ ${file}`)).toMatchObject(failure(2, 'use the prefix vault'));
  });
});

// The law: a secret is changed, deleted or exposed only by a call that says so.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect, type ConfigClient, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { latchkeyConfigLoader } from '../../../apps/sdk/src/nest/config/config-loader.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { runCli } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';

const [SECRET, REVEAL] = [{ secret: true }, { reveal: true }];
const FORMATS = ['json', 'yaml', 'toml', 'env', 'properties'] as const;
const KEY = 'db/password';
let cluster: ServerCluster;
let latchkey: Latchkey;
let count = 0;

beforeAll(async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() };
  cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  latchkey = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000 });
});
afterAll(async () => {
  await latchkey.close();
  await cluster[Symbol.asyncDispose]();
});

const newConfig = (): ConfigClient => latchkey.config(`app${(count += 1)}`);
const cli = (...args: string[]) => runCli(cluster.endpoints, ['config', ...args]);

const rawPast = (prefix: string, revision: number): Promise<unknown> =>
  latchkey.kv.range({ prefix }, { revision }).then(
    ({ entries }) => entries.map((entry) => entry.text()),
    (error: unknown) => (String(error).includes('has become one') ? String(error) : Promise.reject(error)),
  );

function fileWith(name: string, text: string): string {
  const folder = scratchDirectory();
  writeFileSync(join(folder, name), text);
  return folder;
}

/** `revision` is an earlier one, and `given` a value that nobody means as the secret. */
type Draw = { readonly revision: number; readonly given: string; readonly flag: boolean };
type Call = (config: ConfigClient, draw: Draw) => Promise<unknown>;

const SILENT: Readonly<Record<string, Call>> = {
  set: (config, { given }) => config.set(KEY, given),
  object: (config, { given, flag }) => config.set('db', { host: 'b', password: given }, { replace: flag }),
  replace: (config, { flag }) => config.set('db', flag ? { host: 'c' } : 'off', { replace: true }),
  deleteBelow: (config) => config.apply([{ key: 'db', delete: true, replace: true }]),
  deleteRange: ({ namespace }) => latchkey.kv.delete({ prefix: `config/${namespace}/db` }),
  put: ({ namespace }, { given }) => latchkey.kv.put(`config/${namespace}/${KEY}`, JSON.stringify(given)),
  http: ({ namespace }, { given }) =>
    callNode(cluster.url('n1'), 'PUT', `/v1/config/${namespace}/db`, { value: { password: given } }),
  rollout: async (config, { given }) =>
    (await config.rollout([{ key: 'db', value: { password: given } }], { stages: [], ifRunning: true })).done(),
  yaml: (config, { given, flag }) => config.import(`db: {password: '${given}'}`, { format: 'yaml', prune: flag }),
  whole: (config, { given }) => config.import(`db: {password: '${given}'}`, { format: 'yaml', depth: 1 }),
  prune: (config, { revision }) => config.import(`max: ${revision}`, { format: 'yaml', prune: true }),
  sync: ({ namespace }, { given, flag }) =>
    cli(
      'sync',
      fileWith(`${namespace}.yaml`, flag ? `db: {password: '${given}'}` : 'max: 1'),
      '--overwrite',
      '--source',
      namespace,
    ),
  rollbackAll: (config, { revision, flag }) =>
    config.rollbackAll({ toRevision: revision, ...(flag && { prefix: 'db' }) }),
  rollbackObject: (config, { revision }) => config.rollback('db', { toRevision: revision }),
  undo: (config, { revision, flag }) => config.undo(flag ? { revision } : {}),
  undoAll: ({ namespace }) => cli('undo', namespace, '--all'),
};
const SAYING: Readonly<Record<string, Call>> = {
  rotate: (config) => config.set(KEY, `hunter${(count += 1)}`, SECRET),
  importSecret: (config) => config.import(`db/password: hunter${(count += 1)}`, { format: 'yaml', secret: true }),
  delete: (config) => config.delete(KEY),
  rollbackKey: (config, { revision }) => config.rollback(KEY, { toRevision: revision }),
  undoKey: (config) => config.undo({ key: KEY }),
};

/** All that a caller without `reveal` can read. */
async function readable(config: ConfigClient, revisions: readonly number[]): Promise<string> {
  const prefix = `config/${config.namespace}/`;
  const texts: unknown[] = [
    await config.history(KEY),
    await config.history('db'),
    await config.export({ format: 'yaml' }).catch(String),
  ];
  for (const revision of revisions) {
    texts.push(await rawPast(prefix, revision), await config.diff({ fromRevision: revision }));
  }
  const { revision: end } = await config.set('end', 1);
  for await (const change of config.watch('', { fromRevision: revisions[0] ?? 1, mask: true })) {
    texts.push(change);
    if (change.revision >= end) break;
  }
  return JSON.stringify(texts);
}

it('no history changes, deletes or shows a secret without a call that says so', () => {
  const steps = fc.record({
    name: fc.constantFrom(...Object.keys(SILENT), ...Object.keys(SAYING), ...Object.keys(SAYING)),
    back: fc.nat(),
    given: fc.constantFrom('changeme', '${DB_PASSWORD}', ''),
    flag: fc.boolean(),
  });
  const starts = fc.constantFrom('secret', 'plain', 'field');
  return fc.assert(
    fc.property(starts, fc.array(steps, { minLength: 4, maxLength: 10 }), async (start, history) => {
      const config = newConfig();
      const revisions = [(await config.set('max', 0)).revision];
      if (start === 'plain') revisions.push((await config.set(KEY, 'hunter')).revision);
      if (start === 'field') revisions.push((await config.set('db', { host: 'a', password: 'hunter' })).revision);
      const object = start === 'field' ? [{ key: 'db', value: { host: 'a' } }] : [];
      revisions.push((await config.apply([...object, { key: KEY, value: 'hunter', ...SECRET }])).revision);
      for (const { name, back, ...draw } of history) {
        const before = await config.get(KEY, REVEAL);
        const revision = revisions[back % revisions.length] ?? 0;
        const told = await (SILENT[name] ?? SAYING[name])?.(config, { ...draw, revision }).catch((error: unknown) => {
          expect(error).toMatchObject({ code: expect.not.stringMatching('INTERNAL') });
          return String(error);
        });
        const after = await config.get(KEY, REVEAL);
        if (name in SILENT) expect(after, name).toEqual(before);
        else if (after !== null) expect(after).toMatchObject({ secret: true, value: expect.stringMatching(/^hunter/) });
        expect(JSON.stringify([told, await config.getAll()]), name).not.toMatch(/hunter|"password":"(changeme|\$)/);
        revisions.push((await config.diff({ fromRevision: revision })).revision);
      }
      expect(await readable(config, [...new Set(revisions)])).not.toContain('hunter');
    }),
    { numRuns: 60 },
  );
});

it('an import leaves a secret alone, and a rollback restores the rest', async () => {
  const config = newConfig();
  const { revision } = await config.apply([
    { key: 'max', value: 1 },
    { key: KEY, value: 'revoked', ...SECRET },
  ]);
  await config.apply([
    { key: KEY, value: 'new', ...SECRET },
    { key: 'apiKey', value: 'newer', ...SECRET },
  ]);
  const values = async () => (await config.getAll('', REVEAL)).map(({ value }) => value);
  for (const secret of [false, true])
    for (const text of ['DB_PASSWORD=${DB_PASSWORD}', 'DB_PASSWORD=', ...(secret ? [] : ['DB_PASSWORD=changeme'])])
      await expect(config.import(text, { format: 'env', secret })).rejects.toThrow('db/password is');
  const notes = [{ code: 'SECRET_KEPT', keys: ['apiKey', KEY] }];
  expect(await config.import('max: 2', { format: 'yaml', prune: true })).toMatchObject({ notes });
  expect(await values()).toEqual(['newer', 'new', 2]);
  expect(await config.rollbackAll({ toRevision: revision })).toMatchObject({ notes });
  expect(await values()).toEqual(['newer', 'new', 1]);
});

it('a plain value follows a deleted secret only on request', async () => {
  const config = newConfig();
  await config.set(KEY, 'hunter2', SECRET);
  await config.delete(KEY);
  await expect(config.set(KEY, 'hunter2')).rejects.toThrow('--no-secret');
  await config.set(KEY, 'a', { secret: false });
  await config.set(KEY, 'b');
  expect((await config.get(KEY))?.value).toBe('b');
});

it('the plain past of a secret needs reveal', async () => {
  const config = newConfig();
  const { revision } = await config.set(KEY, 'hunter2');
  await config.set(KEY, 'hunter2', SECRET);
  expect(await readable(config, [revision])).not.toContain('hunter2');
  expect(await config.history(KEY, REVEAL)).toMatchObject([{ value: 'hunter2' }, { value: 'hunter2' }]);
});

it('a raw read of the plain past of a secret fails, and gives no other value', async () => {
  const config = newConfig();
  const key = `config/${config.namespace}/${KEY}`;
  const { revision } = await config.set(KEY, 'hunter2');
  const sealed = await config.set(KEY, 'other', SECRET);
  await config.set(KEY, 'third', SECRET);
  const message = expect.stringContaining('config history --reveal');
  const { kv } = latchkey;
  await expect(kv.get(key, { revision })).rejects.toMatchObject({ code: 'SECRET_UNAVAILABLE', message });
  for (const read of [() => kv.range({ key }, { revision }), () => kv.scan({ key }, { revision }).next()])
    await expect(read()).rejects.toMatchObject({ code: 'COMPACTED', message });
  const get = (path: string) => callNode(cluster.endpoints[0] ?? '', 'GET', `/v1/${path}revision=${revision}`);
  expect(await get(`kv/${encodeURIComponent(key)}?`)).toMatchObject({ status: 409, body: { message } });
  expect(await get(`${key}?reveal=true&`)).toMatchObject({ status: 200, body: { value: 'hunter2' } });
  expect((await kv.get(key, { revision: sealed.revision }))?.text()).toMatch(/^latchkey:secret:/);
  expect((await kv.range({ key }, { revision, keysOnly: true })).count).toBe(1);
});

it('a raw watch over HTTP fails in a replay of the plain past of a secret, and skips it when it resumes', async () => {
  const config = newConfig();
  const { revision } = await config.set(KEY, 'hunter2');
  const sealed = await config.set(KEY, 'other', SECRET);
  const firstEvent = async (headers: Record<string, string>): Promise<string> => {
    const query = `prefix=config/${config.namespace}/&fromRevision=${revision}`;
    const { body } = await fetch(`${cluster.endpoints[0]}/v1/watch?${query}`, { headers });
    let text = '';
    for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? [])
      if (/data: .*\n/.test((text += chunk))) break;
    return /data: (.*)/.exec(text)?.[1] ?? '';
  };
  expect(JSON.parse(await firstEvent({}))).toMatchObject({ code: 'COMPACTED', details: { compactRevision: revision } });
  const resumed = await firstEvent({ 'last-event-id': String(revision - 1) });
  expect(JSON.parse(resumed)).toMatchObject({ type: 'put', revision: sealed.revision });
});

it('a copy through a file keeps its secrets secret, or fails', () => {
  const copies = fc.record({
    secret: fc.constantFrom<[string, unknown]>(
      [KEY, 'hunter2'],
      ['apiKey', 'hunter2'],
      ['pin/é', '123456'],
      ['smtp', { auth: { password: 'hunter2' } }],
    ),
    plain: fc.constantFrom<[string, unknown]>(['db/host', 'shown'], ['db', { host: 'shown' }]),
    format: fc.constantFrom(...FORMATS),
  });
  return fc.assert(
    fc.property(copies, async ({ secret: [key, value], plain, format }) => {
      const [source, target] = [newConfig(), newConfig()];
      await source.apply([
        { key: plain[0], value: plain[1] },
        { key: 'max', value: 'seven' },
        { key, value, ...SECRET },
      ]);
      await expect(target.import(await source.export({ format }), { format })).rejects.toThrow('only a placeholder');
      const file = await source.export({ format, reveal: true });
      expect((await source.import(file, { format, prune: true })).changes).toEqual([]);
      const told = await target.import(file, { format });
      const shown = JSON.stringify([told, await target.getAll()]);
      expect([/hunter2|123456/.test(shown), shown.includes('seven')]).toEqual([false, true]);
      expect(JSON.stringify(await target.getAll('', REVEAL))).toMatch(/hunter2|"123456"/);
    }),
    { numRuns: 60 },
  );
});

it.each(['123456', 'true', 'null', '1e5'])('the secret %s stays text, and is printed only on request', async (text) => {
  const config = newConfig();
  const path = `${config.namespace}/pin`;
  await cli('set', path, text, '--secret');
  expect((await config.get('pin', REVEAL))?.value).toBe(text);
  expect(await cli('get', path)).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining('--reveal') });
});

it("Nest's ConfigModule, which copies what its loader returns, gets no default in place of a secret", async () => {
  const { namespace } = newConfig();
  await latchkey.config(namespace).set('password', 'hunter2', SECRET);
  const loaded = await latchkeyConfigLoader({ endpoints: cluster.endpoints }, { namespace })();
  const { password = 'changeme' } = { ...loaded };
  expect(() => String(password)).toThrow('password is a secret');
});

it.each([
  [KEY, 'hunter2', KEY, 'hunter2'],
  ['db', { password: 'hunter2' }, KEY, 'hunter2'],
  [KEY, 'hunter2', 'db', { password: 'hunter2' }],
])('the plain past of %s = %j outlasts the secret %s', async (plainKey, plain, key, value) => {
  const ends: readonly ((config: ConfigClient) => Promise<unknown>)[] = [
    (config) => config.delete(key).then(() => config.purgeHistory()),
    (config) => config.set(key, 'unused', { secret: false }),
  ];
  for (const end of ends) {
    const config = newConfig();
    const { revision } = await config.set(plainKey, plain);
    await config.apply([
      ...(plainKey === key ? [] : [{ key: plainKey, delete: true as const }]),
      { key, value, ...SECRET },
    ]);
    await end(config);
    const shown = [await rawPast(`config/${config.namespace}/`, revision), await config.history(plainKey)];
    expect(JSON.stringify(shown)).not.toContain('hunter2');
  }
});

it('an import of secrets takes no variable for one, and makes no number of one', async () => {
  const config = newConfig();
  await config.set('old', 'hunter2', SECRET);
  const take = (text: string) => config.import(text, { format: 'yaml', secret: true });
  for (const text of [
    '$DB_PASSWORD',
    '$(cat password)',
    '%DB_PASSWORD%',
    '{{ .Values.password }}',
    ' ',
    'postgres://u:${PW}@h/db',
    'postgres://u:$PW@h/db',
    'Bearer ${{ secrets.KEY }}',
  ])
    await expect(take(`old: '${text}'`)).rejects.toThrow('unexpanded variable');
  for (const text of ['old: 1234', 'old: true', 'pin: 1234', 'other: 987654'])
    await expect(take(text)).rejects.toThrow('put it in quotes');
  await take('old: a$BC{1}$2b$10');
  await take('old: $ecret\npin: "1234"\nport: 5432');
  expect((await config.getAll('', REVEAL)).map(({ value }) => value)).toEqual(['$ecret', '1234', 5432]);
});

it('the CLI exports no variable with a placeholder', async () => {
  const config = newConfig();
  await config.set(KEY, 'hunter2', SECRET);
  const command = ['export', config.namespace, '--format', 'env'];
  expect(await cli(...command)).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining('--reveal') });
  expect((await cli(...command, '--reveal')).stdout).toContain('DB_PASSWORD=hunter2');
});

it.each([
  [KEY, 'hunter2', 'x'],
  ['db', { host: 'a', password: 'hunter2' }, { host: 'b' }],
])('no rollback brings back the plain past of %s after its secret has ended', async (key, plain, later) => {
  for (const isPurged of [true, false]) {
    const config = newConfig();
    const { revision: toRevision } = await config.set(key, plain);
    if (key !== KEY) await config.set(key, later);
    await config.set(KEY, 'hunter2', SECRET);
    if (isPurged) {
      await config.delete(KEY);
      await config.purgeHistory();
      await config.set(key, later);
      await config.purgeHistory();
    } else await config.set(KEY, 'x', { secret: false });
    const told = [await config.rollbackAll({ toRevision }), await config.rollback(key, { toRevision, partial: true })];
    const { entries } = await latchkey.kv.range({ prefix: `config/${config.namespace}/` });
    expect(JSON.stringify([told, entries.map((entry) => entry.text())])).not.toContain('hunter2');
    expect((await config.get(key, REVEAL))?.value).toEqual(key === KEY ? plain : { host: 'a' });
  }
});

it("a purge does not remove what conceals an object's plain past", async () => {
  const config = newConfig();
  await config.set('db', { host: 'a', password: 'hunter2' });
  await config.set('db', { host: 'b' });
  await config.set(KEY, 'hunter2', SECRET);
  await config.delete(KEY);
  await expect(config.purgeHistory(KEY)).rejects.toThrow('purge that key first');
  await config.purgeHistory('db');
  await config.purgeHistory(KEY);
  expect(await config.history('db', REVEAL)).toMatchObject([{ value: { host: 'b' } }]);
});

it('a sync does not show the plain past of a secret as the base of a hand edit', async () => {
  const config = newConfig();
  const sync = (text: string) =>
    cli('sync', fileWith(`${config.namespace}.yaml`, text), '--source', config.namespace, '--json');
  await sync('password: hunter2');
  await config.set('password', 'hunter2', SECRET);
  await config.set('password', 'by hand', { secret: false });
  const told = JSON.stringify(await sync('password: other'));
  expect(told).toContain('by hand');
  expect(told).not.toContain('hunter2');
});

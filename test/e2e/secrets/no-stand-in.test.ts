// The law: a program gets the secret or an error, never a stand-in.
import { inspect } from 'node:util';
import { IsOptional, IsString } from 'class-validator';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import type { ConfigClient, Latchkey, LiveOptions } from '@latchkey/sdk';
import { createTestCluster, type TestCluster } from '@latchkey/testing';

const REFUSAL = 'db/password is a secret; read it with reveal: true';
let cluster: TestCluster;
let latchkey: Latchkey;
let count = 0;

beforeAll(async () => {
  cluster = await createTestCluster({ nodes: 1 });
  latchkey = await cluster.connect();
});
afterAll(() => cluster.close());

async function namespaceWith(password: { readonly secret: boolean }): Promise<ConfigClient> {
  const config = latchkey.config(`app${(count += 1)}`);
  await config.apply([
    { key: 'db', value: { host: 'a' } },
    { key: 'db/password', value: 'correct-horse', ...password },
  ]);
  return config;
}

class Required {
  @IsString() password!: string;
}
class Defaulted {
  @IsOptional() password = 'changeme';
}

it.each<[string, LiveOptions<object>]>([
  ['a schema', { validate: z.object({ password: z.string().min(8) }) }],
  ['a schema with a default', { validate: z.object({ password: z.string().default('changeme') }) }],
  ['a class', { validate: Required }],
  ['a class with a default', { validate: Defaulted }],
  ['apply', { apply: (value) => Object(value).password }],
])('a service that uses a secret in %s does not start without reveal', async (_name, options) => {
  const config = await namespaceWith({ secret: true });
  for (const view of [config, latchkey.layers(['base', config.namespace])]) {
    await expect(view.live('db', options)).rejects.toThrow(REFUSAL);
    using live = await view.live('db', { ...options, reveal: true });
    expect(live.value).toMatchObject({ password: 'correct-horse' });
  }
});

it('a running service keeps its password when that becomes secret, and one that does not use it goes on', async () => {
  const config = await namespaceWith({ secret: false });
  const applied = new Set<string>();
  using user = await config.live<{ password: string }>('db', { apply: ({ password }) => applied.add(password) });
  user.on('error', () => undefined);
  using plain = await config.live<{ host: string; password: string }>('db');
  using strict = await config.live('db', { validate: z.object({ host: z.string() }) });
  await config.set('db/password', 'battery-staple', { secret: true });
  const { revision } = await config.set('db', { host: 'b' });
  await Promise.all([user, plain, strict].map((live) => live.sync(revision)));
  expect([[...applied], user.value.password]).toEqual([['correct-horse'], 'correct-horse']);
  expect([plain.value.host, JSON.stringify(strict.value)]).toEqual(['b', '{"host":"b"}']);
  expect(() => plain.value.password).toThrow(REFUSAL);
});

it('a read of a secret fails, and a list or a watch gives a value that cannot be used', async () => {
  const config = await namespaceWith({ secret: true });
  for (const view of [config, latchkey.layers(['base', config.namespace])]) {
    await expect(view.get('db/password')).rejects.toMatchObject({ code: 'SECRET_UNAVAILABLE', message: REFUSAL });
    const merged = (await view.get<{ host: string }>('db'))?.value;
    expect(merged?.host).toBe('a');
    const watch = view.watch<string>('db/password');
    await watch.opened;
    await config.set('db/password', 'battery-staple', { secret: true });
    const { value: change } = await watch.next();
    await watch.return?.();
    const [entry] = await view.getAll<string>('db/password');
    for (const value of [entry?.value, change?.value, change?.previous]) {
      expect(() => `${value}`).toThrow(REFUSAL);
      expect(() => value?.length).toThrow(REFUSAL);
      expect([JSON.stringify(value), inspect(value)]).toEqual([
        expect.stringContaining(REFUSAL),
        '[secret db/password]',
      ]);
    }
    for (const value of [entry?.value, { nested: entry?.value }, JSON.parse(JSON.stringify([entry?.value]))])
      await expect(config.set('copy', value)).rejects.toThrow(REFUSAL);
  }
});

it.each<[string, LiveOptions<object>]>([
  ['no validator', {}],
  ['a schema that keeps unknown fields', { validate: z.object({ db: z.looseObject({ host: z.string() }) }) }],
  ['a schema that freezes', { validate: z.object({ db: z.looseObject({}).readonly() }).readonly() }],
])('a copy of a value with %s has no default in place of a secret', async (_name, options) => {
  const config = await namespaceWith({ secret: true });
  await config.set('db/key', 'other', { secret: true });
  using live = await config.live('', options);
  const defaults = { host: 'localhost', password: 'changeme', key: 'changeme' };
  for (const db of [Object(live.value).db, (await latchkey.layers(['base', config.namespace]).get('db'))?.value]) {
    for (const copy of [
      { ...defaults, ...db },
      Object.assign({}, defaults, db),
      { ...defaults, ...Object.fromEntries(Object.keys(db).map((name) => [name, db[name]])) },
      { ...defaults, ...structuredClone(db) },
      { ...defaults, ...JSON.parse(JSON.stringify(db)) },
    ]) {
      expect(copy.host).toBe('a');
      for (const name of ['password', 'key']) {
        expect(() => `${copy[name]}`).toThrow(/is a secret|to primitive value/);
        expect(JSON.stringify(copy[name])).toContain(`db/${name} is a secret`);
      }
    }
    expect(() => db.password).toThrow(REFUSAL);
  }
});

class Private {
  @IsString() host!: string;
  readonly #port = 5432;
  get address(): string {
    return `${this.host}:${this.#port}`;
  }
}
class Frozen {
  declare readonly host: string;
  constructor(fields: unknown) {
    Object.freeze(Object.assign(this, fields));
  }
  get address(): string {
    return `${this.host}:5432`;
  }
}

it.each<[string, LiveOptions<{ readonly address: string }>]>([
  ['private members', { validate: Private }],
  ['frozen fields', { validate: z.unknown().transform((fields) => new Frozen(fields)) }],
])('an instance with %s works beside a secret that it does not use', async (_name, options) => {
  const config = await namespaceWith({ secret: true });
  using live = await config.live('db', options);
  expect([live.value.address, Object(structuredClone(live.value)).host]).toEqual(['a:5432', 'a']);
  expect(() => Object(live.value).password).toThrow(REFUSAL);
  expect(() => String({ password: 'changeme', ...Object(live.value) }.password)).toThrow(REFUSAL);
});

it('a copy lacks a secret that the validator would drop anyway', async () => {
  const config = await namespaceWith({ secret: true });
  using live = await config.live('db', { validate: z.object({ host: z.string() }) });
  expect({ ...live.value }).toEqual({ host: 'a' });
});

it.each<[string, unknown]>([
  ['db/password', null],
  ['db/password', ''],
  ['db/password', 'changeme'],
  ['db/password/x', 1],
  ['db', 'off'],
  ['db', { host: 'b' }],
  ['db/tls/key', null],
  ['db/tls/key/x', 1],
])('%s = %j in a later layer hides a secret only on request', async (key, value) => {
  const base = await namespaceWith({ secret: true });
  await base.set('db/tls', { key: 'k' }, { secret: true });
  const later = latchkey.config(`${base.namespace}-later`);
  using live = await latchkey.layers([base.namespace, later.namespace]).live('', { reveal: true });
  await expect.poll(async () => (await later.status()).instances, { timeout: 60_000 }).toHaveLength(1);
  await later.set('db', null);
  await later.set('db/tls/port', 1);
  await expect(later.set(key, value, { force: true })).rejects.toThrow('would hide a secret');
  expect(live.value).toMatchObject({ db: { password: 'correct-horse', tls: { key: 'k' } } });
  await later.set(key, value, { secret: false, force: true });
  await later.set(key, 'other', { force: true });
});

it('a key below a text field of a secret object is refused', async () => {
  const config = await namespaceWith({ secret: true });
  await config.set('tls', { client: { key: 'k' } }, { secret: true });
  await expect(config.set('tls/client/key/x', 1)).rejects.toThrow('would hide the secret');
  await config.set('tls/client/port', 1);
});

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
  expect(JSON.stringify([plain.value, strict.value])).toBe('[{"host":"b"},{"host":"b"}]');
  expect(() => plain.value.password).toThrow(REFUSAL);
});

it('a read of a secret fails, and a list or a watch gives a value that cannot be used', async () => {
  const config = await namespaceWith({ secret: true });
  for (const view of [config, latchkey.layers(['base', config.namespace])]) {
    await expect(view.get('db/password')).rejects.toMatchObject({ code: 'SECRET_UNAVAILABLE', message: REFUSAL });
    const merged = (await view.get<{ host: string }>('db'))?.value;
    expect(JSON.stringify(merged)).toBe('{"host":"a"}');
    const watch = view.watch<string>('db/password');
    await watch.opened;
    await config.set('db/password', 'battery-staple', { secret: true });
    const { value: change } = await watch.next();
    await watch.return?.();
    const [entry] = await view.getAll<string>('db/password');
    for (const value of [entry?.value, change?.value, change?.previous]) {
      expect(() => `${value}`).toThrow(REFUSAL);
      expect(() => value?.length).toThrow(REFUSAL);
      expect([JSON.stringify({ value }), inspect(value)]).toEqual(['{}', '[secret db/password]']);
    }
    await expect(config.set('copy', entry?.value)).rejects.toThrow(/JSON|secret/);
  }
});

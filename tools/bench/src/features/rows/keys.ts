import type { Latchkey } from '@latchkey/sdk';
import type { Feature } from '../feature.js';
import type { Scene } from '../scene.js';

/** Stores as many keys as the size, of 256 bytes unless `bytes` says otherwise. */
export async function storeKeys(scene: Scene, bytes = 256): Promise<Latchkey> {
  const client = await scene.client();
  await scene.fill((key) => client.kv.put(key, key.padEnd(bytes, '.')));
  scene.defer(() => client.kv.delete({ prefix: `${scene.name}/` }));
  return client;
}

export const KEYS: readonly Feature[] = [
  [
    'put',
    'Put # bytes',
    10_000,
    async (scene) => {
      const [{ kv }, value] = [await scene.client(), 'x'.repeat(scene.size)];
      return {
        sdk: () => kv.put(scene.name, value),
        http: () => scene.http(`PUT /v1/kv/${scene.name}`, { value }),
        cli: () => scene.cli(`kv put ${scene.name} ${value}`),
      };
    },
  ],
  [
    'range',
    'Read # keys',
    1_000,
    async (scene) => {
      const [{ kv }, prefix] = [await storeKeys(scene, 100), `${scene.name}/`];
      return {
        expected: String(scene.names().at(-1)),
        sdk: async () => (await kv.range({ prefix })).entries.at(-1)?.key,
        http: () => scene.http(`GET /v1/kv?prefix=${prefix}`),
        cli: () => scene.cli(`kv range ${prefix}`),
      };
    },
  ],
  [
    'watch',
    'Watch # past changes',
    1_000,
    async (scene) => {
      const [prefix, last] = [`${scene.name}/`, String(scene.names().at(-1))];
      const { revision: fromRevision } = await (await scene.client()).kv.put(scene.name, '');
      const { kv } = await storeKeys(scene);
      return {
        sdk: async () => {
          for await (const { key } of kv.watch({ prefix }, { fromRevision })) if (key === last) return;
        },
        http: async () => {
          for await (const chunk of await scene.stream(`GET /v1/watch?prefix=${prefix}&fromRevision=${fromRevision}`))
            if ((chunk as Buffer).includes(last)) return;
        },
        cli: () => scene.cliPrints(`kv watch ${prefix} --from-revision ${fromRevision}`, last),
      };
    },
  ],
];

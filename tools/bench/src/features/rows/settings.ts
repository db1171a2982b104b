import { stringify } from 'yaml';
import type { ConfigClient } from '@latchkey/sdk';
import { latchkeyConfigLoader } from '../../../../../apps/sdk/src/nest/index.js';
import type { Feature, Turn } from '../feature.js';
import type { Scene } from '../scene.js';

export const FIRST_KEY = 'key000000';

const valuesOf = (scene: Scene, version: number): Record<string, string> =>
  Object.fromEntries(scene.names('key').map((key) => [key, `${key} in version ${version}`]));

const writesOf = (scene: Scene, version: number): { key: string; value: string }[] =>
  Object.entries(valuesOf(scene, version)).map(([key, value]) => ({ key, value }));

/** Stores as many settings as the size, in a namespace of the scene's name. */
export async function storeSettings(scene: Scene, namespace = scene.name, secret = false): Promise<ConfigClient> {
  const config = (await scene.client()).config(namespace);
  await config.apply(writesOf(scene, 0).map((write) => ({ ...write, secret })));
  return config;
}

/** Edits the first setting in the dashboard. Only its review and `button` are timed. */
export async function saveEdit(scene: Scene, { number, start }: Turn, button: string): Promise<string> {
  await scene.tab.visit(`config?name=${scene.name}`, FIRST_KEY);
  await scene.tab.fill(`Value of ${FIRST_KEY}`, `v${number}`);
  start();
  await scene.tab.press('Review', button);
  return scene.tab.shows('Saved as revision');
}

export const SETTINGS: readonly Feature[] = [
  [
    'get',
    'Get one of # settings',
    200,
    async (scene) => {
      const [config, expected] = [await storeSettings(scene), `${FIRST_KEY} in version`];
      return {
        expected,
        sdk: () => config.get(FIRST_KEY),
        http: () => scene.http(`GET /v1/config/${scene.name}/${FIRST_KEY}`),
        cli: () => scene.cli(`config get ${scene.name}/${FIRST_KEY}`),
        dashboard: () => scene.tab.visit(`config?name=${scene.name}/${FIRST_KEY}`, expected),
      };
    },
  ],
  [
    'set',
    'Set one of # settings',
    200,
    async (scene) => {
      const config = await storeSettings(scene);
      return {
        sdk: ({ number }) => config.set(FIRST_KEY, `v${number}`),
        http: ({ number }) => scene.http(`PUT /v1/config/${scene.name}/${FIRST_KEY}`, { value: `v${number}` }),
        cli: ({ number }) => scene.cli(`config set ${scene.name}/${FIRST_KEY} v${number}`),
        dashboard: (turn) => saveEdit(scene, turn, 'Save'),
      };
    },
  ],
  [
    'list',
    'List # settings',
    200,
    async (scene) => {
      const config = await storeSettings(scene);
      return {
        expected: FIRST_KEY,
        sdk: () => config.getAll(),
        nest: () => latchkeyConfigLoader(scene.options, { namespace: scene.name })(),
        http: () => scene.http(`GET /v1/config/${scene.name}`),
        cli: () => scene.cli(`config list ${scene.name}`),
        dashboard: () => scene.tab.visit(`config?name=${scene.name}`, FIRST_KEY),
      };
    },
  ],
  [
    'secrets',
    'Reveal # secrets',
    20,
    async (scene) => {
      const config = await storeSettings(scene, scene.name, true);
      return {
        expected: 'in version',
        sdk: async () => (await config.getAll('', { reveal: true })).map(({ value }) => value),
        nest: () => latchkeyConfigLoader(scene.options, { namespace: scene.name, reveal: true })(),
        http: () => scene.http(`GET /v1/config/${scene.name}?reveal=true`),
        cli: () => scene.cli(`config list ${scene.name} --reveal`),
      };
    },
  ],
  [
    'history',
    'History, # versions',
    100,
    async (scene) => {
      const config = (await scene.client()).config(scene.name);
      await config.setRetention({ versions: scene.size });
      await scene.fill((name) => config.set(FIRST_KEY, `value ${name}`));
      return {
        expected: 'value history',
        sdk: () => config.history(FIRST_KEY),
        http: () => scene.http(`GET /v1/config/${scene.name}/${FIRST_KEY}/history`),
        cli: () => scene.cli(`config history ${scene.name}/${FIRST_KEY}`),
        dashboard: () => scene.tab.visit(`config?name=${scene.name}/${FIRST_KEY}`, 'Roll back'),
      };
    },
  ],
  [
    'schema',
    'Change # settings under a schema',
    200,
    async (scene) => {
      const config = await storeSettings(scene);
      await config.setSchema('', { type: 'string', pattern: '^key' });
      return {
        before: ({ number }) => scene.file('changes.json', JSON.stringify(writesOf(scene, number))),
        sdk: ({ number }) => config.apply(writesOf(scene, number)),
        http: ({ number }) =>
          scene.http(`POST /v1/config/${scene.name}/-/changes`, { changes: writesOf(scene, number) }),
        cli: () => scene.cli(`config apply ${scene.name} changes.json`),
      };
    },
  ],
  [
    'import',
    'Import # settings as YAML',
    200,
    async (scene) => {
      const config = await storeSettings(scene);
      let [content, path] = ['', ''];
      return {
        before: async ({ number }) =>
          (path = await scene.file('import.yaml', (content = stringify(valuesOf(scene, number))))),
        sdk: () => config.import(content, { format: 'yaml' }),
        http: () => scene.http(`POST /v1/config/${scene.name}/-/import`, { content, format: 'yaml' }),
        cli: () => scene.cli(`config import ${scene.name} import.yaml`),
        dashboard: async ({ start }) => {
          await scene.tab.visit(`config?name=${scene.name}`, FIRST_KEY);
          await scene.tab.press('Import');
          start();
          await scene.tab.chooseFile(path);
          await scene.tab.press('Add to draft', 'Review', 'Save');
          await scene.tab.shows('Saved as revision');
        },
      };
    },
  ],
  [
    'export',
    'Export # settings as YAML',
    200,
    async (scene) => {
      const config = await storeSettings(scene);
      return {
        expected: FIRST_KEY,
        sdk: () => config.export({ format: 'yaml' }),
        http: async () => (await scene.stream(`GET /v1/config/${scene.name}/-/export?format=yaml`)).text(),
        cli: () => scene.cli(`config export ${scene.name} --format yaml`),
      };
    },
  ],
  [
    'sync',
    'Sync a change in one of # files',
    5,
    async (scene) => {
      const yaml = (version: number): string =>
        stringify({ version, ...Object.fromEntries(Array.from({ length: 40 }, (_, key) => [`key${key}`, key])) });
      const files = scene.names(`${scene.name}/${scene.name}-`).map((name) => `${name}.yaml`);
      await Promise.all(files.map((file) => scene.file(file, yaml(0))));
      const cli = (): Promise<string> => scene.cli(`config sync ${scene.name} --source ${scene.name}`);
      await cli();
      return { expected: 'version', before: ({ number }) => scene.file(String(files[0]), yaml(number)), cli };
    },
  ],
  [
    'undo',
    'Undo a change of # settings',
    200,
    async (scene) => {
      const config = await storeSettings(scene);
      let [changed, revision] = ['', 0];
      return {
        before: async ({ number }) => {
          ({ revision } = await config.apply(writesOf(scene, number)));
          const { items } = await scene.http<{ items: [{ path: string }] }>('GET /v1/browse/changes?limit=1');
          changed = items[0].path;
        },
        sdk: () => config.undo(),
        http: () => scene.http(`POST /v1/config/${scene.name}/-/undo`, { revision }),
        cli: () => scene.cli(`config undo ${scene.name}`),
        dashboard: async ({ start }) => {
          await scene.tab.visit('config', changed);
          start();
          await scene.tab.press(
            `Undo the change of ${changed}`,
            `Undo all ${scene.size} settings of this change`,
            'Undo',
          );
          await scene.tab.shows('Saved as revision');
        },
      };
    },
  ],
];

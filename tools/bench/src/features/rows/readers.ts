import { setImmediate, setTimeout } from 'node:timers/promises';
import { OpenFeature } from '@openfeature/server-sdk';
import type { LiveConfig } from '@latchkey/sdk';
import { getLiveConfigToken, LatchkeyModule } from '../../../../../apps/sdk/src/nest/index.js';
import { LatchkeyProvider } from '../../../../../apps/sdk/src/openfeature/index.js';
import type { Feature, Turn } from '../feature.js';
import type { Scene } from '../scene.js';
import { FIRST_KEY, saveEdit, storeSettings } from './settings.js';

const FLAG = {
  state: 'ENABLED',
  variants: { on: true, off: false },
  defaultVariant: 'off',
  targeting: { if: [{ ends_with: [{ var: 'email' }, '@example.com'] }, 'on', 'off'] },
};

async function startReaders(scene: Scene): Promise<void> {
  await (await scene.client()).config(scene.name).set(FIRST_KEY, 'v0');
  await scene.fill(async () => (await scene.replica()).config(scene.name).live(''));
}

export const READERS: readonly Feature[] = [
  [
    'layers',
    'Read three layers of # settings',
    200,
    async (scene) => {
      const layers = ['base', 'region', scene.name].map((name) => `${scene.name}-${name}`);
      for (const namespace of layers) await storeSettings(scene, namespace);
      const client = await scene.client();
      return {
        expected: FIRST_KEY,
        sdk: () => client.layers(layers).getAll(),
        http: () => scene.http(`GET /v1/layers?namespaces=${layers.join()}`),
        cli: () => scene.cli(`config list ${layers[2]} --layers ${layers.slice(0, 2).join()}`),
      };
    },
  ],
  [
    'live',
    'Change a live object of # settings',
    200,
    async (scene) => {
      const config = await storeSettings(scene);
      const change = async (live: LiveConfig<object>, { number, start }: Turn): Promise<void> => {
        start();
        await Promise.all([new Promise((resolve) => live.on('change', resolve)), config.set(FIRST_KEY, `v${number}`)]);
      };
      return {
        sdk: async (turn) => change(await (await scene.client()).config(scene.name).live(''), turn),
        nest: async (turn) => {
          const app = await scene.nest([], [LatchkeyModule.forFeature([{ namespace: scene.name }])]);
          await change(app.get(getLiveConfigToken(scene.name)), turn);
        },
      };
    },
  ],
  [
    'flags',
    'Change and evaluate one of # flags',
    100,
    async (scene) => {
      const client = await scene.client();
      const config = client.config(scene.name);
      await config.apply(scene.names('key').map((key) => ({ key, value: FLAG })));
      const provider = new LatchkeyProvider(client, { namespace: scene.name });
      await OpenFeature.setProviderAndWait(provider);
      scene.defer(() => OpenFeature.clearProviders());
      const flags = OpenFeature.getClient();
      return {
        sdk: async ({ number }) => {
          await config.set(FIRST_KEY, { ...FLAG, variants: { on: number, off: 0 } }, { force: true });
          while ((await flags.getNumberValue(FIRST_KEY, 0, { email: 'ada@example.com' })) !== number)
            await setImmediate();
        },
      };
    },
  ],
  [
    'check',
    'Check with # instances and save',
    10,
    async (scene) => {
      await startReaders(scene);
      const config = (await scene.client()).config(scene.name);
      const changes = ({ number }: Turn): { key: string; value: string }[] => [{ key: FIRST_KEY, value: `v${number}` }];
      const path = `/v1/config/${scene.name}/-/rollouts`;
      return {
        sdk: async (turn) => (await config.rollout(changes(turn), { stages: [] })).done(),
        http: async (turn) => {
          const { id } = await scene.http<{ id: number }>(`POST ${path}`, {
            changes: changes(turn),
            rollout: { stages: [] },
          });
          while ((await scene.http<{ phase: string }>(`GET ${path}/${id}`)).phase === 'check') await setTimeout(5);
        },
        cli: ({ number }) => scene.cli(`config set ${scene.name}/${FIRST_KEY} v${number} --if-accepted`),
        dashboard: (turn) => saveEdit(scene, turn, 'Check and save'),
      };
    },
  ],
  [
    'instances',
    'Status of # instances',
    20,
    async (scene) => {
      await startReaders(scene);
      const config = (await scene.client()).config(scene.name);
      return {
        expected: 'current',
        sdk: () => config.status(),
        http: () => scene.http(`GET /v1/config/${scene.name}/-/status`),
        cli: () => scene.cli(`config status ${scene.name}`),
        dashboard: () => scene.tab.visit(`config?name=${scene.name}&tab=instances`, 'current'),
      };
    },
  ],
];

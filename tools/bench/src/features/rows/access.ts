import type { Feature } from '../feature.js';
import { LOGIN_ROLE } from '../issuer.js';
import type { Scene } from '../scene.js';
import { FIRST_KEY } from './settings.js';

async function enableAuthentication(scene: Scene): Promise<void> {
  if (scene.stage.token !== undefined) return;
  const { token } = await scene.http<{ token: string }>('POST /v1/auth/enable', {});
  scene.stage.token = token;
  await scene.http('POST /v1/auth/roles', { name: LOGIN_ROLE });
  await scene.tab.signIn(token);
}

export const ACCESS: readonly Feature[] = [
  [
    'roles',
    'List 2,000 settings with # grants',
    12,
    async (scene) => {
      await enableAuthentication(scene);
      const writes = Array.from({ length: 2_000 }, (_, value) => ({ key: FIRST_KEY + value, value }));
      await (await scene.client()).config(scene.name).apply(writes);
      const grants = [...scene.names('other').slice(1), scene.name].map((name) => ({
        permission: 'read',
        resource: 'config',
        name,
      }));
      await scene.http(`PUT /v1/auth/roles/${scene.name}`, { grants });
      const { token } = await scene.http<{ token: string }>('POST /v1/auth/tokens', {
        identity: 'reader',
        roles: [scene.name],
      });
      const config = (await scene.client({ ...scene.options, token })).config(scene.name);
      return {
        expected: FIRST_KEY,
        sdk: () => config.getAll(),
        http: () => scene.http(`GET /v1/config/${scene.name}`, undefined, token),
        cli: () => scene.cli(`config list ${scene.name}`, { token }),
      };
    },
  ],
  [
    'sign-in',
    'Sign in, # other logins',
    30,
    async (scene) => {
      await enableAuthentication(scene);
      const { jwt, url } = scene.stage;
      const http = (): Promise<unknown> => scene.http('POST /v1/auth/login', { jwt });
      for (const _ of scene.names()) await http();
      await scene.file('jwt', jwt);
      return {
        sdk: () => scene.client({ endpoints: [url], idToken: () => jwt }),
        http,
        cli: () => scene.cli('login --id-token-file jwt'),
      };
    },
  ],
  [
    'audit',
    'Audit log of # entries',
    500,
    async (scene) => {
      await enableAuthentication(scene);
      const config = (await scene.client()).config(scene.name);
      await scene.fill((key) => config.set(key, 1));
      return {
        expected: scene.name,
        http: () => scene.http('GET /v1/audit'),
        cli: () => scene.cli('audit'),
        dashboard: () => scene.tab.visit('audit', scene.name),
      };
    },
  ],
];

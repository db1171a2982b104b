import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Grant } from '@latchkey/contracts';
import { connect, type Latchkey, type LiveOptions } from '@latchkey/sdk';
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import { z } from 'zod';
import { run } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { SecuredCluster } from '../../support/secured-cluster.js';

export const Limits = z
  .object({ min: z.int().default(1), max: z.int().max(1_000).default(10) })
  .refine(({ min, max }) => min <= max, 'min exceeds max');

/** A cluster with authentication. Each team has a folder, the namespaces `base` and `app` under its name, and narrow tokens. */
export function useTeams() {
  const root = scratchDirectory();
  let cluster: SecuredCluster;
  beforeAll(async () => {
    const settings = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}` };
    cluster = await SecuredCluster.start({ size: 1, settings });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  return async function teamOf(name: string) {
    const [base, app, folder] = [`${name}-base`, `${name}-app`, join(root, name)];
    mkdirSync(folder);
    const tokenOf = async (identity: string, ...permissions: string[]): Promise<string> => {
      const grants = permissions.map((permission) => ({ permission, resource: 'config', name: `${name}-*` }));
      return (await cluster.issue(`${identity}-${name}`, grants as Grant[])).token;
    };
    const clientOf = async (clientName: string, token: string): Promise<Latchkey> => {
      const client = await connect({ endpoints: [cluster.url], token, clientName, sessionTtlMs: 60_000 });
      onTestFinished(() => client.close());
      return client;
    };
    const tokens = { deploy: await tokenOf('deploy', 'read', 'write'), review: await tokenOf('review', 'plan') };
    const serviceToken = await tokenOf('service', 'read');
    const personToken = await tokenOf('oncall', 'read', 'write', 'reveal');
    const person = await clientOf('person', personToken);
    const variablesOf = (token: string) => ({ LATCHKEY_ENDPOINTS: cluster.url, LATCHKEY_TOKEN: token });
    const cli = async (token: string, words: string[]) => {
      const ended = await run(['config', ...words], variablesOf(token));
      return { ...ended, text: (ended.stdout + ended.stderr).replaceAll(`${name}-`, '') };
    };
    return {
      ...{ base, app, folder, person, config: person.config(app), deployVariables: variablesOf(tokens.deploy) },
      /** @param files by their names without the team's */
      commit(files: Record<string, string>): void {
        for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, `${name}-${file}`), text);
      },
      sync: (...flags: string[]) => cli(tokens.deploy, ['sync', folder, ...flags]),
      plan: (...flags: string[]) => cli(tokens.review, ['plan', folder, ...flags]),
      asReader: (command: 'plan' | 'sync') => cli(serviceToken, [command, folder]),
      deploy: (...words: string[]) => cli(tokens.deploy, words),
      byHand: (...words: string[]) => cli(personToken, words),
      stored: async (namespace = app) =>
        Object.fromEntries(
          (await person.config(namespace).getAll('', { mask: true })).map(({ key, value }) => [key, value]),
        ),
      /** An instance that reads `limits` through both layers. `seen` has every value that it has applied. */
      async serve(options: LiveOptions<object> = {}) {
        const seen: object[] = [];
        const client = await clientOf('orders', serviceToken);
        const apply = (value: object): unknown => [options.apply?.(value), seen.push(value)];
        const live = await client.layers([base, app]).live<object>('limits', { validate: Limits, ...options, apply });
        live.on('error', () => undefined);
        return { live, seen, client };
      },
    };
  };
}

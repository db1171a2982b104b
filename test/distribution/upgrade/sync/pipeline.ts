// A folder of settings, which a released command line or the current one syncs to one node.
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect, type Latchkey } from '@latchkey/sdk';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { expect } from 'vitest';
import type * as Cli from '../../../../apps/cli/src/program.js';
import { recordOutput } from '../../../support/cli.js';
import { builtFile } from '../../../support/launcher/built-file.js';
import type { Ended, Variables } from '../../../support/launcher/program.js';
import { scratchDirectory } from '../../../support/scratch.js';
import { ServerCluster } from '../../../support/server-cluster.js';
import { waitFor } from '../../../support/wait-for.js';
import { clusterVersionOf } from '../../releases.js';
import { RELEASE_0_5, type Release } from '../released-build.js';

export type Age = 'old' | 'new';
export const KEYS = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}` };

export const prepareNode = (settings: Variables = KEYS): Promise<ServerCluster> =>
  ServerCluster.prepare({ size: 1, storage: 'embedded', settings });

/** `held` is the current build at the cluster version of the `old` release. */
export async function runAs(cluster: ServerCluster, build: Age | 'held', old: Release = RELEASE_0_5): Promise<void> {
  await cluster.stop('n1');
  const version = build === 'new' ? CURRENT_BEHAVIOUR : clusterVersionOf(old);
  const settings: Variables = build === 'held' ? { LATCHKEY_MAX_CLUSTER_VERSION: String(version) } : {};
  cluster.startNode('n1', build === 'old' ? { entry: old.server } : { settings });
  await cluster.ready('n1');
  const status = (): Promise<{ clusterVersion: number }> => cluster.call('n1', '/v1/status');
  await waitFor(`cluster version ${version}`, async () => (await status()).clusterVersion === version || null, 60_000);
}

export const clientOf = ({ endpoints }: ServerCluster, open: typeof connect = connect): Promise<Latchkey> =>
  open({ endpoints, sessionTtlMs: 120_000 });

/** What a service that starts now would get, as text, so that the order counts. */
export async function viewOf(client: Latchkey, ...layers: string[]): Promise<string> {
  using live = await client.layers(layers).live('', { reveal: true });
  return JSON.stringify(live.value);
}

export class Pipeline {
  private readonly folder = scratchDirectory();

  constructor(
    private readonly cluster: ServerCluster,
    private readonly old: Release = RELEASE_0_5,
  ) {}

  commit(files: Readonly<Record<string, string>>): this {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text);
    return this;
  }

  async run(cli: Age, command: 'plan' | 'sync', ...flags: string[]): Promise<Ended> {
    const path = cli === 'old' ? join(dirname(this.old.cli), 'program.js') : builtFile('cli/apps/cli/src/program.js');
    const { runProgram } = (await import(pathToFileURL(path).href)) as typeof Cli;
    const words = ['--endpoints', this.cluster.url('n1'), 'config', command, this.folder, ...flags];
    return recordOutput((output) => runProgram(['node', 'latchkey', ...words], output));
  }

  /** Returns what it has printed. */
  async syncs(cli: Age, code: number = 0, ...flags: string[]): Promise<string> {
    const { stdout, stderr, ...ended } = await this.run(cli, 'sync', ...flags);
    expect(ended.code, `the ${cli} command line printed ${stdout}${stderr}`).toBe(code);
    return stdout + stderr;
  }
}

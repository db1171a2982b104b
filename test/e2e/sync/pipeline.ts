// A folder of settings that a command line syncs to one node, whose store outlasts a restart.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Latchkey } from '@latchkey/sdk';
import { expect } from 'vitest';
import { runCli } from '../../support/cli.js';
import type { Ended, Variables } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';

export const KEYS = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}` };

export const prepareNode = (settings: Variables = KEYS): Promise<ServerCluster> =>
  ServerCluster.prepare({ size: 1, storage: 'embedded', settings });

/** Starts the node, after a stop if it runs. */
export async function restart(
  cluster: ServerCluster,
  build?: Parameters<ServerCluster['startNode']>[1],
): Promise<void> {
  await cluster.stop('n1');
  cluster.startNode('n1', build);
  await cluster.ready('n1');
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

  constructor(private readonly cluster: ServerCluster) {}

  commit(files: Readonly<Record<string, string>>): this {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text);
    return this;
  }

  /** @param cli the entry of another build's command line */
  run(flags: readonly string[] = [], cli?: string): Promise<Ended> {
    return runCli(this.cluster.endpoints, ['config', 'sync', this.folder, '--author', 'ci', ...flags], cli);
  }

  /** Returns what it has printed. */
  async syncs(code: number = 0, flags?: readonly string[], cli?: string): Promise<string> {
    const { stdout, stderr, ...ended } = await this.run(flags, cli);
    expect(ended.code, `${cli ?? 'the command line'} printed ${stdout}${stderr}`).toBe(code);
    return stdout + stderr;
  }
}

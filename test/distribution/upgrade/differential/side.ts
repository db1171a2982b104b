import { pathToFileURL } from 'node:url';
import { vi } from 'vitest';
import type * as Sdk from '@latchkey/sdk';
import { newEncryptionKey } from '../../../../apps/cli/src/cluster/encryption-keys.js';
import type * as Cli from '../../../../apps/cli/src/program.js';
import { builtFile } from '../../../support/launcher/built-file.js';
import type { Variables } from '../../../support/launcher/program.js';
import { ServerCluster } from '../../../support/server-cluster.js';

type Build = Readonly<Record<'server' | 'sdk' | 'cli', string>>;
/** `settings` are those of the node. */
export type Setup = { readonly node: Build; readonly client: Build; readonly settings?: Variables };

export const THIS_BUILD: Build = {
  server: builtFile('server/bundle/main.js'),
  sdk: builtFile('sdk/apps/sdk/src/index.js'),
  cli: builtFile('cli/apps/cli/src/main.js'),
};

/** A node of one build, with the SDK and the CLI of the same build or another. */
export type Side = AsyncDisposable & {
  readonly url: string;
  readonly sdk: typeof Sdk;
  readonly cli: typeof Cli;
  readonly clients: readonly [Sdk.Latchkey, Sdk.Latchkey];
};

export async function startSide({ node, client, settings }: Setup): Promise<Side> {
  const sdk: typeof Sdk = await import(pathToFileURL(client.sdk).href);
  const cli: typeof Cli = await import(new URL('program.js', pathToFileURL(client.cli)).href);
  const cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
  const opened: Sdk.Latchkey[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(opened.map((each) => each.close()));
    await cluster[Symbol.asyncDispose]();
  };
  const connect = async (): Promise<Sdk.Latchkey> => {
    const made = await sdk.connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000, requestTimeoutMs: 60_000 });
    opened.push(made);
    // A plan needs the cluster version that the node raises after its election.
    await vi.waitFor(() => made.config('any').plan([{ key: 'any', value: 1, secret: true }]), 60_000);
    return made;
  };
  try {
    cluster.startNode('n1', {
      entry: node.server,
      settings: { LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey('key'), ...settings },
    });
    await cluster.leader();
    const clients = [await connect(), await connect()] as const;
    return { url: cluster.url('n1'), sdk, cli, clients, [Symbol.asyncDispose]: stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

export const revisionOfSide = async ({ clients }: Side): Promise<number> =>
  (await clients[0].kv.range({ key: 'padding' })).revision;

/** Brings the nodes to one revision, so that revisions and fencing tokens can be compared as they are. */
export async function alignRevisions(sides: readonly Side[]): Promise<number> {
  const revisions = await Promise.all(sides.map(revisionOfSide));
  const highest = Math.max(...revisions);
  for (const [index, { clients }] of sides.entries())
    for (let revision = revisions[index] ?? 0; revision < highest;)
      ({ revision } = await clients[0].kv.put('padding', ''));
  return highest;
}

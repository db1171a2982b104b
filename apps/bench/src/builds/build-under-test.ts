import type { Latchkey } from '@latchkey/sdk';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { BenchCluster } from '../bench-cluster.js';

/** `folder` is a checkout in which `npm run build` has run. */
export type Build = { readonly name: string; readonly folder: string; readonly storage: string };

/** A cluster of the nodes in a checkout's `dist`, and a client with the SDK that was built there. */
export class BuildUnderTest implements AsyncDisposable {
  private constructor(
    readonly name: string,
    readonly client: Latchkey,
    private readonly cluster: BenchCluster,
  ) {}

  static async start({ name, folder, storage }: Build): Promise<BuildUnderTest> {
    const built = (path: string) => resolve(folder, 'dist', path);
    const cluster = await BenchCluster.start({ cliEntry: built('cli/apps/cli/src/main.js'), storage });
    try {
      const { clientUrl } = await cluster.settledLeader();
      // Another build of the module that the type describes; what has changed in between shows when it is called.
      const sdk = (await import(
        pathToFileURL(built('sdk/apps/sdk/src/index.js')).href
      )) as typeof import('@latchkey/sdk');
      return new BuildUnderTest(name, await sdk.connect({ endpoints: [clientUrl] }), cluster);
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close();
    await this.cluster[Symbol.asyncDispose]();
  }
}

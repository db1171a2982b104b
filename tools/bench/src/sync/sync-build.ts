import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import * as ownSdk from '@latchkey/sdk';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { BUILT_CLI, UpCluster } from '../../../../test/support/launcher/up-cluster.js';

const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

/** Three nodes on Postgres, with the command line and the SDK of the same build. */
export class SyncBuild implements AsyncDisposable {
  private constructor(
    private readonly cluster: UpCluster,
    private readonly cliEntry: string,
    private readonly sdk: typeof ownSdk,
  ) {}

  /** @param checkout one in which `npm run build` has run; by default this one */
  static async start(checkout?: string): Promise<SyncBuild> {
    const cliEntry = checkout === undefined ? builtFile(BUILT_CLI) : resolve(checkout, 'dist', BUILT_CLI);
    const sdk: typeof ownSdk =
      checkout === undefined
        ? ownSdk
        : await import(pathToFileURL(resolve(checkout, 'dist/sdk/apps/sdk/src/index.js')).href);
    return new SyncBuild(await UpCluster.start({ cliEntry, storage: 'postgres' }), cliEntry, sdk);
  }

  connect(): Promise<ownSdk.Latchkey> {
    return this.sdk.connect({ endpoints: this.cluster.endpoints });
  }

  newFolder(name: string): string {
    const folder = join(this.cluster.data, name);
    mkdirSync(folder);
    return folder;
  }

  /** From the start of the process to its end. @throws unless it exits with 0 */
  async commandMs(...words: readonly string[]): Promise<number> {
    const options = { env: { LATCHKEY_ENDPOINTS: this.cluster.endpoints.join(',') }, maxBuffer: MAX_OUTPUT_BYTES };
    const fromMs = performance.now();
    await promisify(execFile)(process.execPath, [this.cliEntry, '--timeout', '2m', 'config', ...words], options);
    return performance.now() - fromMs;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster[Symbol.asyncDispose]();
  }
}

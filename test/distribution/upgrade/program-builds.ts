import * as currentSdk from '@latchkey/sdk';
import { CLI_ENTRY } from '../../support/cli.js';
import { importReleasedSdk, type Release } from './released-build.js';

/** What a program runs on. `node` holds the options of `startNode`. */
export type Build = {
  readonly version: string;
  readonly sdk: typeof currentSdk;
  readonly cli: string;
  readonly node: { readonly entry?: string };
};

export const CURRENT_BUILD: Build = { version: 'the current build', sdk: currentSdk, cli: CLI_ENTRY, node: {} };

export async function buildOf(release: Release): Promise<Build> {
  const { version, cli, server } = release;
  return { version, sdk: await importReleasedSdk(release), cli, node: { entry: server } };
}

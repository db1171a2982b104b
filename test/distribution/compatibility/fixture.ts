import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { VERSIONS } from '../releases.js';
import type { RecordedCall } from './http-call.js';

/** What a released cluster said about the data in its stores and its backup. */
export type Expected = {
  readonly revision: number;
  readonly stateHash: string;
  /** Of an administrator, if authentication is on. */
  readonly token?: string;
  readonly calls: readonly RecordedCall[];
};

/** A folder of fixtures. Large files are stored with `.gz` added to their name. */
export class Fixtures {
  constructor(readonly name: string) {}

  get version(): string {
    return this.name.replace(/\/.*/, '');
  }

  get isHeldBack(): boolean {
    return this.name.endsWith('/held-back');
  }

  get expected(): Expected {
    return this.json('expected.json');
  }

  path(file: string): string {
    return fileURLToPath(new URL(`fixtures/${this.name}/${file}`, import.meta.url));
  }

  has(file: string): boolean {
    return existsSync(this.path(file)) || existsSync(this.path(`${file}.gz`));
  }

  bytes(file: string): Buffer {
    const path = this.path(file);
    return existsSync(path) ? readFileSync(path) : gunzipSync(readFileSync(`${path}.gz`));
  }

  text(file: string): string {
    return this.bytes(file).toString();
  }

  json<Content>(file: string): Content {
    return JSON.parse(this.text(file)) as Content;
  }

  /** Writes the files of the store `name`, such as `n1`, to a directory. */
  copyStore(name: string, directory: string): void {
    for (const stored of readdirSync(this.path('.')).filter((file) => file.startsWith(`${name}.`))) {
      const file = stored.replace(/\.gz$/, '');
      writeFileSync(join(directory, file.slice(name.length + 1)), this.bytes(file));
    }
  }
}

/** Each has the data of a cluster on Postgres. */
export const RELEASES: readonly Fixtures[] = VERSIONS.map((version) => new Fixtures(version));
/** The only release whose public surface and replays are kept. */
export const LAST_RELEASE = new Fixtures(VERSIONS.at(-1) ?? '');
/** The releases that also have a cluster which `LATCHKEY_MAX_CLUSTER_VERSION` has held back, and at which version. */
export const HELD_BACK_AT: Readonly<Record<string, number>> = { '1.0.0': 7 };
export const POSTGRES_CLUSTERS: readonly Fixtures[] = [
  ...RELEASES,
  ...Object.keys(HELD_BACK_AT).map((version) => new Fixtures(`${version}/held-back`)),
];
/** These also have state rows and last-known-good files. */
export const RELEASES_SINCE_0_2: readonly Fixtures[] = RELEASES.slice(1);
/** The data of clusters on the embedded store. */
export const EMBEDDED_CLUSTERS: readonly Fixtures[] = RELEASES_SINCE_0_2.map(
  ({ name }) => new Fixtures(`${name}/embedded`),
);
/** The data of clusters on a plug-in that uses `storesFromKeyValue`. */
export const KEY_VALUE_CLUSTERS: readonly Fixtures[] = RELEASES.slice(2).map(
  ({ name }) => new Fixtures(`${name}/key-value`),
);
export const DAMAGED_STORES: readonly Fixtures[] = RELEASES.slice(2).map(({ name }) => new Fixtures(`${name}/damage`));
/** The databases of pairs with `LATCHKEY_STANDBY`, which also have the controls of jobs and the sources of syncs. */
export const STANDBY_STORES: readonly Fixtures[] = RELEASES.slice(5).map(({ name }) => new Fixtures(`${name}/standby`));

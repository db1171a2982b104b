import { createRequire } from 'node:module';
import { describe, expect, it } from 'vitest';
import { readSource } from './source-files.js';

type Locked = {
  readonly engines?: { readonly node?: string };
  readonly deprecated?: string;
  readonly hasInstallScript?: boolean;
};

const require = createRequire(import.meta.url);
const { satisfies } = require('semver') as { satisfies: (version: string, range: string) => boolean };
const LOCKED = Object.entries(
  (JSON.parse(readSource('package-lock.json')) as { packages: Record<string, Locked> }).packages,
);

/** The oldest of each line that CONTRIBUTING.md names. 24.11 is the first LTS release of its line, which TypeORM asks for. */
const NODE_VERSIONS = ['20.19.0', '22.13.0', '24.11.0'];

const lockedWith = (isWrong: (locked: Locked) => boolean): string[] =>
  LOCKED.filter(([, locked]) => isWrong(locked)).map(([path]) => path.split('node_modules/').at(-1) ?? path);

it.each(['README.md', 'docs/start/install.md', 'docs/start/tutorial.md'])('%s names those versions of Node', (path) => {
  // A page can name them once for a checkout, and once for a release.
  const lists = readSource(path)
    .split('<!-- release')
    .flatMap((part) => part.match(/\b\d\d\.\d+(?=\+)/g)?.join() ?? []);
  expect(new Set(lists)).toEqual(new Set([NODE_VERSIONS.map((version) => version.replace(/\.0$/, '')).join()]));
});

describe('`npm ci` warns of no package', () => {
  it.each(NODE_VERSIONS)('that does not support Node %s', (version) => {
    expect(lockedWith(({ engines }) => !satisfies(version, engines?.node ?? '*'))).toEqual([]);
  });

  it('that is deprecated', () => {
    expect(lockedWith(({ deprecated }) => deprecated !== undefined)).toEqual([]);
  });

  it('whose install script is neither allowed nor denied', () => {
    const { allowScripts = {} } = JSON.parse(readSource('package.json')) as { allowScripts?: object };
    expect(Object.keys(allowScripts)).toEqual(
      expect.arrayContaining(lockedWith((locked) => locked.hasInstallScript === true)),
    );
  });
});

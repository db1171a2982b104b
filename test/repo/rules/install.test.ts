import { globSync } from 'node:fs';
import { createRequire } from 'node:module';
import { describe, expect, it } from 'vitest';
import { readSource, ROOT } from './source-files.js';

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

const enginesOf = (path: string): string | undefined => (JSON.parse(readSource(path)) as Locked).engines?.node;
/** The oldest major version that is supported. */
const NODE = enginesOf('package.json')?.replace('>=', '');

const lockedWith = (isWrong: (locked: Locked) => boolean): string[] =>
  LOCKED.filter(([, locked]) => isWrong(locked)).map(([path]) => path.split('node_modules/').at(-1) ?? path);

describe('the Node of `engines`', () => {
  const find = (...patterns: string[]): string[] => globSync(patterns, { cwd: ROOT });

  it.each(find('apps/sdk/package.json', 'examples/*/package.json'))('is that of %s', (path) => {
    expect(enginesOf(path)).toBe(`>=${NODE}`);
  });

  it.each([
    ...find('{.,apps/sdk}/README.md', 'CONTRIBUTING.md', 'docs/start/{install,tutorial}.md'),
    ...find('{.,examples/*}/Dockerfile', '.github/workflows/{audit,ci,nightly,release}.yml'),
    ...find('tools/{bundle-cli,compile-app}.mjs'),
  ])('is the only one that %s names', (path) => {
    expect(new Set(readSource(path).match(/(?<=\bnode(?: |:|-version: )?)\d\d\b/gi))).toEqual(new Set([NODE]));
  });
});

describe('`npm ci` warns of no package', () => {
  it('that does not support the Node of `engines`', () => {
    expect(lockedWith(({ engines }) => !satisfies(`${NODE}.0.0`, engines?.node ?? '*'))).toEqual([]);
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

import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { VERSION } from '@latchkey/node-service';
import { Fixtures } from '../../distribution/compatibility/fixture.js';
import { FORMATS, isAtLeast, isLastOfItsFormats, isPrevious, seriesOf, VERSIONS } from '../../distribution/releases.js';
import { readSource, ROOT, typescriptFiles } from './source-files.js';

const FIXTURES = join(ROOT, 'test/distribution/compatibility/fixtures');
const LAST_ONLY = /\b(chart|cli|declarations|entry-points|metrics|openapi|replays|settings|socket-io|subpaths)\./;

describe('the list of releases', () => {
  it('has every earlier version of the changelog, in order, each with its formats and fixtures', () => {
    const described = readSource('CHANGELOG.md').match(/(?<=^## )\d+\.\d+\.\d+/gm) ?? [];
    expect([...new Set([...VERSIONS, VERSION])]).toEqual([...new Set([...described.toReversed(), VERSION])]);
    expect(Object.keys(FORMATS)).toEqual(expect.arrayContaining(VERSIONS.map(seriesOf)));
    expect(new Set(readdirSync(FIXTURES))).toEqual(new Set(VERSIONS));
  });

  it('has the surface and the replays of the last release only', () => {
    const files = readdirSync(FIXTURES, { recursive: true, encoding: 'utf8' }).filter((file) => LAST_ONLY.test(file));
    expect(files.filter((file) => dirname(file) !== VERSIONS.at(-1))).toEqual([]);
    expect(files).not.toEqual([]);
  });

  it('has no fixture with a path of the machine that captured it', () => {
    const fixtures = new Fixtures('.');
    const files = readdirSync(FIXTURES, { recursive: true, encoding: 'utf8' }).filter((file) => /\.[a-z]+$/.test(file));
    expect(
      files.filter((file) => /(?<![\w.])\/(home|root|tmp|Users)\//.test(fixtures.text(file.replace(/\.gz$/, '')))),
    ).toEqual([]);
  });
});

describe('the gate', () => {
  const opened = (versions: readonly string[]): string[] =>
    versions.filter((version) => isLastOfItsFormats({ version }, versions));
  const formatsOf = (versions: readonly string[]): Set<string> =>
    new Set(versions.flatMap((version) => Object.entries(FORMATS[seriesOf(version)] ?? {}).map(String)));

  it('opens every format that a release has written', () => {
    expect(formatsOf(opened(VERSIONS))).toEqual(formatsOf(VERSIONS));
  });

  it('takes a new release with the same formats in place of the one before it', () => {
    const next = `${seriesOf(VERSIONS.at(-1) ?? '')}.99`;
    const versions = [...VERSIONS, next];
    expect(opened(versions)).toEqual([...opened(VERSIONS).slice(0, -1), next]);
    expect(versions.filter((version) => isPrevious({ version }, versions))).toEqual([next]);
    expect(opened(['0.3.0', '0.4.0', '0.5.0'])).toEqual(['0.3.0', '0.5.0']);
  });
});

describe('versions', () => {
  it.each([
    ['0.3.0', '0.10.0'],
    ['0.3.9', '0.3.10'],
    ['0.10.0', '1.0.0'],
  ])('%s comes before %s', (older, newer) => {
    expect(isAtLeast({ version: newer }, older)).toBe(true);
    expect(isAtLeast({ version: older }, older)).toBe(true);
    expect(isAtLeast({ version: older }, newer)).toBe(false);
  });

  it('are nowhere compared as text', () => {
    expect(typescriptFiles().filter((path) => / [<>]=? 'v?\d+\.\d|\d\.\d+' [<>]=? /.test(readSource(path)))).toEqual(
      [],
    );
  });
});

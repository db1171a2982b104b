import { expect, it } from 'vitest';
import { readSource } from '../../repo/rules/source-files.js';
import { LAST_RELEASE } from './fixture.js';
import { INTENDED_BREAKS, mismatches, type IntendedBreak } from './intended-breaks.js';

it('has each intended break in the changelog, above the last release', () => {
  const [unreleased = ''] = readSource('CHANGELOG.md').split(`\n## ${LAST_RELEASE.version}`);
  expect(INTENDED_BREAKS.map(({ changelog }) => changelog).filter((words) => !unreleased.includes(words))).toEqual([]);
});

it('reports a break that is not listed, and a listed one that does not exist', () => {
  const intended: IntendedBreak[] = [{ surface: 'cli', changelog: 'gone', reported: ['a: removed', /^b\d: removed$/] }];
  const breaks = ['a: removed', 'b1: removed', 'b2: removed'];
  expect(mismatches('cli', breaks, intended)).toEqual([]);
  expect(mismatches('cli', [...breaks, 'aa: removed'], intended)).toEqual(['not listed: aa: removed']);
  expect(mismatches('cli', breaks.slice(1), intended)).toEqual(['no such break: a: removed']);
  expect(mismatches('cli', breaks.slice(0, 1), intended)).toEqual(['no such break: /^b\\d: removed$/']);
  expect(mismatches('sdk', breaks.slice(0, 1), intended)).toEqual(['not listed: a: removed']);
});

import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { mutate } from '../../../tools/mutation/apply-mutant.mjs';
import { MUTANTS, type Mutant } from '../../../tools/mutation/mutants.mjs';
import { SEARCHES } from '../../../tools/mutation/searches.mjs';
import { PATTERN_FLAG, verdictOf } from '../../../tools/mutation/verdict.mjs';
import { kindOf } from '../../support/suites.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const LEAST_MUTANTS = 25;

const pathsOf = ({ tests = [] }: Mutant): string[] => tests.filter((word) => !word.startsWith(PATTERN_FLAG));

/** The items under each release's heading "Safety fixes". */
function safetyFixes(): { release: string; text: string }[] {
  const [, ...sections] = readFileSync(`${ROOT}CHANGELOG.md`, 'utf8').split(/^## /m);
  return sections.flatMap((section) => {
    const [release = ''] = section.split(/\s/);
    const lists = section.split(/^#{3,} /m).filter((part) => /^safety/i.test(part));
    const items = lists.flatMap((list) => list.split(/^[-*] /m).slice(1));
    return items.map((item) => ({ release, text: item.replaceAll(/\s+/g, ' ') }));
  });
}

describe('mutants', () => {
  it('are many, and each has a name of its own', () => {
    const ids = MUTANTS.map(({ id }) => id);
    expect(ids.length).toBeGreaterThanOrEqual(LEAST_MUTANTS);
    expect(new Set(ids).size).toBe(ids.length);
  });

  it.each(MUTANTS.map((mutant) => [mutant.id, mutant] as const))('%s still fits the source', (_, mutant) => {
    const source = readFileSync(`${ROOT}${mutant.file}`, 'utf8');
    expect(mutate(mutant, source)).not.toBe(source);
  });

  it('name only test files that exist', () => {
    expect(MUTANTS.flatMap(pathsOf).filter((path) => !existsSync(ROOT + path))).toEqual([]);
  });

  it('exist for each search', () => {
    expect(SEARCHES.filter((search) => !MUTANTS.some(({ id }) => id === search.id))).toEqual([]);
  });

  it('exist for each safety fix of the changelog', () => {
    const fixes = safetyFixes();
    expect(fixes).not.toEqual([]);
    const withoutMutant = fixes.filter(
      ({ release, text }) => !MUTANTS.some(({ undoes }) => undoes?.release === release && text.includes(undoes.fix)),
    );
    expect(withoutMutant, 'add a mutant whose `undoes` quotes each; see docs/internals/verification.md').toEqual([]);
  });

  it('that undo a safety fix name files of the gate, and a release of the changelog', () => {
    const changelog = readFileSync(`${ROOT}CHANGELOG.md`, 'utf8');
    for (const mutant of MUTANTS) {
      if (mutant.undoes === undefined) continue;
      const paths = pathsOf(mutant);
      expect(paths, mutant.id).not.toEqual([]);
      expect(mutant.undoes.fix.split(' ').length, `the words that ${mutant.id} quotes`).toBeGreaterThanOrEqual(3);
      expect(
        paths.filter((path) => !path.endsWith('.test.ts') || kindOf(path) === 'release'),
        mutant.id,
      ).toEqual([]);
      expect(changelog, mutant.id).toContain(`## ${mutant.undoes.release}`);
    }
  });
});

describe('the verdict on a run', () => {
  const passed = { file: 'a.test.ts', name: 'a', state: 'passed' };
  const failed = (message: string) => ({ ...passed, state: 'failed', errors: [{ message }] });

  it.for([
    ['passed', 'tests that pass', [passed], []],
    ['failed', 'a failed assertion', [passed, failed('expected 1 to be 2')], []],
    ['unclear', 'a filter that matches nothing', [{ ...passed, state: 'skipped' }], []],
    ['unclear', 'an error outside the tests', [passed], [{ message: 'Unexpected token' }]],
    ['unclear', 'a name that is gone', [failed('leader is not defined')], []],
    ['unclear', 'a method that is gone', [failed('log.last is not a function')], []],
    ['unclear', 'a time-out', [failed('Test timed out in 5000ms.')], []],
  ] as const)('is "%s" for %s', ([state, , tests, errors]) => {
    expect(verdictOf(tests, errors).state).toBe(state);
  });
});

import { posix } from 'node:path';
import { expect, it } from 'vitest';
import { readSource } from '../rules/source-files.js';
import { FILES, readDocuments } from './documents.js';

const GUARANTEES = readSource('docs/reference/guarantees.md').split(/^### /m).slice(1);
const SIMULATOR = readDocuments(/^test\/simulator\/.*(?<!\.test)\.ts$/);

/** An invariant is checked only if the simulator imports more than its type. */
function isRun(path: string): boolean {
  if (!FILES.includes(path)) return false;
  const imported = new RegExp(`^import \\{[^}]*\\} from '.*/${posix.basename(path, '.ts')}\\.js'`, 'm');
  return path.endsWith('.test.ts') || SIMULATOR.some(({ text }) => imported.test(text));
}

/** A citation is a path in a code span, followed by parts of test titles in quotes. */
function missingTests(citations: string): string[] {
  return citations.split('; ').flatMap((citation) => {
    const path = /`(.+?)`/.exec(citation)?.[1] ?? citation;
    if (!isRun(path)) return [path];
    const titles = Array.from(citation.matchAll(/"(.+?)"/g), ([, title = '']) => title);
    return titles.filter((title) => !readSource(path).includes(title));
  });
}

it('gives each guarantee its exceptions, and tests that exist', () => {
  expect(GUARANTEES).not.toEqual([]);
  for (const text of GUARANTEES) {
    const [heading] = text.split('\n');
    expect.soft(text, heading).toMatch(/^(\*\*|\| )Except/m);
    expect.soft(missingTests(/^Tests?: ((?:.+\n)+)/m.exec(text)?.[1] ?? 'no test is cited'), heading).toEqual([]);
  }
});

it('notices a file or a title that is gone', () => {
  const citations = '`test/gone.test.ts`; `test/repo/docs/decisions.test.ts`, "indexes every decision", "is gone"';
  expect(missingTests(citations)).toEqual(['test/gone.test.ts', 'is gone']);
});

import { expect, it } from 'vitest';
import { ERROR_TRAITS, type ErrorCode } from '@latchkey/contracts';
import { errorFromBody } from '../../../apps/sdk/src/errors/latchkey-error.js';
import { readSource } from '../rules/source-files.js';
import { readDocuments } from './documents.js';
import { ERROR_CLASSES as EXPORTED } from './error-classes.js';

/** Thrown as they are, and not the SDK's to export. */
const FOREIGN = ['Error', 'TypeError', 'SyntaxError', 'ProviderFatalError'];
/** `QueueClient` catches it, and throws its `reason`. */
const INTERNAL = ['UnsettledEntry'];

const SOURCE = readDocuments(/^(apps\/sdk|libs\/testing)\/src\/(?!.*(\.test\.ts$|test-support\/)).*\.ts$/)
  .map(({ text }) => text)
  .join('\n');
const SECTION = /^## Errors\n(.*?)^## /ms.exec(readSource('docs/reference/client-behaviour.md'))?.[1] ?? '';

const namesIn = (text: string, pattern: RegExp): string[] =>
  Array.from(text.matchAll(pattern), ([, name = '']) => name);

it('exports every error class that the SDK declares, creates or throws', () => {
  const used = [/\bclass (\w+) extends \w*Error\b/g, /\bnew (\w*Error)\(/g, /\b(?:throw |reject\()new (\w+)/g].flatMap(
    (pattern) => namesIn(SOURCE, pattern),
  );
  expect(new Set(used)).toEqual(new Set([...EXPORTED, ...FOREIGN, ...INTERNAL]));
});

it('lists exactly those classes in the reference', () => {
  expect(new Set(namesIn(SECTION, /`(\w*Error)`/g))).toEqual(new Set([...EXPORTED, ...FOREIGN]));
});

it('has a troubleshooting entry for each of its own', () => {
  const entries = namesIn(readSource('docs/operate/troubleshooting/sdk-errors.md'), /^### `(\w+)`$/gm);
  expect(entries.toSorted()).toEqual(EXPORTED.toSorted());
});

it("lists each of a node's codes in the row of the class that it becomes", () => {
  for (const code of Object.keys(ERROR_TRAITS) as ErrorCode[]) {
    const { name } = errorFromBody({ code, message: '', retry: 'never', details: {} });
    const row = SECTION.split('\n').find((line) => line.startsWith('|') && line.includes(`\`${code}\``));
    expect(namesIn(row ?? '', /`(\w+Error)`/g)[0] ?? 'LatchkeyError', code).toBe(name);
  }
});

it('names only classes and codes that exist in a @throws', () => {
  const tags = namesIn(SOURCE, /@throws (.*?)\*\//gs).join('\n');
  const ownCodes = namesIn(readSource('apps/sdk/src/errors/latchkey-error.ts'), /'([A-Z_]+)'/g);
  const known = [...EXPORTED, ...FOREIGN, ...Object.keys(ERROR_TRAITS), ...ownCodes, 'JSON'];
  const named = namesIn(tags, /\b(\w*Error|[A-Z_]{4,})\b/g);
  expect(named).toContain('NO_INSTANCES');
  expect(named.filter((name) => !known.includes(name))).toEqual([]);
});

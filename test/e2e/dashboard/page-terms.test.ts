import { expect, it } from 'vitest';
import { inPageTerms } from '../../../apps/dashboard/src/api/page-terms.js';
import { readSource, typescriptFiles } from '../../repo/rules/source-files.js';

const SOURCES = /^libs\/(config\/src|node-service\/src\/(config|handlers))\/(?!.*(test|sync\/|rollouts\/|readers\/))/;
const FLAG = /[ ("]--[a-z]{2}/;
/** The page rolls back no section. */
const UNREACHABLE = 'is a section, not a key';

it("leaves none of the CLI's flags in the node's advice on settings", () => {
  const advice = typescriptFiles()
    .filter((path) => SOURCES.test(path))
    .flatMap((path) => readSource(path).split('\n'))
    .filter((line) => FLAG.test(line) && !/^\s*(\/?\*|\/\/)/.test(line) && !line.includes(UNREACHABLE))
    .map((line) => line.replaceAll(/\$\{(?!file\.advice)[^{}]*\}/g, '1'));
  expect(advice.length).toBeGreaterThan(10);
  expect(advice.map(inPageTerms).filter((line) => FLAG.test(line))).toEqual([]);
});

it('keeps a key that looks like a flag', () => {
  expect(inPageTerms('jvm/ --force: is unused')).toBe('jvm/ --force: is unused');
});

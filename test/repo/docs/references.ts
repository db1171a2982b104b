import { posix } from 'node:path';
import { anchorOf } from '../../../tools/site/pages.js';
import { readSource } from '../rules/source-files.js';
import { type Document, FILES, withoutCodeBlocks } from './documents.js';

const FAILURE_MODES = new Set(readSource('docs/internals/failure-modes.md').match(/(?<=^\| )\d+/gm));

const matches = (text: string, pattern: RegExp): string[] => text.match(pattern) ?? [];

/** True for a file or folder of the repository. `*` matches within one name. */
function exists(path: string): boolean {
  const escaped = path.replace(/\/$/, '').replace(/[^\w/*]/g, '\\$&');
  const pattern = new RegExp(`^${escaped.replaceAll('*', '[^/]*')}(/|$)`);
  return FILES.some((file) => pattern.test(file));
}

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(text: string): string[] {
  const slugs = matches(withoutCodeBlocks(text), /(?<=^#+ ).+/gm).map(anchorOf);
  return slugs.map((slug, index) => {
    const repeats = slugs.slice(0, index).filter((earlier) => earlier === slug).length;
    return repeats === 0 ? slug : `${slug}-${repeats}`;
  });
}

export function brokenLinks({ path, text }: Document): string[] {
  const prose = withoutCodeBlocks(text).replace(/`[^`\n]*`/g, '');
  return matches(prose, /(?<=\]\()(?!\w+:)[^)\s]+/g).filter((link) => {
    const [file = '', anchor] = link.split('#');
    const target = file === '' ? path : posix.join(posix.dirname(path), file);
    return !exists(target) || (anchor !== undefined && !anchorsOf(readSource(target)).includes(anchor));
  });
}

/** Repository paths in code spans that exist neither below the root nor beside the page. */
export function missingPaths({ path, text }: Document): string[] {
  return matches(text, /(?<=`)(apps|libs|test|tools|docs|examples|\.ci)\/[\w./*-]+(?=`)/g).filter(
    (cited) => !exists(cited) && !exists(posix.join(posix.dirname(path), cited)),
  );
}

/** Citations of failure modes, decisions and documents that do not exist. */
export function danglingCitations({ text }: Document): string[] {
  const modes = matches(text, /FAILURE-MODES \d+((, |–| and )\d+)*/g).filter((citation) =>
    matches(citation, /\d+/g).some((number) => !FAILURE_MODES.has(number)),
  );
  const decisions = matches(text, /\bdecision(s\/| )\d+/gi).filter(
    (citation) => !exists(`docs/internals/decisions/${citation.replace(/\D/g, '').padStart(4, '0')}-*`),
  );
  const pages = matches(text, /(?<![\w/])docs\/[\w/-]+\.md\b/g).filter((path) => !exists(path));
  // An upper-case document name, followed by its extension or a section.
  const names = matches(text, /\b[A-Z][A-Z-]{4,}(?=\.md\b|,? (§|S\d|invariant \d|phase \d))/g).filter(
    (name) => !FILES.some((file) => posix.basename(file) === `${name}.md`),
  );
  return [...modes, ...decisions, ...pages, ...names];
}

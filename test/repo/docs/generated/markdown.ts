import { execFileSync } from 'node:child_process';
import { ROOT } from '../../rules/source-files.js';

const SECTION = /^(<!-- generated: (\S+) -->\n).*?^(<!-- end generated -->)$/gms;
const NOTICE = '<!-- Do not edit: `npm run docs:reference` writes this from test/repo/docs/generated. -->';

export const code = (text: string): string => `\`${text}\``;

export function table(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return [headings, headings.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');
}

/**
 * Puts each section between its markers in the text of a page, and formats the page.
 * @throws Error unless the page has exactly one pair of markers for each section, in the same order
 */
export function withSections(path: string, text: string, sections: Readonly<Record<string, string>>): string {
  const marked = Array.from(text.matchAll(SECTION), ([, , name]) => name).join(', ');
  const wanted = Object.keys(sections).join(', ');
  if (marked !== wanted) throw new Error(`${path} has markers for [${marked}], but needs them for [${wanted}]`);
  const filled = text.replace(
    SECTION,
    (_section, start: string, name: string, end: string) => `${start}${NOTICE}\n\n${sections[name]}\n\n${end}`,
  );
  // Only the command reads the formatter's settings.
  const args = ['node_modules/oxfmt/bin/oxfmt', `--stdin-filepath=${path}`];
  return execFileSync(process.execPath, args, { cwd: ROOT, input: filled, encoding: 'utf8' });
}

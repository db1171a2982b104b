// Renders the Markdown that is written for GitHub and for the test of examples (docs/internals/writing-docs.md).
import { relative, sep } from 'node:path';
import type { MarkdownRenderer } from 'vitepress';
import { ROOT } from './pages.js';

export type Token = ReturnType<MarkdownRenderer['parse']>[number];
/** What VitePress tells a rule about the page. With `realPath`, `path` is the page's place in the site. */
export type PageEnv = { readonly path: string; readonly realPath?: string };

/** Code comes first, so that a comment in an example stays. */
const CODE_OR_COMMENT = /(^ *```.*?^ *```$|`[^`\n]+`)|<!--.*?-->/gms;
/** Pages whose `text` blocks are usage lines or diagrams. */
const WITHOUT_OUTPUT = /^docs\/(reference\/commands\.md|internals\/)/;
/** A table with a longer cell holds prose, which is unreadable in the narrow columns of a phone. */
const SHORT_CELL_LENGTH_MAX = 40;

export const sourceOf = (env: PageEnv): string => relative(ROOT, env.realPath ?? env.path).replaceAll(sep, '/');

export const listsMessages = (path: string): boolean => path.includes('/troubleshooting/');

/** Leaves out comments, and keeps text that VitePress would take for an emoji or a Vue expression. */
export function plainText(md: MarkdownRenderer): void {
  md.disable('emoji');
  md.core.ruler.after('normalize', 'comments', (state) => {
    state.src = state.src.replace(CODE_OR_COMMENT, '$1');
  });
  const render = md.renderer.render.bind(md.renderer);
  md.renderer.render = (...args) => render(...args).replace(/\{(?=\{)/g, '&#123;');
}

/** Shows a block's `file=` as its title, labels output, and drops the other words after the language. */
export function codeBlocks(md: MarkdownRenderer): void {
  const { fence } = md.renderer.rules;
  if (fence === undefined) throw new Error('the Markdown renderer has no rule for code blocks');
  md.renderer.rules.fence = (...args) => {
    const [tokens, index, , env] = args;
    // A rule gets the index of its own token, and the page's environment without a type.
    const token = tokens[index] as Token;
    const page = sourceOf(env as PageEnv);
    const [language = '', ...words] = token.info.trim().split(/ +/);
    const file = words.find((word) => word.startsWith('file='))?.slice('file='.length);
    const isOutput = language === 'text' && file === undefined && !WITHOUT_OUTPUT.test(page);
    token.info = language;
    const block = fence(...args);
    if (file !== undefined) return titled('file', md.utils.escapeHtml(file), block);
    return isOutput ? titled(listsMessages(page) ? 'output messages' : 'output', 'Output', block) : block;
  };
}

function titled(kind: string, title: string, block: string): string {
  return `<figure class="block ${kind}"><figcaption>${title}</figcaption>${block}</figure>\n`;
}

/** Marks tables of prose, and gives each cell its column's heading. On a phone, the theme shows each row as a card. */
export function tables(md: MarkdownRenderer): void {
  md.renderer.rules['table_open'] = (tokens, index) => {
    const end = tokens.findIndex(({ type }, position) => position > index && type === 'table_close');
    const table = tokens.slice(index, end);
    const texts = table.filter(({ type }) => type === 'inline').map(textOf);
    const columns = table.filter(({ type }) => type === 'th_open').length;
    for (const [position, cell] of table.filter(({ type }) => type === 'td_open').entries()) {
      if (columns > 2) cell.attrSet('data-column', texts[position % columns] ?? '');
    }
    const isProse = texts.some((text) => text.length > SHORT_CELL_LENGTH_MAX);
    return `<table tabindex="0"${isProse ? ' class="prose"' : ''}>\n`;
  };
}

const textOf = (inline: Token): string => (inline.children ?? []).map(({ content }) => content).join('');

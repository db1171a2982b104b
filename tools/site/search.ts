// The search, which runs in the browser on an index that MiniSearch builds with the site.
// VitePress sends the functions in `miniSearch` to the browser as text, so they can use nothing outside their own body.
import { posix } from 'node:path';
import type { DefaultTheme, Plugin } from 'vitepress';
import type { Entry } from './contents.js';
import { listsMessages, type PageEnv, sourceOf } from './markdown.js';
import { INDEX } from './pages.js';

/** VitePress declares it differently here than in its `MarkdownRenderer`. */
type Renderer = Parameters<NonNullable<DefaultTheme.LocalSearchOptions['_render']>>[2];

export function searchOptions(entries: readonly Entry[]): DefaultTheme.LocalSearchOptions {
  return {
    _render: (markdown, env, md) => searchableHtml(md, markdown, { env, entries }),
    miniSearch: {
      options: { tokenize, processTerm },
      searchOptions: {
        boostDocument,
        boostTerm: (term) => (/^[-@]|_/.test(term) ? 4 : 1),
        // Only the last word can be unfinished, and a long query was pasted, so it has no typing errors.
        prefix: (term, index, terms) => term.length > 2 && index >= terms.length - 2,
        fuzzy: (term, _index, terms) => (terms.length <= 4 && /^[a-z]{5,}$/.test(term) ? 0.2 : false),
        weights: { prefix: 0.1, fuzzy: 0.05 },
      },
    },
  };
}

/** Removes the theme's limit of 64 characters from the search field, which would cut off a pasted message. */
export function longQueries(): Plugin {
  return {
    name: 'long-queries',
    enforce: 'pre',
    transform: (code, id) => (id.endsWith('/VPLocalSearchBox.vue') ? code.replace('maxlength="64"', '') : undefined),
  };
}

function searchableHtml(
  md: Renderer,
  markdown: string,
  { env, entries }: { readonly env: PageEnv; readonly entries: readonly Entry[] },
): string {
  const page = sourceOf(env);
  // The index would match most queries. Its words count for the pages that they describe.
  if (page === INDEX) return '';
  const tokens = md.parse(markdown, env);
  for (const token of tokens.filter(({ type }) => type === 'fence')) {
    if (token.info.startsWith('text') && listsMessages(page)) {
      token.content = token.content.replace(/.+/g, (message) => tokenize(message).join(' '));
    }
    // This type of block skips the syntax highlighter, which is slow.
    token.type = 'code_block';
  }
  const entry = entries.find(({ path }) => path === page);
  const keywords = md.utils.escapeHtml([posix.basename(page, '.md'), entry?.title, entry?.summary].join(' '));
  return md.renderer.render(tokens, md.options, env).replace('</h1>', () => `</h1>\n${keywords}`);
}

/**
 * Splits text into words, and also keeps `LOCK_NOT_HELD`, `--if-accepted` and `@Locked` whole.
 * Without a field, the text is a query or an error message. Each run of three words is then a term too, so that a
 * pasted message finds its entry, whatever names and numbers it contains.
 */
function tokenize(text: string, field?: string): string[] {
  const plain = text.toLowerCase().replace(/&#?\w+;/g, ' ');
  const terms = (plain.match(/(--|@)?[\p{L}\d]+([_-][\p{L}\d]+)*/gu) ?? []).flatMap((name) => {
    const parts = name.match(/[\p{L}\d]+/gu) ?? [];
    // "roll-out" is also "rollout".
    return parts[0] === name ? [name] : [...parts, name.startsWith('-') ? name : name.replaceAll('-', '')];
  });
  if (field !== undefined) return terms;
  const words = plain.match(/[\p{L}\d_]+/gu) ?? [];
  // The digit keeps a phrase from matching its first word as a prefix.
  const phrases = words.slice(2).map((_, index) => `3${words.slice(index, index + 3).join('')}`.replaceAll('_', ''));
  return [...phrases, ...terms];
}

/** Drops filler words, and adds a word's stem: "restoring" finds "restore", and "election" finds "elect". */
function processTerm(term: string): string[] {
  if (/^(an?|and|are|be|do|for|how|i|in|is|it|my|of|on|or|that|the|to|with)$/.test(term)) return [];
  const stem = term.replace(/(?<=^[a-z]{3,})(ions?|ings?|ed|es|e|(?<!s)s)$/, '');
  return stem === term ? [term] : [stem, term];
}

/** Ranks pages for users above those for contributors, and the top of a page above its sections. */
function boostDocument(url: string, term: string, section?: Record<string, unknown>): number {
  if (/\/(internals\/|CHANGELOG|CONTRIBUTING)/.test(url)) return 0.25;
  if (/\/(reference\/sdk|examples)\/|\/upgrading/.test(url)) return 0.6;
  const partBoost = /\/(guide|troubleshooting)\//.test(url) ? 1.5 : 1;
  const parents = section?.['titles'];
  if (Array.isArray(parents) && parents.length > 0) return partBoost;
  // A file's name often has the word that its title avoids: cron.md is "Run a job on a schedule".
  return partBoost * (url.includes(`/${term}.html`) || url.includes(`/${term}s.html`) ? 4 : 1.5);
}

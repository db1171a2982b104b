// The search, which runs in the browser on an index that MiniSearch builds with the site.
// VitePress sends the functions in `miniSearch` to the browser as text, so they can use nothing outside their own body.
import { posix } from 'node:path';
import type { DefaultTheme, Plugin } from 'vitepress';
import type { Entry } from './contents.js';
import { listsMessages, type PageEnv, sourceOf } from './markdown.js';
import { INDEX } from './pages.js';

/** VitePress declares it differently here than in its `MarkdownRenderer`. */
type Renderer = Parameters<NonNullable<DefaultTheme.LocalSearchOptions['_render']>>[2];

/** An option, variable or metric at the start of a table's row. A query for just that name finds this row before a mention. */
const DEFINED_NAME = /<tr>\s*<td[^>]*><code>([a-z]+[A-Z_]\w+|LATCHKEY_\w+)/g;

export function searchOptions(entries: readonly Entry[]): DefaultTheme.LocalSearchOptions {
  return {
    _render: (markdown, env, md) => searchableHtml(md, markdown, { env, entries }),
    miniSearch: {
      options: { tokenize, processTerm },
      searchOptions: {
        boostDocument,
        boostTerm: (term) => (/^[-@]|_|^[12][a-z]/.test(term) ? 4 : 1),
        // Only the last word can be unfinished, and a long query was pasted, so it has no typing errors.
        prefix: (term, index, terms) => term.length > 2 && !/^[12][a-z]/.test(term) && index >= terms.length - 2,
        fuzzy: (term, _index, terms) =>
          terms.filter((each) => !/^\d/.test(each)).length <= 3 && /^[a-z]{5,}$/.test(term) ? 0.2 : false,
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
    if (token.info.startsWith('text') && page.endsWith('/commands.md')) {
      token.content = token.content.replace(/^latchkey [a-z -]+/, (usage) => tokenize(usage, 'title').join(' '));
    }
    // This type of block skips the syntax highlighter, which is slow.
    token.type = 'code_block';
  }
  const entry = entries.find(({ path }) => path === page);
  const keywords = [posix.basename(page, '.md'), entry?.title ?? '', ...(entry?.summary.split(/[,;]/) ?? [])]
    .flatMap((text) => tokenize(text, 'title'))
    .join(' ');
  const html = md.renderer.render(tokens, md.options, env).replace('</h1>', () => `</h1>\n${keywords}`);
  if (!page.startsWith('docs/reference/')) return html;
  return html.replace(DEFINED_NAME, (start, name: string) => `${start} 1${name.replaceAll('_', '')} `);
}

/**
 * Splits text into words, and also keeps `LOCK_NOT_HELD`, `--if-accepted` and `@Locked` whole.
 * In a heading or a short query, each pair of neighbours is a term too, so that "load balancer" outranks "load".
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
  if (field !== undefined && field !== 'title') return terms;
  const words = plain.match(/[\p{L}\d_]+/gu) ?? [];
  // The start of a word stands in for its stem.
  const starts = words
    .filter((word) => !/^(an?|are|for|how|is|js|of|the|to)$/.test(word))
    .map((word) => word.replace(/s$/, '').slice(0, 5));
  const pairs = starts.slice(1).map((start, index) => `2${starts[index]}${start}`.replaceAll('_', ''));
  if (field === 'title') return [...pairs, ...terms];
  // The digit keeps a phrase from matching its first word as a prefix.
  const phrases = words.slice(2).map((_, index) => `3${words.slice(index, index + 3).join('')}`.replaceAll('_', ''));
  if (words.length > 6) return [...phrases, ...terms];
  // The manual has one word for each thing. These are the words that readers bring from other tools.
  const synonyms = Object.entries({
    tls: /\bssl\b/,
    'client certificate': /\bmtls\b/,
    kubernetes: /\bk8s\b/,
    lock: /\bmutex\b/,
    'permissions roles': /\b(rbac|acls?|authorization)\b/,
    're entrance': /\breentran(t|cy)\b/,
    econnrefused: /\bconnection refused\b/,
    flags: /\btoggles?\b/,
    partitions: /\bsharding\b/,
    nest: /\bnestjs\b/,
    'any language': /\b(golang|java|ruby|php|rust|dotnet)\b/,
    tutorial: /\b(quick ?start|get(ting)? started)\b/,
    changelog: /\brelease notes\b/,
    dashboard: /\b(gui|ui)\b/,
    openapi: /\bswagger\b/,
    http: /\brest api\b/,
    postgres: /\bpostgresql\b/,
  }).flatMap(([own, pattern]) => (pattern.test(plain) ? own.split(' ') : []));
  const definition = words.length === 1 ? [`1${words.join('').replaceAll('_', '')}`] : [];
  return [...definition, ...phrases, ...pairs, ...synonyms, ...terms];
}

/** Drops filler words, and adds a word's stem: "restoring" finds "restore", and "election" finds "elect". */
function processTerm(term: string): string[] {
  if (/^(an?|and|are|be|do|for|how|i|in|is|it|much|my|of|on|or|that|the|to|what|which|with)$/.test(term)) return [];
  const stem = term.replace(/(?<=^[a-z]{3,})(ions?|ings?|ies|y|ed|es|e|(?<!s)s)$/, '');
  return stem === term ? [term] : [stem, term];
}

/** Ranks pages for users above those for contributors, and the top of a page above its sections. */
function boostDocument(url: string, term: string, section?: Record<string, unknown>): number {
  const parents = section?.['titles'];
  const isTop = !Array.isArray(parents) || parents.length === 0;
  // A file's name often has the word that its title avoids: cron.md is "Run a job on a schedule".
  const isNamed = isTop && [term, `${term}s`].some((name) => url.toLowerCase().includes(`/${name}.html`));
  if (url.includes('/internals/')) return 0.25;
  if (/\/(CHANGELOG|CONTRIBUTING)/.test(url)) return isNamed ? 4 : 0.25;
  if (/\/(reference\/sdk|examples|apps)\/|\/upgrading\.html#.*\d$/.test(url)) return 0.6;
  const partBoost = /\/(guide|troubleshooting)\//.test(url) ? 1.5 : 1;
  // Several pages can have one name, and the general one should win over Nest's.
  if (isNamed) return partBoost * (url.includes('/nest/') ? 3 : 4);
  return isTop ? partBoost * 1.5 : partBoost;
}

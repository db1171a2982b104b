// Turns the pages' links, which are relative paths in the repository, into links of the site.
import { statSync } from 'node:fs';
import { join, posix } from 'node:path';
import type { MarkdownRenderer } from 'vitepress';
import { type PageEnv, sourceOf, type Token } from './markdown.js';
import { isPage, ROOT, routeOf } from './pages.js';

export type LinkOptions = {
  readonly base: string;
  /** The address of the repository's files. Without it, a link to a source file becomes the file's path. */
  readonly sourceUrl: string | undefined;
  /** Receives the linked files that the build must copy into the site. */
  readonly downloads: Set<string>;
};

/** Files that a reader uses without a checkout. */
const DOWNLOADS = /^(docs|deploy|examples\/python)\//;

export function links(md: MarkdownRenderer, options: LinkOptions): void {
  // VitePress's own rule would look for the files at their place in the site, and change GitHub's anchors.
  delete md.renderer.rules['link_open'];
  md.core.ruler.after('inline', 'links', (state) => {
    for (const inline of state.tokens) {
      const tokens = inline.children ?? [];
      for (const [index, token] of tokens.entries()) {
        if (token.type !== 'link_open') continue;
        // The Markdown library does not type the page's environment.
        const sourcePath = rewrite(token, sourceOf(state.env as PageEnv), options);
        if (sourcePath !== undefined) replaceWithPath(md, tokens.slice(index), sourcePath);
      }
    }
  });
}

/** Points the link to its target in the site. If the site has none, returns the target's path in the repository. */
function rewrite(link: Token, page: string, { base, sourceUrl, downloads }: LinkOptions): string | undefined {
  const href = link.attrGet('href') ?? '';
  if (/^(#|\w+:)/.test(href)) return undefined;
  const [file = '', anchor] = href.split('#');
  const hash = anchor === undefined ? '' : `#${anchor}`;
  const path = posix.join(posix.dirname(page), decodeURI(file));
  const stats = statSync(join(ROOT, path), { throwIfNoEntry: false });
  // A missing file keeps its link, so that the check of the built site reports all dead links together.
  if (isPage(path) || stats === undefined) {
    link.attrSet('href', base + routeOf(path) + hash);
  } else if (stats.isFile() && DOWNLOADS.test(path)) {
    downloads.add(path);
    link.attrSet('href', base + path);
    link.attrSet('download', posix.basename(path));
  } else if (sourceUrl !== undefined) {
    link.attrSet('href', `${sourceUrl.replace(/\/$/, '')}/${path}${hash}`);
  } else {
    return path;
  }
  return undefined;
}

/** Keeps the link's text, and adds the path unless the text is that path. @param tokens from the link's opening on */
function replaceWithPath(md: MarkdownRenderer, tokens: readonly Token[], path: string): void {
  // The parser closes every link, so these tokens exist.
  const [open, text] = tokens as [Token, Token];
  const close = tokens.find(({ type }) => type === 'link_close') as Token;
  const isPath = text.content.replace(/\/$/, '') === path.replace(/\/$/, '');
  if (isPath) Object.assign(text, { type: 'code_inline', tag: 'code' });
  Object.assign(open, { type: 'html_inline', content: '' });
  Object.assign(close, { type: 'html_inline', content: isPath ? '' : ` (<code>${md.utils.escapeHtml(path)}</code>)` });
}

// The VitePress configuration of the manual's site. docs/internals/writing-docs.md describes the commands and variables.
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DefaultTheme, UserConfig } from 'vitepress';
import { type Entry, parseIndex, sidebarOf, topBarOf } from './contents.js';
import { deadLinks } from './dead-links.js';
import { links, type LinkOptions } from './links.js';
import { codeBlocks, plainText, tables } from './markdown.js';
import { anchorOf, CONTRIBUTORS_INDEX, INDEX, ROOT, sitePathOf, unpublished } from './pages.js';
import { longQueries, searchOptions } from './search.js';

export function siteConfig(variables: NodeJS.ProcessEnv): UserConfig<DefaultTheme.Config> {
  const linkOptions = linkOptionsOf(variables);
  const [manual, internals] = [entriesOf(INDEX), entriesOf(CONTRIBUTORS_INDEX)];
  const entries = [...manual, ...internals];
  const logo = `data:image/svg+xml;base64,${readFileSync(join(ROOT, 'apps/dashboard/src/logo.svg'), 'base64')}`;
  return {
    title: 'Latchkey',
    description: 'A distributed lock and configuration service for Node',
    head: [['link', { rel: 'icon', href: logo }]],
    base: linkOptions.base,
    srcDir: ROOT,
    srcExclude: unpublished(),
    rewrites: sitePathOf,
    outDir: join(ROOT, 'dist/site'),
    cacheDir: join(ROOT, 'node_modules/.cache/latchkey-site'),
    // One file for the sidebar's data, instead of a copy in each page.
    metaChunk: true,
    markdown: {
      // `<name>` and `{ name }` are text.
      html: false,
      attrs: { disable: true },
      anchor: { slugify: anchorOf },
      config: (md) => void md.use(plainText).use(codeBlocks).use(tables).use(links, linkOptions),
    },
    themeConfig: {
      logo,
      nav: topBarOf(manual),
      sidebar: { '/': sidebarOf(manual), '/internals/': sidebarOf(internals) },
      outline: [2, 3],
      search: { provider: 'local', options: searchOptions(entries) },
    },
    vite: {
      plugins: [longQueries()],
      // Vite would otherwise scan the dashboard for dependencies.
      optimizeDeps: { entries: [] },
      // The search index is large, and loads only with the search.
      build: { chunkSizeWarningLimit: 4_000 },
    },
    transformPageData({ filePath, frontmatter }) {
      // The theme would offer the sidebar's first page as the next one.
      if (filePath !== INDEX && !entries.some(({ path }) => path === filePath)) frontmatter['next'] = false;
    },
    buildEnd({ outDir }) {
      for (const path of linkOptions.downloads) cpSync(join(ROOT, path), join(outDir, path));
      const dead = deadLinks(outDir, linkOptions.base);
      if (dead.length > 0) throw new Error(`The site has dead links:\n${dead.join('\n')}`);
    },
  };
}

const entriesOf = (index: string): Entry[] => parseIndex(readFileSync(join(ROOT, index), 'utf8'), index);

function linkOptionsOf(variables: NodeJS.ProcessEnv): LinkOptions {
  const path = variables['DOCS_BASE'] ?? '';
  const sourceUrl = variables['DOCS_SOURCE_URL'] || undefined;
  if (!/^[\w./~-]*$/.test(path) || /(^|\/)\.\.?(\/|$)/.test(path)) {
    throw new Error(`DOCS_BASE must be a path such as /latchkey/, but is "${path}"`);
  }
  if (sourceUrl !== undefined && !/^https?:\/\//.test(sourceUrl)) {
    throw new Error(`DOCS_SOURCE_URL must begin with https:// or http://, but is "${sourceUrl}"`);
  }
  return { base: `/${path}/`.replace(/\/+/g, '/'), sourceUrl, downloads: new Set() };
}

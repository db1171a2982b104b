// Checks the links of the built site. VitePress's own check ignores anchors and the sidebar.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';

/** Returns `page: link` for each link to a file or an anchor that the site in `folder` lacks. */
export function deadLinks(folder: string, base: string): string[] {
  const pages = new Map(
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.html'))
      .map((path) => [path.replaceAll(sep, '/'), readFileSync(join(folder, path), 'utf8')]),
  );

  function isAlive(page: string, href: string): boolean {
    const { pathname, hash } = new URL(href, `file://${base}${page}`);
    if (!pathname.startsWith(base)) return false;
    const path = decodeURI(pathname.replace(/\/$/, '/index.html').slice(base.length));
    if (hash === '') return existsSync(join(folder, path));
    return pages.get(path)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`) === true;
  }

  return [...pages].flatMap(([page, html]) => {
    const hrefs = new Set([...html.matchAll(/<a [^>]*?\bhref="(?!\w+:)([^"]*)"/g)].map(([, href = '']) => href));
    return [...hrefs].filter((href) => !isAlive(page, href)).map((href) => `${page}: ${href}`);
  });
}

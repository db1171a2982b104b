// Which Markdown files of the repository are pages of the site, and their addresses. Paths are relative to the root.
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
export const INDEX = 'docs/README.md';
export const CONTRIBUTORS_INDEX = 'docs/internals/README.md';

/** The manual, and the files and folders that it links to. */
const PUBLISHED = ['docs', 'apps', 'deploy', 'examples', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md'];

export function isPage(path: string): boolean {
  return path.endsWith('.md') && PUBLISHED.includes(path.split('/')[0] ?? '');
}

/** Glob patterns for the rest of the repository. */
export function unpublished(): string[] {
  return readdirSync(ROOT)
    .filter((name) => !PUBLISHED.includes(name))
    .flatMap((name) => [name, `${name}/**`]);
}

/** A page's path within the site: `docs` is the top folder, and a README is the index of its folder. */
export function sitePathOf(path: string): string {
  return path.replace(/^docs\//, '').replace(/(?<=^|\/)README\.md$/, 'index.md');
}

/** A page's address below the base path, such as `guide/locks.html`. */
export function routeOf(path: string): string {
  return sitePathOf(path)
    .replace(/(?<=^|\/)index\.md$/, '')
    .replace(/\.md$/, '.html');
}

/** The anchor that GitHub gives to a heading. Links in the pages use these, so that they also work in the repository. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\d _-]/gu, '')
    .replaceAll(' ', '-');
}

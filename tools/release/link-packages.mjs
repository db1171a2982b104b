// Replaces the relative links that would be dead in a package or on its registry page. The site must have been built.
// A link leads to the site if that has its target, because the repository's pages lack the names of the release.
import { statSync } from 'node:fs';
import { posix } from 'node:path';
import { packagedPages, READMES, rewrite } from './files.mjs';
import { readNames } from './names.mjs';
import { registerTypeScript } from '../typescript-hooks.mjs';

registerTypeScript();
const { routeOf, sitePathOf } = await import('../site/pages.ts');

/** Code comes first, so that it stays as it is. */
const CODE_OR_LINK = /^ *```.*?^ *```$|`[^`\n]+`|(!\[[^\]]*)?\]\((?!\w+:|#)([^)#\s]+)/gms;

const { REPOSITORY_URL, SITE_URL, VERSION } = readNames();

for (const page of packagedPages()) {
  rewrite(page, (text) =>
    text.replace(CODE_OR_LINK, (match, image, link) => {
      if (link === undefined) return match;
      const target = posix.join(posix.dirname(page), link);
      if (!READMES.includes(page) && /^(docs\/|CHANGELOG\.md$)/.test(target)) return match;
      return `${image ?? ''}](${addressOf(target, image === undefined ? 'blob' : 'raw')}`;
    }),
  );
}

/**
 * @param {string} path in the repository
 * @param {'blob' | 'raw'} view how the repository is to show it
 * @returns {string}
 */
function addressOf(path, view) {
  const built = posix.join('dist/site', sitePathOf(path).replace(/\.md$/, '.html'));
  if (statSync(built, { throwIfNoEntry: false })?.isFile()) return `${SITE_URL}/${routeOf(path)}`;
  return `${REPOSITORY_URL}/${view}/v${VERSION}/${path}`;
}

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createMarkdownRenderer, disposeMdItInstance } from 'vitepress';
import { describe, expect, it } from 'vitest';
import { parseIndex, sidebarOf, topBarOf } from '../../../../tools/site/contents.js';
import { deadLinks } from '../../../../tools/site/dead-links.js';
import { searchOptions } from '../../../../tools/site/search.js';
import { siteConfig } from '../../../../tools/site/site-config.js';
import { scratchDirectory } from '../../../support/scratch.js';
import { ROOT } from '../../rules/source-files.js';

const PAGE = { path: join(ROOT, 'docs/guide/page.md'), relativePath: 'docs/guide/page.md', cleanUrls: false };
const fenced = (info: string, code: string): string => `\`\`\`${info}\n${code}\n\`\`\`\n`;

function renderer(variables: NodeJS.ProcessEnv = {}): ReturnType<typeof createMarkdownRenderer> {
  // VitePress would return the previous renderer.
  disposeMdItInstance();
  const { markdown, base } = siteConfig({ DOCS_BASE: 'manual', ...variables });
  return createMarkdownRenderer(ROOT, markdown, base);
}

const md = await renderer();
const render = (markdown: string): string => md.render(markdown, { ...PAGE });

describe('a page of the site', () => {
  it('leaves a hidden block out of the page and the search index, and keeps a comment in an example', async () => {
    const markdown = `# Title\n\n<!--\n${fenced('sh', 'hidden\n\nhidden')}-->\n\n${fenced('text', '<!-- shown -->')}`;
    for (const html of [render(markdown), await searchOptions([])._render?.(markdown, { ...PAGE }, md as never)]) {
      expect(html).not.toContain('hidden');
      expect(html).toContain('shown');
    }
  });

  it('keeps text that looks like HTML, a Vue expression, an emoji or an attribute', () => {
    expect(render('<name> {{ a }} `{{{ b }}}` :id: { c }')).toBe(
      '<p>&lt;name&gt; &#123;{ a }} <code>&#123;&#123;{ b }}}</code> :id: { c }</p>\n',
    );
  });

  it.each([
    ['js file=report.mjs terminal=1', 'report.mjs'],
    ['text file=notes.txt', 'notes.txt'],
    ['text terminal=1', 'Output'],
    ['sh exit=1', undefined],
  ])('gives the block %j the title %j, and highlights no line', (info, title) => {
    const html = render(fenced(info, 'first\nsecond'));
    expect(/<figcaption>(.*?)</.exec(html)?.[1]).toBe(title);
    expect(html).not.toMatch(/highlighted|terminal|exit/);
  });

  it("gives headings GitHub's anchors", () => {
    const html = render('## `LOCK_NOT_HELD`\n## 1. `--wait`, again\n## 1. `--wait`, again');
    expect(html.match(/(?<= id=")[^"]+/g)).toEqual(['lock_not_held', '1---wait-again', '1---wait-again-1']);
  });

  it.each([
    ['[a](../README.md#a_b)', '<a href="/manual/#a_b">a</a>'],
    ['[a](../../CHANGELOG.md)', '<a href="/manual/CHANGELOG.html">a</a>'],
    ['[a](../../apps/sdk/README.md)', '<a href="/manual/apps/sdk/">a</a>'],
    [
      '[a](../../deploy/monitoring/alerts.yml)',
      '<a href="/manual/deploy/monitoring/alerts.yml" download="alerts.yml">a</a>',
    ],
    ['[the build](../../tools/build.mjs)', 'the build (<code>tools/build.mjs</code>)'],
    ['[`libs/raft`](../../libs/raft)', '<code>libs/raft</code>'],
  ])('renders the link %s', (link, html) => {
    expect(render(link)).toBe(`<p>${html}</p>\n`);
  });

  it("links to a source file if the build has the repository's address", async () => {
    const withSources = await renderer({ DOCS_SOURCE_URL: 'https://git.example/blob/v1/' });
    expect(withSources.render('[a](../../tools/build.mjs)', { ...PAGE })).toContain(
      '<a href="https://git.example/blob/v1/tools/build.mjs">a</a>',
    );
  });
});

describe('the index', () => {
  it('becomes the sidebar and the top bar', () => {
    const entries = parseIndex(
      '## Guide\n- [A](a.md): one\n  two\n### Nest\n- [`<B>`](b/README.md): three\n## Operate\n- [C](../C.md): four',
    );
    const nest = { text: 'Nest', collapsed: true, items: [{ text: '&lt;B>', link: '/b/' }] };
    expect(sidebarOf(entries)).toEqual([
      { text: 'Guide', collapsed: true, items: [{ text: 'A', link: '/a.html' }, nest] },
      { text: 'Operate', collapsed: true, items: [{ text: 'C', link: '/C.html' }] },
    ]);
    expect(topBarOf(entries)).toMatchObject([
      { text: 'Guide', link: '/a.html' },
      { text: 'Operate', link: '/C.html' },
    ]);
  });

  it('is refused if an item has another form', () => {
    expect(() => parseIndex('## Guide\n- [A](a.md), [B](b.md)')).toThrow('"- [A](a.md), [B](b.md)" must have the form');
  });
});

describe('the build', () => {
  it('fails on links to a missing page or anchor, or outside the base path', () => {
    const outDir = scratchDirectory();
    const dead = ['/manual/gone.html', '/manual/guide/#gone', '#gone', '/guide/'];
    const links = [...dead, '/manual/guide/#here', 'guide/', 'https://other.example/'];
    mkdirSync(join(outDir, 'guide'));
    writeFileSync(join(outDir, 'guide/index.html'), '<h1 id="here">');
    writeFileSync(join(outDir, 'index.html'), links.map((href) => `<a class="link" href="${href}">`).join(''));
    expect(deadLinks(outDir, '/manual/')).toEqual(dead.map((href) => `index.html: ${href}`));
    expect(() => siteConfig({ DOCS_BASE: '/manual/' }).buildEnd?.({ outDir } as never)).toThrow('dead links');
  });

  it.each([
    ['DOCS_BASE', 'https://docs.example/'],
    ['DOCS_BASE', './'],
    ['DOCS_SOURCE_URL', 'git.example'],
  ])('refuses %s=%s', (name, value) => {
    expect(() => siteConfig({ [name]: value })).toThrow(`${name} must`);
  });
});

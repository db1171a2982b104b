// Reads an index, and builds a sidebar and the top bar from it.
import { posix } from 'node:path';
import type { DefaultTheme } from 'vitepress';
import { INDEX, routeOf } from './pages.js';

export type Entry = {
  readonly part: string;
  readonly group: string | undefined;
  readonly title: string;
  /** Relative to the root of the repository. */
  readonly path: string;
  readonly summary: string;
};

const FORM = '"- [Title](path.md): what it covers"';

/** Returns the list items under `## Part` and `### Group` headings, in their order. */
export function parseIndex(markdown: string, index: string = INDEX): Entry[] {
  const entries: Entry[] = [];
  let part: string | undefined;
  let group: string | undefined;
  // An item may continue on indented lines.
  for (const line of markdown.replace(/\n +/g, ' ').split('\n')) {
    if (line.startsWith('## ')) [part, group] = [line.slice('## '.length), undefined];
    if (line.startsWith('### ')) group = line.slice('### '.length);
    if (part === undefined || !line.startsWith('- ')) continue;
    const [, title, link, summary = ''] = /^- \[([^\]]+)\]\(([^)#]+\.md)\)(?:: (.*))?$/.exec(line) ?? [];
    if (title === undefined || link === undefined) throw new Error(`${index}: "${line}" must have the form ${FORM}`);
    entries.push({ part, group, title, path: posix.join(posix.dirname(index), link), summary });
  }
  if (entries.length === 0) throw new Error(`${index} lists no pages. Add ${FORM} under a "## Part" heading.`);
  return entries;
}

/** Parts and groups start collapsed. The theme opens those that contain the current page. */
export function sidebarOf(entries: readonly Entry[]): DefaultTheme.SidebarItem[] {
  const sidebar: DefaultTheme.SidebarItem[] = [];
  for (const { part, group, title, path } of entries) {
    const inPart = sectionIn(sidebar, part);
    const items = group === undefined ? inPart : sectionIn(inPart, group);
    items.push({ text: labelOf(title), link: `/${routeOf(path)}` });
  }
  return sidebar;
}

/** A link to the first page of each part, which is highlighted on all pages of the part. */
export function topBarOf(entries: readonly Entry[]): DefaultTheme.NavItem[] {
  return [...new Set(entries.map(({ part }) => part))].map((part) => {
    const routes = entries.filter((entry) => entry.part === part).map(({ path }) => `/${routeOf(path)}`);
    // A folder's index also stands for the other pages of that folder.
    const patterns = routes.map((route) => route.replace(/\.html$/, '$'));
    return { text: labelOf(part), link: routes[0] ?? '/', activeMatch: `^(${patterns.join('|')})` };
  });
}

/** Returns the items of the last section, after adding that section if it has another heading. */
function sectionIn(items: DefaultTheme.SidebarItem[], heading: string): DefaultTheme.SidebarItem[] {
  const text = labelOf(heading);
  const last = items.at(-1);
  if (last?.items !== undefined && last.text === text) return last.items;
  const section: DefaultTheme.SidebarItem[] = [];
  items.push({ text, collapsed: true, items: section });
  return section;
}

/** The theme takes a label as HTML. */
function labelOf(markdown: string): string {
  return markdown.replaceAll('`', '').replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

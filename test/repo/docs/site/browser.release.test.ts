import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { promisify } from 'node:util';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { preview, type PreviewServer } from 'vite';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parseIndex } from '../../../../tools/site/contents.js';
import { INDEX, isPage, routeOf } from '../../../../tools/site/pages.js';
import { launchChromium } from '../../../support/launch-chromium.js';
import { scratchDirectory } from '../../../support/scratch.js';
import { readSource, ROOT } from '../../rules/source-files.js';
import { CODE_COLUMNS_MAX, FILES } from '../documents.js';
import { ERROR_CLASSES } from '../error-classes.js';

const BASE = '/manual/';
const BUILD_TIMEOUT_MS = 600_000;
const DESKTOP = { viewport: { width: 1440, height: 900 } };
const PHONE = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true };
const ENTRIES = parseIndex(readSource(INDEX));
const ERRORS = 'operate/troubleshooting/errors.html';

/** What readers type, and the start of the route that has the answer. */
const ANSWERS: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    ERROR_CLASSES.map((name) => [name, `operate/troubleshooting/sdk-errors.html#${name.toLowerCase()}`]),
  ),
  'hardware requirements': 'operate/requirements.html',
  'firewall ports': 'operate/requirements.html#firewall-ports',
  'node version': 'start/install.html#nodejs-versions',
  'getting started': 'start/tutorial.html',
  sessionTtlMs: 'reference/connections.html#options',
  k8s: 'operate/kubernetes.html',
  'load balancer': 'operate/one-postgres.html',
  'high availability': 'operate/production.html',
  'lost admin token': 'reference/permissions.html#a-lost-admin-token',
  'log level': 'operate/monitoring.html#logs',
  'stuck lock': 'guide/locks/holders.html',
  'max value size': 'reference/limits.html',
  'config set': 'reference/commands.html#config-set',
};

/** Runs in the browser. Returns the links and resources of the given pages that are missing or on another host. */
const FIND_BROKEN = `async (urls) => {
  const loaded = new Map();
  const parse = async (response) => response.ok && new DOMParser().parseFromString(await response.text(), 'text/html');
  const load = (url) => loaded.get(url) ?? loaded.set(url, fetch(url).then(parse)).get(url);
  const broken = [];
  for (const url of urls) {
    for (const element of (await load(url)).querySelectorAll('[href], [src]')) {
      const target = new URL(element.getAttribute('href') ?? element.getAttribute('src'), url);
      const isOwn = target.origin === location.origin;
      if (target.protocol === 'data:' || (!isOwn && element.matches('a'))) continue;
      const page = isOwn && (await load(target.origin + target.pathname));
      const anchor = decodeURIComponent(target.hash.slice(1));
      if (!page || (anchor !== '' && !page.getElementById(anchor))) broken.push(url + ': ' + target);
    }
  }
  return broken;
}`;

let outDir: string;
let server: PreviewServer;
let browser: Browser;
let home: string;

/** A tab whose test fails on a console error, an exception, a failed request or a request to another origin. */
async function open(route: string, options: BrowserContextOptions = DESKTOP): Promise<Page> {
  const page = await browser.newPage({ reducedMotion: 'reduce', ...options });
  const problems: string[] = [];
  page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
  page.on('pageerror', (error) => problems.push(String(error)));
  page.on('request', (request) => request.url().startsWith(home) || problems.push(`request to ${request.url()}`));
  page.on('response', (response) => response.status() < 400 || problems.push(`${response.status()} ${response.url()}`));
  onTestFinished(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  await page.goto(home + route);
  await untilInteractive(page);
  return page;
}

async function untilInteractive(page: Page): Promise<void> {
  await page.waitForFunction(`document.querySelector('#app').__vue_app__ !== undefined`);
}

/** Waits until the page at `route` is shown, with its anchor, if it has one, on the screen. */
async function expectAt(page: Page, route: string): Promise<void> {
  const [file, anchor] = route.split('#');
  const title = /^# (.*)/.exec(readSource(FILES.find((path) => isPage(path) && routeOf(path) === file) ?? ''))?.[1];
  await expect.poll(() => page.url()).toBe(home + route);
  await expect.poll(() => page.locator('h1').textContent()).toContain(title?.replaceAll('`', ''));
  if (anchor === undefined) return;
  const top = async (): Promise<number> => (await page.locator(`[id="${anchor}"]`).boundingBox())?.y ?? -1;
  await expect.poll(top).toSatisfy((y: number) => y >= 0 && y < (page.viewportSize()?.height ?? 0));
}

/** Pastes the query into the search, and returns the links of the results. */
async function search(page: Page, query: string): Promise<Locator> {
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').focus();
  await page.keyboard.insertText(query);
  expect(await page.getByRole('searchbox').inputValue()).toBe(query);
  const results = page.locator('.VPLocalSearchBox a.result');
  await results.first().waitFor();
  return results;
}

const routeOfLink = async (link: Locator): Promise<string> =>
  (await link.getAttribute('href'))?.slice(BASE.length) ?? '';

/** Opens the sidebar's part and group of a page, and follows its link. */
async function followSidebar(page: Page, path: string): Promise<void> {
  const link = `a[href="${BASE}${routeOf(path)}"]`;
  const closed = page.locator(`.VPSidebarItem.collapsed:has(${link}) > .item`);
  while ((await closed.count()) > 0) await closed.first().click();
  await page.locator(`.VPSidebar ${link}`).click();
  await expectAt(page, routeOf(path));
}

describe('the site of the manual', { tags: ['chromium'] }, () => {
  beforeAll(async () => {
    outDir = scratchDirectory();
    await promisify(execFile)('npm', ['run', 'docs:build', '--', '--outDir', outDir], {
      cwd: ROOT,
      env: { ...process.env, DOCS_BASE: BASE },
    });
    server = await preview({
      configFile: false,
      // Answers 404 for a missing file, as a static host does.
      appType: 'mpa',
      base: BASE,
      build: { outDir },
      preview: { host: '127.0.0.1', port: 0 },
    });
    home = server.resolvedUrls?.local[0] ?? '';
    browser = await launchChromium();
  }, BUILD_TIMEOUT_MS);

  afterAll(async () => {
    await browser?.close();
    await server?.close();
  });

  it('has every page, with no dead link or anchor and no resource on another host', async () => {
    const built = readdirSync(outDir, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.html'));
    const routes = FILES.filter(isPage).map(routeOf);
    expect(built.map((path) => path.replace(/index\.html$/, '')).toSorted()).toEqual(
      [...routes, '404.html'].toSorted(),
    );
    const page = await open('');
    expect(await page.evaluate(`(${FIND_BROKEN})(${JSON.stringify(routes.map((route) => home + route))})`)).toEqual([]);
  });

  it.each([
    ['LOCK_NOT_HELD', /errors\.html#lock_not_held$/],
    ['LATCHKEY_LISTENER_FAILED', /sdk-warnings\.html#latchkey_listener_failed$/],
    [
      '2027-01-04 09:12:44 ERROR [InvoiceService] billing-7f9c: lock invoices/8841 is not held with fencing token 90317; nothing was written',
      /errors\.html#lock_not_held$/,
    ],
    ['--if-accepted', /^guide\/configuration\/|^reference\/.*#.*--if-accepted/],
    ['@Locked', /^guide\/nest\//],
    ['cron', /^guide\/cron\.html/],
    ['leader election', /^guide\/elections\.html/],
    ['restore backup', /^operate\/.*(backup|restore)/],
  ])('finds %s, and opens the first result', async (query, expected) => {
    const page = await open('');
    const first = (await search(page, query)).first();
    const route = await routeOfLink(first);
    expect(route).toMatch(expected);
    await first.click();
    await expectAt(page, route);
  });

  it('puts the answer first for common questions, and for each error class of the SDK', async () => {
    expect(ANSWERS).toHaveProperty('SessionLostError');
    const page = await open('');
    const first = (await search(page, 'lock')).first();
    for (const [query, route] of Object.entries(ANSWERS)) {
      // Otherwise the previous query's result could pass for this one's.
      await page.getByRole('searchbox').clear();
      await first.waitFor({ state: 'detached' });
      await page.getByRole('searchbox').fill(query);
      expect.soft((await routeOfLink(first)).slice(0, route.length), query).toBe(route);
    }
  });

  it('leads to each part from the top bar, and to its last page from the sidebar', async () => {
    const page = await open('');
    for (const part of new Set(ENTRIES.map((entry) => entry.part))) {
      const paths = ENTRIES.filter((entry) => entry.part === part).map(({ path }) => path);
      await page.locator('.VPNavBarMenu').getByRole('link', { name: part }).click();
      await expectAt(page, routeOf(paths[0] ?? ''));
      await followSidebar(page, paths.at(-1) ?? '');
      expect(await page.locator('.VPNavBarMenuLink.active').allTextContents()).toEqual([part]);
    }
  });

  it("keeps the contributors' pages out of the manual's sidebar, and gives them their own", async () => {
    const page = await open('');
    expect(await page.locator('.VPSidebar a[href*="/internals/"]').count()).toBe(0);
    await page.locator(`.vp-doc a[href="${BASE}internals/"]`).click();
    await expectAt(page, 'internals/');
    await followSidebar(page, 'docs/internals/releasing.md');
  });

  it('follows a link to an anchor of another page, and goes back', async () => {
    const page = await open(`${ERRORS}#lock_not_held`);
    await expectAt(page, `${ERRORS}#lock_not_held`);
    const link = page.locator(`.vp-doc a[href^="${BASE}reference/"][href*="#"]`).first();
    const route = await routeOfLink(link);
    await link.click();
    await expectAt(page, route);
    await page.goBack();
    await expect.poll(() => page.locator('h1').textContent()).toContain('Error codes');
  });

  it('fits the longest line that an example may have, and any output, on a desktop', async () => {
    const page = await open('guide/configuration/validation.html');
    // Takes the room of a scroll bar, which this browser hides.
    await page.addStyleTag({ content: 'body { padding-right: 17px }' });
    await page.evaluate(
      `for (const line of document.querySelectorAll(':not(.language-text) > pre .line')) line.textContent = 'm'.repeat(${CODE_COLUMNS_MAX})`,
    );
    for (const width of [1280, 1366, 1440, 1920]) {
      await page.setViewportSize({ width, height: 900 });
      const overflows = `[...document.querySelectorAll('pre')].map((block) => block.scrollWidth - block.clientWidth)`;
      expect(new Set(await page.evaluate<number[]>(overflows)), `${width}px`).toEqual(new Set([0]));
    }
  });

  it('switches to dark mode, and remembers it', async () => {
    const page = await open('');
    const background = (): Promise<string> => page.evaluate('getComputedStyle(document.body).backgroundColor');
    expect(await background()).toBe('rgb(255, 255, 255)');
    await page.getByRole('switch').click();
    await expect.poll(background).toBe('rgb(27, 27, 31)');
    await page.reload();
    expect(await background()).toBe('rgb(27, 27, 31)');
  });

  it('has menus and a search on a phone, and fits a wide table on its screen', async () => {
    const page = await open('', PHONE);
    await page.getByRole('button', { name: 'mobile navigation' }).click();
    await page.locator('.VPNavScreen').getByRole('link', { name: 'Start' }).click();
    await expectAt(page, routeOf(ENTRIES[0]?.path ?? ''));
    await page.getByRole('button', { name: 'Menu', exact: true }).click();
    await followSidebar(page, 'docs/reference/node-settings.md');
    const overflows = `[document.documentElement, ...document.querySelectorAll('table')]
      .map((element) => element.scrollWidth - element.clientWidth)`;
    expect(new Set(await page.evaluate<number[]>(overflows))).toEqual(new Set([0]));
    await (await search(page, 'LOCK_NOT_HELD')).first().click();
    await expectAt(page, `${ERRORS}#lock_not_held`);
  });
});

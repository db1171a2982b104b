import axe from 'axe-core';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { launchChromium } from '../../support/launch-chromium.js';

export const PATIENT = { timeout: 60_000 };
/** Would load an image and run a script if a page took it for HTML. */
export const MARKUP = '<img src=x onerror=alert(1)>';

const RUN_AXE = `axe.run({ preload: false, resultTypes: ['violations'] }).then(({ violations }) => violations
  .filter(({ impact }) => impact === 'serious' || impact === 'critical')
  .flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => [id, html, failureSummary].join(' '))))`;
const ANIMATIONS_ENDED = `document.getAnimations().every((animation) => !(animation instanceof CSSTransition))`;

let browser: Browser;

/** One Chromium for the tests of a file. */
export function useChromium(): void {
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(() => browser.close());
}

/** A tab whose test fails on a console error, an exception, a dialog of the browser or a request to another origin. */
export class Dashboard {
  private constructor(
    readonly page: Page,
    private readonly allowedFailures: RegExp[],
    private readonly origins: Set<string>,
  ) {}

  static async open(url: string, ...allowedFailures: RegExp[]): Promise<Dashboard> {
    const page = await browser.newPage({ reducedMotion: 'reduce' });
    page.setDefaultTimeout(PATIENT.timeout);
    const problems: string[] = [];
    const origins = new Set([new URL(url).origin]);
    // The plan of a draft may learn of a concurrent change before the page's next poll does.
    allowedFailures.push(/(409|412).*\/-\/plan$/);
    // The dialog of an undo asks whether all of the change can go back.
    allowedFailures.push(/(409|412).*\/-\/undo$/);
    page.on('console', (message) => {
      const text = `${message.text()} ${message.location().url}`;
      const isAllowed = text.startsWith('Failed to load resource') && allowedFailures.some((rule) => rule.test(text));
      if (['error', 'warning'].includes(message.type()) && !isAllowed) problems.push(text);
    });
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('dialog', (dialog) => {
      // `reloadDespiteWarning` answers this one.
      if (dialog.type() === 'beforeunload') return;
      problems.push(`dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on('request', (request) => {
      if (!origins.has(new URL(request.url()).origin)) problems.push(`request to ${request.url()}`);
    });
    onTestFinished(async () => {
      await page.close();
      expect(problems).toEqual([]);
    });
    await page.goto(url);
    return new Dashboard(page, allowedFailures, origins);
  }

  /** Chromium logs every failed request as an error, including one that a test provokes. */
  allowFailedRequests(pattern: RegExp): void {
    this.allowedFailures.push(pattern);
  }

  allowOrigin(origin: string): void {
    this.origins.add(origin);
  }

  button(name: string | RegExp, scope: Page | Locator = this.page): Locator {
    return scope.getByRole('button', { name, exact: true });
  }

  link(name: string): Locator {
    return this.page.getByRole('link', { name, exact: true });
  }

  dialog(name: string): Locator {
    return this.page.getByRole('dialog', { name, exact: true });
  }

  group(name: string): Locator {
    return this.page.getByRole('group', { name, exact: true });
  }

  field(label: string): Locator {
    return this.page.getByLabel(label, { exact: true });
  }

  tab(name: string): Locator {
    return this.page.getByRole('tab', { name });
  }

  chooseFile(name: string, text: string): Promise<void> {
    return this.page
      .locator('input[type=file]')
      .setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(text) });
  }

  /** Waits for the browser's warning about unsaved changes. */
  async reloadDespiteWarning(): Promise<void> {
    await Promise.all([this.page.waitForEvent('dialog').then((dialog) => dialog.accept()), this.page.reload()]);
  }

  /** Presses a button of the open dialog once its plan is in, because the plan's arrival moves the buttons. */
  async send(label: string): Promise<void> {
    const dialog = this.page.getByRole('dialog');
    await this.button(label, dialog).waitFor();
    await dialog.getByText('Asking the instances').waitFor({ state: 'detached' });
    await this.button(label, dialog).click();
  }

  async goTo(title: string): Promise<void> {
    await this.page.getByRole('navigation').getByRole('link', { name: title }).click();
  }

  async signIn(token: string): Promise<void> {
    await this.page.getByLabel('Token').fill(token);
    await this.page.keyboard.press('Enter');
  }

  /** Waits until the text is visible. */
  async shows(text: string | RegExp): Promise<void> {
    await this.page.getByText(text).first().waitFor();
  }

  /** Waits until the table has exactly these rows. A row's cells are joined with ` | `. */
  async expectRows(table: string, rows: readonly RegExp[]): Promise<void> {
    const all = this.page.getByRole('table', { name: table, exact: true }).locator('tbody tr');
    const read = async (): Promise<string[]> =>
      (await all.allInnerTexts()).map((row) =>
        row
          .trim()
          .replaceAll(/\s*\t\s*/g, ' | ')
          .replaceAll(/\s+/g, ' '),
      );
    await expect.poll(read, PATIENT).toEqual(rows.map((row) => expect.stringMatching(row)));
  }

  async expectFocus(target: Locator): Promise<void> {
    await target.and(this.page.locator(':focus')).waitFor();
  }

  /** Presses Tab until the target has the focus, and then Enter. */
  async activateByKeyboard(target: Locator): Promise<void> {
    await target.waitFor();
    for (let presses = 0; (await target.and(this.page.locator(':focus')).count()) === 0; presses += 1) {
      expect(presses, `Tab does not reach ${String(target)}`).toBeLessThan(60);
      await this.page.keyboard.press('Tab');
    }
    await this.page.keyboard.press('Enter');
  }

  /** At the width of a phone, nothing makes the page scroll sideways. */
  async expectFitsNarrowWindow(): Promise<void> {
    await this.page.setViewportSize({ width: 375, height: 720 });
    await expect.poll(() => this.page.evaluate('document.documentElement.scrollWidth'), PATIENT).toBe(375);
    await this.page.setViewportSize({ width: 1280, height: 720 });
  }

  /** Runs axe on the present state in both themes. */
  async expectAccessible(): Promise<void> {
    const { page } = this;
    if ((await page.evaluate('typeof axe')) === 'undefined') await page.evaluate(axe.source);
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme });
      await page.locator(`html[data-mantine-color-scheme=${colorScheme}]`).waitFor();
      await expect.poll(() => page.evaluate(ANIMATIONS_ENDED), PATIENT).toBe(true);
      expect(await page.evaluate(RUN_AXE), colorScheme).toEqual([]);
    }
  }
}

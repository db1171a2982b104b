import type { Browser, Page } from 'playwright-core';

/** Playwright's own waits back off to 500 ms between checks, so the page checks at each change instead, and then waits for a frame. */
const until = (condition: string): string => `new Promise((resolve, reject) => {
  const timer = setTimeout(() => reject(new Error('the page shows: ' + document.body.innerText.slice(0, 1500))), 30000);
  const observer = new MutationObserver(check);
  function check() {
    if (!(${condition})) return;
    observer.disconnect();
    clearTimeout(timer);
    requestAnimationFrame(() => resolve(document.body.textContent));
  }
  observer.observe(document, { subtree: true, childList: true, characterData: true, attributes: true });
  check();
})`;

/** The dashboard, loaded once in a real browser. */
export class DashboardTab {
  private constructor(private readonly page: Page) {}

  static async open(browser: Browser, url: string): Promise<DashboardTab> {
    const page = await browser.newPage({ reducedMotion: 'reduce' });
    await page.goto(`${url}/ui/`);
    return new DashboardTab(page);
  }

  /** Resolves to the page's text once it contains `text`. */
  shows(text: string): Promise<string> {
    return this.page.evaluate(until(`document.body.textContent.includes(${JSON.stringify(text)})`));
  }

  async visit(route: string, text: string): Promise<string> {
    await this.page.evaluate(`location.hash = ${JSON.stringify(`#/${route}`)}`);
    return this.shows(text);
  }

  /** Goes to a page that lists nothing, which drops the data of the last one and ends its polling. */
  async leave(): Promise<void> {
    await this.visit('config?name=.', 'cannot');
  }

  /** Presses each button or checkbox as soon as it is enabled. One in a dialog hides those of the page. */
  async press(...labels: readonly string[]): Promise<void> {
    for (const label of labels) {
      const button = `[...(document.querySelector('.mantine-Modal-content') ?? document).querySelectorAll('button:enabled, label')]
        .find((each) => (each.ariaLabel ?? each.textContent) === ${JSON.stringify(label)})`;
      await this.page.evaluate(until(`(window.pressed = ${button})?.click(), window.pressed`));
    }
  }

  fill(label: string, text: string): Promise<void> {
    return this.page.getByLabel(label, { exact: true }).fill(text);
  }

  chooseFile(path: string): Promise<void> {
    return this.page.locator('input[type=file]').setInputFiles(path);
  }

  async signIn(token: string): Promise<void> {
    await this.page.reload();
    await this.fill('Token', token);
    await this.page.keyboard.press('Enter');
    await this.page.getByText('Signed in as').waitFor();
    await this.leave();
  }
}

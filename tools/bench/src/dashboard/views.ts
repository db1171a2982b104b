import type { Page } from 'playwright-core';

/** `ready` selects an element that exists once the page shows its data. */
export type View = { readonly title: string; readonly route: string; readonly ready: string };

export const VIEWS: readonly View[] = [
  { title: 'cluster', route: 'cluster', ready: 'main:has(canvas) tbody tr' },
  { title: 'locks', route: 'locks', ready: 'tbody a' },
  { title: 'configuration', route: 'config', ready: 'main:has(.names a) tbody a' },
];

/** @returns the time from the start of the navigation until the page has drawn its data and is free for input */
export async function openView(page: Page, clientUrl: string, { route, ready }: View): Promise<number> {
  // Timed inside the page, so that the delays of the remote control do not count.
  await page.addInitScript(`window.readyMs = new Promise(function check(resolve) {
    requestAnimationFrame(() => document.querySelector('${ready}')
      ? setTimeout(() => resolve(performance.now()))
      : check(resolve));
  })`);
  await page.goto(`${clientUrl}/ui/#/${route}`);
  await page.locator(ready).first().waitFor();
  return page.evaluate<number>('window.readyMs');
}

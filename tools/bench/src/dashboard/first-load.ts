import type { Browser } from 'playwright-core';
import { summarize } from '../statistics.js';
import { openView, type View } from './views.js';

const LOADS = 3;
const TRANSFERRED_BYTES = 'performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)';

/** Each load has a browser context of its own, and so an empty cache. The size includes headers and data. */
export async function measureFirstLoad(browser: Browser, clientUrl: string, view: View): Promise<string> {
  const timesMs: number[] = [];
  const sizes: number[] = [];
  for (let load = 0; load < LOADS; load += 1) {
    await using page = await browser.newPage();
    timesMs.push(await openView(page, clientUrl, view));
    sizes.push(await page.evaluate<number>(TRANSFERRED_BYTES));
  }
  const { p50, max } = summarize(timesMs);
  const kilobytes = summarize(sizes).max / 1_000;
  return `${kilobytes.toFixed(0)} KB, interactive after ${p50.toFixed(0)} ms (slowest of ${LOADS}: ${max.toFixed(0)} ms)`;
}

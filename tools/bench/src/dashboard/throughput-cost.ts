import type { Browser, Page } from 'playwright-core';
import type { Latchkey } from '@latchkey/sdk';
import { summarize } from '../statistics.js';
import { lockPair, loop } from '../workloads.js';
import { openView, VIEWS } from './views.js';

/** As long as the dashboard's polling interval, so that each turn contains a refresh. */
const TURN = { inFlight: 64, durationMs: 2_000 };
const WARM_UP = { ...TURN, durationMs: 4_000 };

type Options = { readonly clientUrl: string; readonly client: Latchkey; readonly rounds: number };
/** A null `page` stands for no open dashboard. */
type Arm = { readonly title: string; readonly page: Page | null; readonly rates: number[]; requestCount: number };

/** The pages take turns with no page at all. Each rate is compared with the rate without a page in the same round. */
export async function measureThroughputCost(
  browser: Browser,
  { clientUrl, client, rounds }: Options,
): Promise<string[]> {
  const closed: Arm = { title: 'no dashboard', page: null, rates: [], requestCount: 0 };
  const arms = [closed];
  let running: Arm | null = null;
  for (const view of VIEWS) {
    const page = await browser.newPage();
    await openView(page, clientUrl, view);
    await setVisibility(page, 'hidden');
    page.on('request', () => running !== null && (running.requestCount += 1));
    arms.push({ title: view.title, page, rates: [], requestCount: 0 });
  }
  await loop(WARM_UP, lockPair(client));
  for (let round = 0; round < rounds; round += 1) {
    // Reversing the order cancels a steady drift of the machine.
    for (running of round % 2 === 0 ? arms : arms.toReversed()) {
      await setVisibility(running.page, 'visible');
      running.rates.push((await loop(TURN, lockPair(client))).perSecond);
      await setVisibility(running.page, 'hidden');
    }
  }
  return arms.map(({ title, page, rates, requestCount }) => {
    if (page !== null && requestCount < rounds) throw new Error(`the ${title} page did not refresh in every turn`);
    const { p50, min, max } = summarize(rates.map((rate, round) => rate / (closed.rates[round] ?? Number.NaN)));
    const ratio = page === null ? '' : `, × ${p50.toFixed(3)} (${min.toFixed(2)} to ${max.toFixed(2)})`;
    const requests = `${(requestCount / rounds).toFixed(1)} requests per turn`;
    return `${title}: ${summarize(rates).p50.toFixed(0)} pairs/s${ratio}, ${requests}`;
  });
}

/** A hidden tab stops polling. Closing it instead would add the cost of a first load to every turn. */
async function setVisibility(page: Page | null, state: 'visible' | 'hidden'): Promise<void> {
  await page?.evaluate(`Object.defineProperty(document, 'visibilityState', { value: '${state}', configurable: true });
    document.dispatchEvent(new Event('visibilitychange', { bubbles: true }))`);
}

// @module-tag chromium
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { connect, type Latchkey } from '@latchkey/sdk';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, MARKUP, PATIENT, useChromium } from './dashboard.js';

let cluster: ServerCluster;
let url = '';
useChromium();
beforeAll(async () => {
  cluster = await ServerCluster.start({ storage: 'memory' });
  url = `${cluster.url(await cluster.follower())}/ui/`;
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function client(): Promise<Latchkey> {
  const latchkey = await connect({
    endpoints: cluster.endpoints,
    sessionTtlMs: 120_000,
    clientName: `worker ${MARKUP}`,
  });
  onTestFinished(() => latchkey.close());
  return latchkey;
}

it('shows a holder and its queue as they appear, and forces a release by keyboard after confirmation', async () => {
  const ui = await Dashboard.open(`${url}#/locks`);
  await ui.shows('No locks are held');
  await ui.expectAccessible();
  const name = `jobs/${MARKUP}?é#%2F/history`;
  const held = await (await client()).lock(name).acquire({ owner: { host: MARKUP } });
  const waiting = (await client()).lock(name).acquire({ owner: 'second' });
  await ui.expectRows('Held locks', [/^jobs\/<img.* \| host: <img.* \| [\d.]+ m?s \| 1 waiting \| [\d.]+ m?s \| \d+$/]);
  await ui.expectAccessible();

  await ui.page.keyboard.press('/');
  await ui.expectFocus(ui.page.getByRole('searchbox'));
  await ui.activateByKeyboard(ui.link(name));
  await ui.expectRows('Queue', [/^1 \| second worker <img.*> \S+, pid \d+ \| [\da-f]{16} \| [\d.]+ m?s$/]);
  await ui.expectAccessible();
  const confirmation = ui.dialog(`Force release of ${name}?`);
  await ui.activateByKeyboard(ui.button('Force release'));
  await ui.expectFocus(ui.button('Cancel'));
  await ui.expectAccessible();
  await ui.page.keyboard.press('Enter');
  await confirmation.waitFor({ state: 'detached' });
  await ui.expectFocus(ui.button('Force release'));
  expect(held.signal.aborted).toBe(false);

  await ui.page.keyboard.press('Enter');
  await ui.expectFocus(ui.button('Cancel'));
  await ui.activateByKeyboard(ui.button('Force release', confirmation));
  await waiting;
  await expect.poll(() => held.signal.aborted, PATIENT).toBe(true);
  await ui.expectRows('History', [/^second .* current$/, /^host: <img.* forced$/]);
  await ui.expectFocus(ui.page.getByRole('region', { name: 'Holders' }));
  await ui.page.keyboard.press('Escape');
  await ui.expectFocus(ui.link(name));
});

it('evicts only the holder that was confirmed, and finds the history of a free lock', async () => {
  const latchkey = await client();
  const handle = latchkey.semaphore('gpu', { permits: 3 });
  const [first, second] = [await handle.acquire({ owner: 'first' }), await handle.acquire({ owner: 'second' })];
  const ui = await Dashboard.open(`${url}#/locks?name=gpu`);
  const confirmation = ui.dialog('Force release of gpu?');
  await ui.button('Force release').last().click();
  await ui.button('Force release', confirmation).click();
  await ui.expectRows('Holders', [/^first worker .* pid \d+ 1 permit/]);
  await expect.poll(() => second.signal.aborted, PATIENT).toBe(true);

  await ui.button('Force release').click();
  await first.release();
  const third = await handle.acquire({ owner: 'third' });
  ui.allowFailedRequests(/412.*\/v1\/locks/);
  await ui.button('Force release', confirmation).click();
  await ui.shows('nothing was done');
  await ui.expectAccessible();
  await ui.button('Cancel').click();
  await third.release();

  await ui.button('Close').click();
  await ui.page.getByRole('searchbox').fill('gpu');
  await ui.link('Open the history of “gpu”').click();
  await ui.shows('This lock is free.');
  await ui.expectRows('History', [
    /^third worker .* pid \d+ .* released$/,
    /^second .* forced$/,
    /^first .* released$/,
  ]);
});

it('shows an election and its sessions, and deposes the leader', async () => {
  const leadership = await (await client()).election('scheduler').campaign({ host: 'a' });
  const next = (await client()).election('scheduler').campaign({ host: 'b' });
  const ui = await Dashboard.open(`${url}#/elections`);
  await ui.expectRows('Running elections', [/^scheduler \| host: a worker .* pid \d+ .* 1 waiting/]);
  await ui.link('scheduler').click();
  await ui.group('Queue').getByRole('link').click();
  await ui.expectRows('Sessions', [/^[\da-f]{16} \| worker .* pid \d+ \| 2 min \| election scheduler \| End…$/]);
  await ui.expectAccessible();

  await ui.link('scheduler').click();
  await ui.button('Force release').click();
  await ui.button('Force release', ui.dialog('Force release of scheduler?')).click();
  await next;
  await expect.poll(() => leadership.signal.aborted, PATIENT).toBe(true);
  await ui.expectRows('History', [/^host: b .* current$/, /^host: a .* forced$/]);
});

it('pages and searches locks, and fits a narrow window', async () => {
  const latchkey = await client();
  await Promise.all(Array.from({ length: 27 }, (_, index) => latchkey.lock(`orders/${100 + index}`).acquire()));
  const ui = await Dashboard.open(`${url}#/locks`);
  await ui.button('Next page').click();
  await ui.expectRows('Held locks', [/^orders\/125/, /^orders\/126/]);
  await ui.page.getByRole('searchbox').fill('ORDERS/107');
  await ui.expectRows('Held locks', [/^orders\/107 \| worker .* pid \d+ \| /]);

  await ui.page.setViewportSize({ width: 375, height: 700 });
  expect(await ui.page.evaluate('document.documentElement.scrollWidth')).toBe(375);
  await ui.link('orders/107').click();
  const right = async (): Promise<number> => {
    const { x = 0, width = Infinity } = (await ui.button('Force release').boundingBox()) ?? {};
    return x + width;
  };
  await expect.poll(right, PATIENT).toBeLessThan(375);
  await ui.expectAccessible();
});

it('shows the time that a timed lock has left', async () => {
  await using _hold = await (await client()).timedLock('cart/7', { ttlMs: 600_000 }).acquire({ owner: 'checkout' });
  const ui = await Dashboard.open(`${url}#/locks`);
  await ui.expectRows('Held locks', [/^cart\/7 .*checkout.*timed, .+ left of 10/]);
});

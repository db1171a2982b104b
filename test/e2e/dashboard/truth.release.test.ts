// @module-tag chromium
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';
import { connect, type Latchkey } from '@latchkey/sdk';
import { ServerCluster } from '../../support/server-cluster.js';
import { gate } from '../live/fleet.js';
import { Dashboard, PATIENT, useChromium } from './dashboard.js';

const HOUR_MS = 3_600_000;
const validate = z.object({ max: z.number().min(1, 'is too low'), greeting: z.string() });

let cluster: ServerCluster;
let operator: Latchkey;
useChromium();
beforeAll(async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}` };
  cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  operator = await client('operator');
});
afterAll(async () => {
  await operator.close();
  await cluster[Symbol.asyncDispose]();
});

const client = (clientName: string): Promise<Latchkey> =>
  connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000, clientName });
const open = (route: string): Promise<Dashboard> => Dashboard.open(`${cluster.url('n1')}/ui/#/${route}`);

it('saves neither a value that is rolling out nor an aborted one along with another edit', async () => {
  const config = operator.config('shop');
  await config.import('{ "max": 1, "greeting": "hello" }', { format: 'json' });
  await using first = await client('first');
  await using second = await client('second');
  for (const each of [first, second]) await each.config('shop').live('', { validate });
  const ui = await open('config?name=shop');
  const saveGreeting = async (greeting: string): Promise<void> => {
    await ui.tab('Values').click();
    await ui.field('Value of greeting').fill(greeting);
    await ui.button('Review').click();
    await ui.send('Save');
    await ui.shows('Saved as revision');
    expect(await config.getAll()).toMatchObject([{ value: greeting }, { value: 1 }]);
  };
  await ui.field('Value of max').fill('2');
  await ui.button('Review').click();
  await ui.send('Roll out…');
  await ui.field('Bake time').fill('1h');
  await ui.button('Start the roll-out').click();
  await ui.shows('In use on 1 of 2 instances');
  await saveGreeting('during');
  await (await config.getRollout())?.abort();
  await ui.shows('Its edits are not in the draft');
  await saveGreeting('after');
  await ui.expectAccessible();
  await ui.page.reload();
  await ui.button('Edit them again').click();
  expect(await ui.field('Value of max').inputValue()).toBe('2');
});

it('shows a rejection while it still waits for a silent instance', async () => {
  await operator.config('mixed').import('{ "max": 1, "greeting": "hello" }', { format: 'json' });
  await using strict = await client('strict');
  await using silent = await client('silent');
  const answer = gate();
  await strict.config('mixed').live('', { validate });
  const hanging = z.object({ max: z.number() }).refine(async ({ max }) => max === 1 || answer.passed.then(() => true));
  await silent.config('mixed').live('', { validate: hanging, hookTimeoutMs: HOUR_MS });
  const ui = await open('config?name=mixed');
  // The last round never ends, so the rejection comes from an earlier one.
  await ui.page.route(/\/-\/plan$/, (route) => route.request().postDataJSON().timeoutMs < 10_000 && route.continue());
  await ui.field('Value of max').fill('0');
  await ui.button('Review').click();
  await ui.group('Verdict of strict').getByText('is too low').waitFor();
  await ui.shows('Asking the instances');
  answer.open();
});

it("gives the node's notes on secrets in the page's terms, and purges a history", async () => {
  const config = operator.config('vault');
  await config.set('db', { host: 'a', password: 'hunter2' });
  await config.set('max', 1);
  await config.set('max', 2);
  await config.set('other', 1);
  await config.set('other', 2);
  const ui = await open('config?name=vault/db/password');
  await ui.field('Secret').check();
  await ui.field('Value of db/password').fill('hunter3');
  await ui.button('Review').click();
  await ui.send('Save');
  await ui.shows('Saved as revision');
  const outcome = ui.page.getByRole('region', { name: 'Draft' });
  await outcome.getByText('choose “Purge history”').waitFor();
  expect(await outcome.innerText()).not.toMatch(/--|latchkey/);
  const purge = async (): Promise<void> => {
    await ui.button('Purge history…').click();
    await ui.button('Purge').click();
    const result = ui.dialog('Purged, but copies of secrets remain');
    await result.getByText('holds in plain text').waitFor();
    await ui.button('Close', result).click();
  };
  await ui.page.evaluate("location.hash = '#/config?name=vault/max'");
  await expect.poll(() => ui.page.getByText(/^Revision \d+$/).count(), PATIENT).toBe(2);
  await purge();
  await expect.poll(() => ui.page.getByText(/^Revision \d+$/).count(), PATIENT).toBe(1);
  expect(await config.history('other')).toHaveLength(2);
  await ui.button('Back to all values').click();
  await purge();
  await expect.poll(() => config.history('other'), PATIENT).toHaveLength(1);
});

it("follows the cluster's clock when the browser's is two years fast", async () => {
  await using replica = await client('billing');
  await replica.kv.put('cron/yearly', `${new Date().getUTCFullYear() - 1}-01-01T00:00:00Z`);
  await replica.cron('yearly', '@yearly', () => undefined, { catchUp: true });
  const job = replica.job('yearly');
  await expect.poll(() => job.status(), PATIENT).toMatchObject({ lastRun: { outcome: 'succeeded' } });
  const ui = await open('jobs');
  await ui.page.clock.setSystemTime(Date.now() + 2 * 366 * 24 * HOUR_MS);
  await ui.page.reload();
  await ui.link('yearly').click();
  for (const verb of ['Pause', 'Resume']) {
    await ui.button(`${verb}…`).click();
    await ui.button(verb).click();
    await ui.page.getByRole('alert', { name: `${verb}d` }).waitFor();
  }
  await ui.button('Run…').click();
  expect(await ui.field('Fire time').inputValue()).toBe(`${new Date().getUTCFullYear()}-01-01T00:00:00Z`);
  expect(await ui.page.getByText(/missed/).count()).toBe(0);
  expect(await job.status()).toMatchObject({ state: 'ok', problems: [] });
});

it('finds a session by its pid, and ends it with one request however the button is pressed', async () => {
  await using holder = await client('hung');
  const held = await holder.lock('invoices').acquire();
  const ui = await open('sessions');
  const sent: string[] = [];
  ui.page.on('request', (request) => request.method() === 'DELETE' && sent.push(request.url()));
  await ui.page.getByRole('searchbox').fill('nothing');
  await ui.shows('No matches');
  await ui.page.getByRole('searchbox').fill(`pid ${process.pid}`);
  await ui.button(/^End session/, ui.page.getByRole('row', { name: 'invoices' })).dblclick();
  await ui.expectAccessible();
  await ui.button('End session').evaluate((button: { click(): void }) => [button.click(), button.click()]);
  await ui.page.getByRole('dialog').waitFor({ state: 'detached' });
  await expect.poll(() => held.signal.aborted, PATIENT).toBe(true);
  expect(sent).toHaveLength(1);
});

it.each([`${'long/'.repeat(90)}name`, 'spaced '])(
  'opens the lock with exactly the name that was searched for (%#)',
  async (name) => {
    const held = await operator.lock(name).acquire();
    onTestFinished(() => held.release());
    const ui = await open('locks');
    await ui.page.getByRole('searchbox').fill(name);
    await ui.page.getByRole('link', { name: 'Open the history of' }).click();
    await ui.button('Force release').waitFor();
  },
);

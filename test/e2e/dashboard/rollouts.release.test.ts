// @module-tag chromium
import { hostname } from 'node:os';
import type { Locator } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as z from 'zod';
import { connect, type Latchkey } from '@latchkey/sdk';
import { ServerCluster } from '../../support/server-cluster.js';
import { gate } from '../live/fleet.js';
import { Dashboard, MARKUP, PATIENT, useChromium } from './dashboard.js';

const Limits = z.object({ max: z.number().min(1, `must be at least 1 ${MARKUP}`) });
const HOUR_MS = 3_600_000;
const PLACE = `${hostname()}, pid ${process.pid}`;

let cluster: ServerCluster;
let operator: Latchkey;
const instances: Latchkey[] = [];
const limits: { readonly value: z.output<typeof Limits> }[] = [];
useChromium();
beforeAll(async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}` };
  cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  const options = { endpoints: cluster.endpoints, sessionTtlMs: 120_000 };
  operator = await connect({ ...options, clientName: 'operator' });
  await operator.config('payments').set('limits/max', 100);
  for (const [clientName, zone] of Object.entries({ billing: 'us', orders: 'eu, a=b' })) {
    const instance = await connect({ ...options, clientName, labels: { zone } });
    instances.push(instance);
    const live = await instance.config('payments').live('limits', { validate: Limits });
    live.on('error', () => undefined);
    limits.push(live);
  }
});
afterAll(async () => {
  await Promise.all([operator, ...instances].map((client) => client.close()));
  await cluster[Symbol.asyncDispose]();
});

const open = (route: string): Promise<Dashboard> => Dashboard.open(`${cluster.url('n1')}/ui/#/${route}`);
const storedMax = async (): Promise<unknown> => (await operator.config('payments').get('limits/max'))?.value;

async function expectInUse(maxima: readonly number[]): Promise<void> {
  await expect.poll(() => limits.map(({ value }) => value.max), PATIENT).toEqual(maxima);
}

async function review(ui: Dashboard, max: string): Promise<void> {
  await ui.tab('Values').click();
  await ui.field('Value of limits/max').fill(max);
  await ui.button('Review').click();
}

it('lists instances, and shows which of them rejected a saved value', async () => {
  const ui = await open('instances');
  const search = ui.page.getByRole('searchbox');
  await search.fill('nothing');
  await ui.shows('No matches');
  await search.fill('payments/limits/max');
  await ui.expectRows('Instances', [/^billing /, /^orders /]);
  await search.fill('ZONE=');
  await ui.expectRows('Instances', [new RegExp(`^billing ${PLACE} \\| zone=us \\| \\d+\\.\\d+`), /^orders .* zone=eu/]);
  await ui.page.getByRole('row', { name: 'orders' }).getByRole('link').click();
  await ui.expectRows('Sessions', [new RegExp(` \\| orders ${PLACE} \\| `)]);

  await operator.config('payments').set('limits/max', 0, { force: true });
  await ui.goTo('Configuration');
  await ui.page.getByRole('link', { name: /^payments .*problem$/ }).click();
  await ui.shows('Read by 2 instances; 2 rejected an update');
  await ui.tab('Instances').click();
  await ui.expectRows('Readers', [
    /^billing .* \| limits \| \d+ \| rejected \| .*at least 1 <img/,
    /^orders .* rejected/,
  ]);
  for (const text of ['Rejected', 'payments', 'limits/max']) {
    await search.fill('nothing');
    await ui.shows('No matches');
    await search.fill(text);
    await ui.expectRows('Readers', [/^billing /, /^orders /]);
  }
  await operator.config('payments').set('limits/max', 100);
});

it('stops a bad draft in the check and keeps it, and saves the corrected one', async () => {
  const ui = await open('workbench?name=payments');
  await review(ui, '0');
  await ui.group('Verdict of orders').getByText(`at least 1 ${MARKUP}`).waitFor();
  await ui.button('Save anyway').waitFor();
  await ui.send('Check and save');
  await ui.shows(/pid \d+\) rejected the change: .*at least 1 <img/);
  await ui.button('Edit them again').click();
  await expect.poll(() => ui.group('Change of limits/max').innerText(), PATIENT).toBe('- 100\n+ 0');
  expect(await storedMax()).toBe(100);

  await review(ui, '50');
  await ui.send('Check and save');
  await ui.shows('Applied by 2 instances');
  await ui.button('Review').waitFor({ state: 'detached' });
  await expectInUse([50, 50]);

  // A file with secrets has no draft, and is checked all the same.
  await ui.tab('Values').click();
  await ui.button('Import').click();
  await ui.page.getByLabel('Store all values as secrets').check();
  await ui.chooseFile('secrets.yml', 'limits: { token: hunter2 }');
  await ui.group('Verdict of orders').waitFor();
  await ui.send('Check and save');
  await ui.expectRows('Roll-outs', [/^Check \d+ .* promoted/, /^Check \d+ .* aborted/]);
  await expect
    .poll(async () => (await operator.config('payments').get('limits/token', { mask: true }))?.value, PATIENT)
    .toBe('********');
});

it('rolls a draft out to a labelled canary, aborts that, and promotes a second attempt', async () => {
  await operator.config('payments').set('limits/max', 50);
  const ui = await open('workbench?name=payments');
  const start = async (): Promise<void> => {
    await ui.button('Start the roll-out').click();
    await ui.expectRows('Participants', [
      /^orders .* canary \| the change$/,
      /^billing .* accepted \| the stored settings$/,
    ]);
    await expectInUse([50, 70]);
  };
  await review(ui, '70');
  await ui.send('Roll out…');
  await ui.field('Bake time').fill('soon');
  await ui.shows('Write it like 30s');
  expect(await ui.button('Start the roll-out').isDisabled()).toBe(true);
  ui.allowFailedRequests(/400.*\/-\/rollouts/);
  await ui.field('Bake time').fill('25h');
  await ui.button('Start the roll-out').click();
  await ui.shows('Bake time: must be between 0 ms and 1 d');
  await ui.field('Bake time').fill('1h');
  await ui.page.getByText('must be between').waitFor({ state: 'detached' });
  await ui.field('Labels').fill('zone=eu, a=b');
  await start();
  await ui.shows('In use on 1 of 2 instances');
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();
  await ui.button('Abort').click();
  await ui.field('Reason').fill('too slow');
  await ui.button('Abort', ui.page.getByRole('dialog')).click();
  await ui.shows('aborted on request: too slow');
  await expectInUse([50, 50]);

  await ui.button('Edit them again').click();
  await ui.button('Review').click();
  await ui.send('Roll out…');
  expect(await ui.field('Bake time').inputValue()).toBe('1h');
  await start();
  await ui.button('Promote').click();
  await ui.shows('not yet known to be healthy');
  await ui.button('Promote', ui.page.getByRole('dialog')).click();
  await ui.button('Review').waitFor({ state: 'detached' });
  await expectInUse([70, 70]);
  expect(await storedMax()).toBe(70);
  await ui.link('All namespaces').click();
  await ui.page.getByRole('row', { name: 'too slow' }).getByRole('link', { name: 'Roll-out' }).click();
  await ui.shows('Aborted, so it saved nothing');
});

it('says that a roll-out outlives its draft, and takes neither it nor an equal write for a conflict', async () => {
  const config = operator.config('payments');
  await config.set('limits/max', 100);
  const ui = await open('workbench?name=payments');
  await review(ui, '200');
  await ui.send('Roll out…');
  await ui.button('Start the roll-out').click();
  await ui.shows('In use on 1 of 2 instances');
  await ui.tab('Values').click();
  await ui.shows('continues whatever happens to the draft');
  await ui.expectRows('Values', [/^limits\/max in roll-out \d+ /, /^limits\/token secret Read/]);

  await ui.field('Value of limits/max').fill('250');
  await (await config.getRollout())?.promote();
  await ui.button('Review').click();
  await expect.poll(() => ui.group('Change of limits/max').innerText(), PATIENT).toBe('- 200\n+ 250');
  expect(await ui.button('Keep my edit').count()).toBe(0);

  await ui.page.route(/\/-\/changes/, (route) => config.set('limits/max', 250).then(() => route.continue()));
  ui.allowFailedRequests(/(409|412).*\/-\/changes/);
  await ui.send('Save');
  await ui.shows('The draft changes nothing');
});

it('shows another operator the change, and warns before a write aborts it or it is promoted untried', async () => {
  const config = operator.config('stuck');
  await config.set('max', 1);
  await config.set('max', 2);
  const applying = gate();
  const validate = z.object({ max: z.number() });
  const apply = ({ max }: z.output<typeof validate>): unknown => max === 3 && applying.passed;
  await config.live('', { validate, apply, hookTimeoutMs: HOUR_MS });
  // The summary of a roll-out names only its first 20 keys.
  const others = Array.from({ length: 20 }, (_, index) => ({ key: `k${index}`, value: 'hunter2', secret: true }));
  await config.rollout([...others, { key: 'max', value: 3 }], { stages: [1, '100%'], timeoutMs: HOUR_MS });

  const ui = await open('config');
  const dialog = ui.page.getByRole('dialog');
  const expectWarning = async (opener: Locator): Promise<void> => {
    await opener.first().click();
    await dialog.getByText('Changing max aborts it').waitFor();
    await ui.button('Cancel').click();
  };
  await expectWarning(ui.button(/^Undo.*stuck\/max/));
  await ui.link('stuck/max').first().click();
  await ui.shows('Changing max aborts it');
  await expectWarning(ui.button(/^Roll back/));

  await ui.page.getByRole('link', { name: /^Open roll-out/ }).click();
  await ui.shows('Applied by 0 of 1');
  expect(await ui.group('Change of k0').innerText()).toBe('+ ******** (new secret)');
  await ui.button('Promote').click();
  await dialog.getByText('No canary has applied the change').waitFor();
  for (let page = 1; page < 5; page += 1) await ui.button('Next page', dialog).click();
  expect(await dialog.getByRole('group', { name: 'Change of max' }).innerText()).toBe('- 2\n+ 3');
  await ui.button('Promote anyway').click();
  await ui.shows('Promoted by hand');
  const icons = await ui.page.getByRole('list', { name: 'Steps' }).getByRole('img').all();
  const states = await Promise.all(icons.map((icon) => icon.getAttribute('aria-label')));
  expect(states).toEqual(['done', 'unfinished', 'skipped', 'done']);
  applying.open();
});

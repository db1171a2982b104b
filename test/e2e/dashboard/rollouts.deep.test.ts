// @module-tag chromium
import { hostname } from 'node:os';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as z from 'zod';
import { connect, type Latchkey } from '@latchkey/sdk';
import { TestCluster } from '../../support/test-cluster.js';
import { Dashboard, MARKUP, PATIENT, useChromium } from './dashboard.js';

const Limits = z.object({ max: z.number().min(1, `must be at least 1 ${MARKUP}`) });
const PLACE = `${hostname()}, pid ${process.pid}`;

let cluster: TestCluster;
let operator: Latchkey;
const instances: Latchkey[] = [];
const limits: { readonly value: z.output<typeof Limits> }[] = [];
useChromium();
beforeAll(async () => {
  const settings = { LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}` };
  cluster = await TestCluster.start({ size: 1, storage: 'memory', settings });
  const options = { endpoints: cluster.endpoints, sessionTtlMs: 120_000 };
  operator = await connect({ ...options, clientName: 'operator' });
  await operator.config('payments').set('limits/max', 100);
  for (const [clientName, zone] of Object.entries({ billing: 'us', orders: 'eu' })) {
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
  await ui.page.getByRole('searchbox').fill('ZONE=');
  await ui.expectRows('Instances', [new RegExp(`^billing ${PLACE} \\| zone=us \\| \\d+\\.\\d+`), /^orders .* zone=eu/]);
  await ui.page.getByRole('row', { name: 'orders' }).getByRole('link').click();
  await ui.expectRows('Sessions', [new RegExp(` \\| orders ${PLACE} \\| `)]);

  await operator.config('payments').set('limits/max', 0);
  await ui.goTo('Workbench');
  await ui.link('payments').click();
  await ui.shows('Read by 2 instances; 2 rejected an update');
  await ui.tab('Instances').click();
  await ui.expectRows('Readers', [
    /^billing .* \| limits \| \d+ \| rejected \| .*at least 1 <img/,
    /^orders .* rejected/,
  ]);
  await operator.config('payments').set('limits/max', 100);
});

it('stops a bad draft in the check and keeps it, and saves the corrected one', async () => {
  const ui = await open('workbench?name=payments');
  await review(ui, '0');
  await ui.shows('2 instances can check the change first');
  await ui.button('Check and save').click();
  await ui.shows(/pid \d+\) rejected the change: .*at least 1 <img/);
  await ui.shows('so the draft is kept');
  expect(await storedMax()).toBe(100);

  await review(ui, '50');
  await ui.button('Check and save').click();
  await ui.shows('Saved as revision');
  await ui.button('Review').waitFor({ state: 'detached' });
  await expectInUse([50, 50]);

  // A file with secrets has no draft, and is checked all the same.
  await ui.tab('Values').click();
  await ui.button('Import').click();
  await ui.page.getByLabel('Store all values as secrets').check();
  await ui.chooseFile('secrets.yml', 'limits: { token: hunter2 }');
  await ui.button('Check and save').click();
  await ui.expectRows('Roll-outs', [/^Check \d+ .* promoted/, /^Check \d+ .* aborted/]);
  await expect
    .poll(async () => (await operator.config('payments').get('limits/token'))?.value, PATIENT)
    .toBe('********');
});

it('rolls a draft out to a labelled canary, aborts that, and promotes a second attempt', async () => {
  await operator.config('payments').set('limits/max', 50);
  const ui = await open('workbench?name=payments');
  const start = async (): Promise<void> => {
    await ui.field('Bake time').fill('1h');
    await ui.field('Labels').fill('zone=eu');
    await ui.button('Start the roll-out').click();
    await ui.expectRows('Participants', [
      /^orders .* canary \| the change$/,
      /^billing .* accepted \| the stored settings$/,
    ]);
    await expectInUse([50, 70]);
  };
  await review(ui, '70');
  await ui.button('Roll out…').click();
  await ui.field('Bake time').fill('soon');
  await ui.shows('Write it like 30s');
  expect(await ui.button('Start the roll-out').isDisabled()).toBe(true);
  await start();
  await ui.shows('In use on 1 of 2 instances');
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();
  await ui.button('Abort').click();
  await ui.field('Reason').fill('too slow');
  await ui.button('Abort', ui.page.getByRole('dialog')).click();
  await ui.shows('aborted on request: too slow');
  await expectInUse([50, 50]);

  await ui.button('Review').click();
  await ui.button('Roll out…').click();
  await start();
  await ui.button('Promote').click();
  await ui.button('Promote', ui.page.getByRole('dialog')).click();
  await ui.button('Review').waitFor({ state: 'detached' });
  await expectInUse([70, 70]);
  expect(await storedMax()).toBe(70);
  await ui.link('Namespaces').click();
  await ui.shows('aborted on request: too slow');
});

it('explains that an old cluster has no instances or roll-outs, and still saves a draft', async () => {
  await using old = await TestCluster.start({
    size: 1,
    storage: 'memory',
    settings: { LATCHKEY_MAX_CLUSTER_VERSION: '5' },
  });
  await using client = await connect({ endpoints: old.endpoints });
  await client.config('payments').set('limits/max', 1);
  const ui = await Dashboard.open(`${old.url('n1')}/ui/#/workbench?name=payments&tab=rollouts`);
  await ui.shows('This cluster is at version 5');
  await review(ui, '2');
  await ui.shows('Checks and roll-outs need cluster version 6');
  expect(await ui.button('Check and save').isDisabled()).toBe(true);
  await ui.button('Save').click();
  await ui.shows('Saved as revision');
  await ui.goTo('Instances');
  await ui.shows('This cluster is at version 5');
  // The page must not outlive its node.
  await ui.page.goto('about:blank');
});

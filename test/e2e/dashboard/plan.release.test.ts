// @module-tag chromium
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as z from 'zod';
import { connect, type Latchkey } from '@latchkey/sdk';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, MARKUP, PATIENT, useChromium } from './dashboard.js';

const UNUSABLE_MAX = 666;

let cluster: ServerCluster;
let operator: Latchkey;
const instances: Latchkey[] = [];
useChromium();
beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const options = { endpoints: cluster.endpoints, sessionTtlMs: 120_000 };
  operator = await connect(options);
  await operator.config('shop').set('limits/max', 120);
  for (const [clientName, path] of [
    ['orders', 'limits'],
    ['orders', 'limits'],
    [MARKUP, 'log'],
  ] as const) {
    const instance = await connect({ ...options, clientName });
    instances.push(instance);
    const live = await instance.config('shop').live(path, {
      validate: z.object({ max: z.number().default(50) }),
      apply: ({ max }) => {
        if (max === UNUSABLE_MAX) throw new Error(`no room for ${MARKUP}`);
      },
    });
    live.on('error', () => undefined);
  }
});
afterAll(async () => {
  await Promise.all([operator, ...instances].map((client) => client.close()));
  await cluster[Symbol.asyncDispose]();
});

const open = (name: string): Promise<Dashboard> => Dashboard.open(`${cluster.url('n1')}/ui/#/config?name=${name}`);

it('shows that instances rejected a value which passed their check, and that they applied its rollback', async () => {
  const ui = await open('shop');
  await ui.field('Value of limits/max').fill(String(UNUSABLE_MAX));
  await ui.button('Review').click();
  await ui.send('Check and save');
  await ui.page
    .getByRole('alert', { name: /^Saved as revision \d+, but rejected$/ })
    .getByText(`no room for ${MARKUP}`)
    .waitFor();
  await ui.expectAccessible();

  await ui.goTo('Configuration');
  await ui.button('Undo the change of shop/limits/max').click();
  await ui.button('Undo').click();
  await ui.shows('Applied by 2 instances');
  // The instances are current again, which must not turn the check into a success.
  await ui.page.getByRole('link', { name: /^Check \d+/ }).click();
  await ui.shows('Instances now run a later revision');
});

it('groups the verdicts on a misspelt key by service, and keeps the warnings with the ended check', async () => {
  const ui = await open('shop/limits/maximum');
  await ui.field('Value of limits/maximum').fill('20');
  await ui.shows('This is saved as text, not as a number');
  await ui.tab('Values').click();
  await ui.button('Delete limits/max').click();
  await ui.button('Review').click();
  const verdictOf = async (name: string): Promise<string[]> =>
    (await ui.group(`Verdict of ${name}`).innerText()).split(/\n+/);
  expect(await verdictOf('orders')).toEqual([
    'orders (2 instances)',
    'accepted, with warnings',
    "limits/max falls back to the service's default",
    'limits/maximum is not declared by the service',
  ]);
  expect(await verdictOf(MARKUP)).toEqual([`${MARKUP} (1 instance)`, 'not affected']);
  expect((await operator.config('shop').get('limits/max'))?.value).toBe(120);
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();

  await ui.send('Check and save');
  const warning = ui.page.getByRole('alert', { name: /, with 2 warnings$/ }).getByText('limits/maximum');
  await warning.waitFor();
  await ui.page.reload();
  await warning.waitFor();
  await expect.poll(() => ui.group('Change of limits/max').innerText(), PATIENT).toBe('- 120');
});

it('warns of keys that hide a flag, at a save and at a rollback, and replaces them on request', async () => {
  const config = operator.config('flags');
  const flag = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'on' };
  const { revision } = await config.set('checkout', flag);
  await config.set('checkout/defaultVariant', 'hidden');
  const ui = await open('flags/checkout');
  const turnOff = async (): Promise<void> => {
    await ui.button('Edit as JSON').click();
    await ui.field('Value of checkout').fill(JSON.stringify({ ...flag, defaultVariant: 'off' }));
    await ui.button('Review').click();
    await ui.shows('No running instance reads this namespace');
  };
  const warned = ui.page.getByRole('alert', { name: /^Saved as revision \d+, with 1 warning$/ });
  await turnOff();
  await ui.send('Save');
  await warned.getByText('checkout/defaultVariant').waitFor();
  await ui.button('Dismiss').click();
  ui.allowFailedRequests(/412.*\/-\/rollback/);
  await ui.button(`Roll back to revision ${revision}`).click();
  await ui.button('Roll back').click();
  await ui.button('Roll back only this part').click();
  await warned.waitFor();
  await ui.shows(`roll back to revision ${revision}`);

  await turnOff();
  await ui.page.getByLabel('Replace the keys below checkout').check();
  expect(await ui.group('Change of checkout/defaultVariant').innerText()).toBe('- "hidden"');
  await ui.send('Save');
  await ui.shows(/^Saved as revision \d+$/);
  expect(await config.getAll()).toMatchObject([{ key: 'checkout', value: { ...flag, defaultVariant: 'off' } }]);
});

// @module-tag chromium
import { expect, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, useChromium } from './dashboard.js';

const FLAG = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'on' };
useChromium();

it('shows an object as the keys below it make it, and switches a flag by the key that decides', async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  await using latchkey = await connect({ endpoints: cluster.endpoints });
  const config = latchkey.config('flags');
  const objects = { pay: FLAG, search: FLAG, typo: FLAG, db: { host: 'db1', port: 5432 } };
  const fields = { 'pay/state': 'DISABLED', 'search/defaultVariant': 'off', 'typo/state': 'off', 'db/host': 'db2' };
  await config.apply(Object.entries({ ...objects, ...fields }).map(([key, value]) => ({ key, value })));
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/config?name=flags`);
  const [pay, variant] = [ui.group('Value of pay'), ui.group('Value of search').getByLabel('Default variant')];
  await pay.getByText('Disabled').waitFor();
  expect(await variant.inputValue()).toBe('"off"');
  expect(await ui.group('Overrides of db').innerText()).toMatch(/db\/host.*"db2".*5432/s);
  expect(await ui.group('Overrides of typo').innerText()).toContain('"off"');
  expect(await ui.page.getByRole('switch', { name: 'Enabled' }).count()).toBe(2);
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();

  await variant.selectOption('Default: on (true)');
  await ui.link('pay').click();
  await ui.link('search').waitFor({ state: 'detached' });
  await pay.getByText('Disabled').waitFor();
  await pay.getByRole('switch').press('Space');
  await ui.button('Review').click();
  await ui.send('Save');
  await ui.shows(/^Saved as revision \d+$/);
  expect((await config.live('')).value).toMatchObject({ pay: FLAG, search: FLAG });
});

// @module-tag chromium
import { STALLED_LABEL } from '@latchkey/contracts';
import { connect, type Latchkey } from '@latchkey/sdk';
import { it, onTestFinished } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';
import { apply, SILENT } from '../problems/asking.js';
import { Dashboard, MARKUP, useChromium } from './dashboard.js';

useChromium();

it('puts a stuck lock and a rejected setting first, and leads to their remedies', { timeout: 300_000 }, async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const replica = async (): Promise<Latchkey> => {
    const client = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000, clientName: MARKUP });
    onTestFinished(() => client.close());
    await client
      .partitions('feeds', { names: ['acme'], logger: SILENT })
      .join(({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)));
    return client;
  };
  const [holder, waiter] = [await replica(), await replica(), await replica()];
  await holder.lock('zones/7').acquire({ owner: 'Billing.charge' });
  const waiting = waiter.lock('zones/7').acquire();
  for (const namespace of ['accounts', 'shop']) await holder.config(namespace).set('limit', 5);
  (await holder.config('shop').live('', { apply })).on('error', () => undefined);
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/`);
  await ui.shows('No problems with locks');

  await holder.config('shop').set('limit', -1, { force: true });
  await ui.link('Open the namespace').click();
  await ui.link('Undo a recent change').waitFor();
  await ui.expectAccessible();
  await ui.link('Undo a recent change').click();
  await ui.page
    .locator('ul.names a')
    .first()
    .filter({ hasText: /^shop.*problem$/ })
    .waitFor();
  await ui.expectAccessible();

  await ui.goTo('Locks');
  await ui.page.getByText('stuck', { exact: true }).waitFor({ timeout: 120_000 });
  await ui.expectRows('Held locks', [/^zones\/7 stuck .* 1 waiting/, /^partitions\/feeds .* 2 on standby/]);
  await ui.goTo('Cluster');
  await ui.shows('2 problems');
  await ui.shows(`by Billing.charge on ${MARKUP}`);
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();
  await ui.link('Release it').click();
  await ui.button('Force release').click();
  await ui.button('Force release', ui.dialog('Force release of zones/7?')).click();
  await waiting;
  await ui.page.getByText('It has granted nothing').waitFor({ state: 'detached' });
  await ui.page.close();
});

it('shows each kind of problem, however many another kind has', { timeout: 60_000 }, async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  await using client = await connect({ endpoints: cluster.endpoints });
  for (let run = 0; run < 33; run += 1)
    await client.runOnce(`migrate/${run % 11}`, () => Promise.reject(new Error('no table'))).catch(() => undefined);
  await client.config('shop').set('limit', -1);
  await client
    .config('shop')
    .live('', { apply })
    .catch(() => undefined);
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/`);
  await ui.shows('12 problems');
  await ui.shows('1–5 of 11');
  await ui.link('Open the namespace').waitFor();
  await ui.expectAccessible();
  await ui.page.close();
});

it('warns of a blocked leader on the page of its election', { timeout: 60_000 }, async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const labels = { [STALLED_LABEL]: '2020-01-01T00:00:00Z' };
  await using client = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000, labels });
  await client.election('outbox').campaign(null);
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/`);
  await ui.link('Open the election').click();
  await ui.shows('The main thread of its leader has been blocked');
  await ui.shows('main thread blocked');
  await ui.shows('What does: restart that instance');
  await ui.expectAccessible();
  await ui.page.close();
});

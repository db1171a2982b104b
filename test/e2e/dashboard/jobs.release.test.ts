// @module-tag chromium
import { expect, it } from 'vitest';
import { connect } from '@latchkey/sdk';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, MARKUP, useChromium } from './dashboard.js';

useChromium();

it("shows groups, their failing partitions and cron jobs, and groups a group's locks", async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const ui = await Dashboard.open(`${cluster.url('n1')}/ui/#/jobs`);
  await ui.shows('No cron jobs');
  const options = { endpoints: cluster.endpoints, sessionTtlMs: 120_000, clientName: 'orders' };
  await using a = await connect(options);
  await using b = await connect(options);
  const logger = { warn() {}, error() {} };
  for (const member of [a, b])
    await member
      .partitions('feeds', { names: ['acme', 'globex', 'initech', MARKUP], max: 2, settleMs: 0, logger })
      .join(({ name }) => name === MARKUP && Promise.reject(new Error(MARKUP)));
  await a.cron('invoices', '0 3 29 2 *', () => undefined, { timeZone: 'Europe/Berlin' });
  await b.cron('report', '*/3 * * * * *', () => Promise.reject(new Error('no paper')), { logger });
  await b.cron('sync', '* * * * * *', () => new Promise(() => undefined), { logger });
  await a.kv.put('cron/yearly', '2020-01-01T00:00:00.000Z');
  await a.cron('yearly', '@yearly', () => undefined);
  await a.lock('partitions/unrelated/1').acquire();
  await ui.expectRows('Partition groups', [
    /^feeds \| 2 \| (2 orders on \S+, pid \d+ ){2}\| 1 failing 3 running needs attention$/,
  ]);
  await ui.expectRows('Cron jobs', [
    /^report .* \| failed after .* \| orders.* \d+ failures? /,
    /^report: Error: no paper/,
    /^sync .* \| overdue \| .* \| running/,
    /^sync is still running for /,
    /^yearly .* \| missed /,
    /^yearly has missed its fire times since 2021-.* yearly shows only its last fire time/,
    /^invoices .*Never.* 1 replica$/,
  ]);

  await ui.goTo('Locks');
  await ui.expectRows('Held locks', [
    /^cron\/sync /,
    /^partitions\/feeds and 4 partitions/,
    /^partitions\/unrelated\/1/,
  ]);
  await ui.link('and 4 partitions').click();
  await ui.expectRows('Members', [/ \| 2 \| settled, coordinator/, / \| 2 \| settled(, on probation)? \|/]);
  await ui.expectRows('Partitions', [
    /^<img.* \| failing \| orders.*Error: <img/,
    /^acme \| running/,
    /^globex/,
    /^initech/,
  ]);
  expect(await ui.page.locator('main img').count()).toBe(0);
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();
  await ui.field('Search jobs').fill('INV');
  await ui.expectRows('Cron jobs', [/^invoices /]);

  await ui.goTo('Cluster');
  await ui.shows('4 problems');
  await ui.shows('latchkey partitions feeds');
  await ui.expectAccessible();
  await ui.expectFitsNarrowWindow();

  let callCount = 0;
  await a.cron('nights', '@every 1s', () => (callCount += 1) === 1 && Promise.reject(new Error('no bank')), {
    catchUp: 'all',
    logger,
  });
  await ui.link('nights').click();
  await ui.page.getByRole('button', { name: 'Dismiss…' }).click();
  await ui.page.getByRole('button', { name: 'Dismiss', exact: true }).click();
  await ui.shows('by dashboard');
  expect((await a.job('nights').status())?.unresolved).toEqual([]);
  await ui.page.close();
});

import { connect, type Latchkey } from '@latchkey/sdk';
import { UpCluster } from '../../../../test/support/launcher/up-cluster.js';
import { measureFirstLoad } from './first-load.js';
import { launchChromium } from './launch-chromium.js';
import { measureThroughputCost } from './throughput-cost.js';
import { VIEWS } from './views.js';

const ITEM_COUNT = 10_000;
const FILL_BATCH = 1_000;

/** The dashboard's size, its time to interactive, and its cost in lock throughput. The leader serves it. */
export async function measureDashboard({ rounds }: { readonly rounds: number }): Promise<void> {
  await using cluster = await UpCluster.start({ storage: 'postgres' });
  const { clientUrl } = await cluster.settledLeader();
  await using client = await connect({ endpoints: [clientUrl], sessionTtlMs: 120_000 });
  await fill(client);
  await using browser = await launchChromium();
  console.log(`${ITEM_COUNT} settings, ${ITEM_COUNT} held locks, Chromium ${browser.version()}`);
  console.log('\nFirst load with an empty cache (targets: 400 KB, 1000 ms)');
  for (const view of VIEWS) console.log(`  ${view.title}: ${await measureFirstLoad(browser, clientUrl, view)}`);
  console.log(`\nLock throughput, browser on the same machine, median of ${rounds} rounds (target: × 0.95)`);
  for (const line of await measureThroughputCost(browser, { clientUrl, client, rounds })) console.log(`  ${line}`);
}

async function fill(client: Latchkey): Promise<void> {
  for (let first = 0; first < ITEM_COUNT; first += FILL_BATCH) {
    const numbers = Array.from({ length: FILL_BATCH }, (_, index) => first + index);
    await client.config('bench').apply(numbers.map((number) => ({ key: `item-${number}`, value: { max: number } })));
    await Promise.all(numbers.map((number) => client.lock(`held/item-${number}`).acquire({ owner: { job: number } })));
  }
}

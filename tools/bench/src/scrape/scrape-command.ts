import { setTimeout as delay } from 'node:timers/promises';
import { Command } from 'commander';
import { PROBLEM_AFTER_MS } from '@latchkey/contracts';
import { connect, type Latchkey } from '@latchkey/sdk';
import { launchNode, placeNode } from '../../../../test/support/launcher/nodes.js';
import { summarize } from '../../../../test/support/measuring/statistics.js';
import { connectOneOfMany } from '../peers/latchkey-crowd.js';

const INSTANCES = 1_000;
const LOCKS_EACH = 10;
const ROUNDS = 8;
const WINDOW_MS = 1_000;

export function scrapeCommand(): Command {
  return new Command('scrape')
    .description('how much a scrape delays calls, with 10,000 held locks and 1,000 instances')
    .action(async () => {
      const { settings, clientUrl } = await placeNode('n1');
      // In memory, no write to a disk hides a delay.
      const node = launchNode({ ...settings, LATCHKEY_STORAGE: 'memory' });
      const clients: Latchkey[] = [];
      try {
        while (node.runs && (await fetch(`${clientUrl}/readyz`).catch(() => null))?.ok !== true) await delay(100);
        await measure(clientUrl, clients);
      } finally {
        await Promise.allSettled(clients.map((client) => client.close()));
        await node.stop('SIGKILL');
      }
    });
}

async function measure(url: string, clients: Latchkey[]): Promise<void> {
  const caller = await connect({ endpoints: [url] });
  clients.push(caller);
  await caller.config('fleet').apply(Array.from({ length: 100 }, (_, index) => ({ key: `key${index}`, value: 1 })));
  const apply = (value: { key0?: number }): void => {
    if (value.key0 !== 1) throw new Error('key0 must be 1');
  };
  for (let index = 0; index < INSTANCES; index += 1) {
    const client = await connectOneOfMany([url]);
    clients.push(client);
    (await client.config('fleet').live('', { apply })).on('error', () => undefined);
    await Promise.all(Array.from({ length: LOCKS_EACH }, (_, lock) => client.lock(`held/${index}/${lock}`).acquire()));
  }
  const stuck = delay(PROBLEM_AFTER_MS);
  await compare('Healthy', url, caller);
  for (let index = 0; index < INSTANCES; index += 1)
    caller
      .lock(`held/${index}/0`)
      .acquire()
      .catch(() => undefined);
  await caller.config('fleet').set('key0', 2);
  await stuck;
  await compare('Every instance rejects its settings, and 1,000 locks are stuck', url, caller);
}

/** Times one caller's lock pairs in alternating windows, with one scrape in the middle of every second one. */
async function compare(title: string, url: string, caller: Latchkey): Promise<void> {
  const scrapes: number[] = [];
  let text = '';
  const scrape = async (): Promise<void> => {
    const startMs = performance.now();
    text = await (await fetch(`${url}/metrics`)).text();
    scrapes.push(performance.now() - startMs);
  };
  const window = async (): Promise<number[]> => {
    const times: number[] = [];
    for (const endMs = performance.now() + WINDOW_MS; performance.now() < endMs;) {
      const startMs = performance.now();
      await caller.lock('probe').run(() => undefined);
      times.push(performance.now() - startMs);
    }
    return times;
  };
  await Promise.all([window(), scrape()]);
  const [quiet, scraped] = [new Array<number[]>(), new Array<number[]>()];
  for (let round = 0; round < ROUNDS; round += 1) {
    quiet.push(await window());
    scraped.push((await Promise.all([window(), delay(WINDOW_MS / 2).then(scrape)]))[0]);
  }
  console.log(`${title}: ${text.match(/^latchkey_problems\{kind="(lock|setting)"\} \d+$/gm)?.join(', ')}`);
  console.log(`  a scrape takes ${summarize(scrapes).p50.toFixed(0)} ms`);
  for (const field of ['p50', 'p99', 'max'] as const) {
    const medianOf = (windows: number[][]): number => summarize(windows.map((times) => summarize(times)[field])).p50;
    const [without, during] = [medianOf(quiet), medianOf(scraped)];
    const times = `${without.toFixed(2)} ms without, ${during.toFixed(2)} ms with a scrape`;
    console.log(`  ${field} of a second's lock pairs: ${times} (${(during / without).toFixed(2)}x)`);
  }
}

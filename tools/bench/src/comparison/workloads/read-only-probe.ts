// A process of its own, which loads nothing but the SDK under test.
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

export type ReaderCost = { readonly connectMs: number; readonly clientMiB: number };

/** Lets a worker thread finish starting, if the client has one. */
const WORKER_START_MS = 600;
/** V8 returns freed pages in the background. */
const SWEEP_MS = 100;

async function residentMiB(): Promise<number> {
  globalThis.gc?.();
  await sleep(SWEEP_MS);
  return process.memoryUsage.rss() / 1024 ** 2;
}

const [entry = '', endpoint = ''] = process.argv.slice(2);
const sdk = (await import(pathToFileURL(entry).href)) as typeof import('@latchkey/sdk');
const beforeMiB = await residentMiB();
const startMs = performance.now();
const client = await sdk.connect({ endpoints: [endpoint] });
const connectMs = performance.now() - startMs;
await client.kv.get('bench/0');
await client.kv.watch('bench/0').opened;
await sleep(WORKER_START_MS);
const cost: ReaderCost = { connectMs, clientMiB: (await residentMiB()) - beforeMiB };
console.log(JSON.stringify(cost));
await client.close();

import { once } from 'node:events';
import { createConnection, createServer, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, type Latchkey } from '@latchkey/sdk';
import { Command } from 'commander';
import { ProcessCluster } from '../cluster/process-cluster.js';
import { summarize } from '../statistics.js';

const TERMS = { ttlMs: 600_000 };
const ROUNDS = 9;
const ROUND_MS = 500;
const TARGET_RATIO = 2;
const IDLE_HOLDS = 10_000;
const IDLE_MS = 30_000;

type Pair = (caller: number) => Promise<void>;

export function timedCommand(): Command {
  return new Command('timed')
    .description('timed lock pairs beside ordinary ones, and the traffic of idle holds; about 2 minutes')
    .action(async () => {
      await using cluster = await ProcessCluster.start({});
      await using client = await connect({ endpoints: cluster.endpoints });
      await compare(client, 'one caller', 1, String);
      await compare(client, '64 callers, each with its own lock', 64, String);
      await compare(client, '8 callers of one lock', 8, () => 'shared');
      const node = new URL((await client.status()).endpoint ?? '');
      const [none, many] = await Promise.all([idleBytes(node, 0), idleBytes(node, IDLE_HOLDS)]);
      console.log(
        `bytes sent in ${IDLE_MS / 1_000} s: ${none} by a client without holds, ${many} by one with ${IDLE_HOLDS}`,
      );
    });
}

/** The kinds take turns, so that other load on the machine hits both. The first round warms up. */
async function compare(
  client: Latchkey,
  what: string,
  callers: number,
  nameOf: (caller: number) => string,
): Promise<void> {
  const ordinary: Pair = async (caller) => (await client.lock(nameOf(caller)).acquire()).release();
  const timed: Pair = async (caller) => (await client.timedLock(nameOf(caller), TERMS).acquire()).release();
  const ratios: number[] = [];
  for (let round = 0; round <= ROUNDS; round += 1)
    ratios.push((await pairMs(timed, callers)) / (await pairMs(ordinary, callers)));
  const { p50, min, max } = summarize(ratios.slice(1));
  const verdict = p50 > TARGET_RATIO ? `; MISSES the target of ${TARGET_RATIO}` : '';
  console.log(
    `${what}: a timed pair takes ${p50.toFixed(2)} times as long (${min.toFixed(2)} to ${max.toFixed(2)})${verdict}`,
  );
  if (p50 > TARGET_RATIO) process.exitCode = 1;
}

async function pairMs(pair: Pair, callers: number): Promise<number> {
  const startMs = performance.now();
  let count = 0;
  await Promise.all(
    Array.from({ length: callers }, async (_, caller) => {
      for (; performance.now() - startMs < ROUND_MS; count += 1) await pair(caller);
    }),
  );
  return (performance.now() - startMs) / count;
}

/** What an idle client sends through a proxy, including the renewals of its session. */
async function idleBytes(node: URL, holds: number): Promise<number> {
  let byteCount = 0;
  const proxy = createServer((socket) => {
    socket.on('data', ({ length }) => (byteCount += length));
    pipeline(socket, createConnection(Number(node.port), node.hostname), socket, () => undefined);
  }).unref();
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  // A TCP server has an address with a port.
  await using client = await connect({ endpoints: [`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`] });
  await client.timedLock('first', TERMS).run(() => undefined);
  await Promise.all(Array.from({ length: holds }, (_, index) => client.timedLock(`idle/${index}`, TERMS).acquire()));
  await delay(5_000);
  const before = byteCount;
  await delay(IDLE_MS);
  return byteCount - before;
}

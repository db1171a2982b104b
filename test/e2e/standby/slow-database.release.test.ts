// @module-tag posix
// @module-tag postgres
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { runCli } from '../../support/cli.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { PooledApplication, stateOfSessions } from '../../support/pooled-application.js';
import { Pooler } from '../../support/poolers.js';
import { SlowProxy } from '../../support/slow-proxy.js';
import { waitFor } from '../../support/wait-for.js';
import { clientOf, PairProcess } from './pair.js';

const SPELL_MS = 25_000;
const TTL_MS = 10_000;
const HOLDERS = 4;

/** Holders whose renewals fall at different times, and a writer that keeps the log's connection busy. */
async function holdLocks(url: string) {
  const pair = [await PairProcess.start(url), await PairProcess.start(url)] as const;
  const signals: AbortSignal[] = [];
  for (let number = 0; number < HOLDERS; number += 1) {
    const client = await clientOf(...pair.slice(number % 2));
    signals.push((await client.lock(`held/${number}`).acquire()).signal);
    await sleep(700);
  }
  const writer = await clientOf(...pair);
  const endure = async (): Promise<void> => {
    for (const endMs = performance.now() + SPELL_MS; performance.now() < endMs;) await writer.kv.put('key', 'value');
    expect((await writer.kv.get('key'))?.value.toString()).toBe('value');
    expect(signals.flatMap(({ reason }) => reason ?? [])).toEqual([]);
    expect(pair.map(({ takeovers }) => takeovers)).toEqual([1, 0]);
  };
  return { endpoint: pair[0].url, endure, pair, signals, writer };
}

it('keeps locks when the round trip to the database rises to a quarter of their TTL', async () => {
  const url = new URL((await createManagedDatabase()).url);
  await using proxy = await SlowProxy.into(url);
  const { endure } = await holdLocks(url.href);
  proxy.roundTripMs = 2_500;
  await endure();
  proxy.roundTripMs = 0;
});

it("keeps locks in the queue of the application's pool, which doctor names", { tags: ['pgbouncer'] }, async () => {
  await using pooler = await Pooler.pgbouncer((await createManagedDatabase()).url, { poolSize: 15 });
  const { endpoint, endure } = await holdLocks(pooler.url);
  await using application = new PooledApplication(pooler.url, 48, 1_000);
  await endure();
  const { stdout } = await runCli([endpoint], ['doctor']);
  expect(stdout).toContain("for a session from the pooler's queue");
  expect(stdout).not.toMatch(/slow disk|ERROR|test write/);
  expect([...application.found, ...application.failures]).toEqual([]);
});

it.for([
  { queue: '0.6 s', clientCount: 24 },
  { queue: '2.2 s', clientCount: 48 },
])('keeps locks through a planned takeover in a queue of $queue', { tags: ['pgbouncer'] }, async ({ clientCount }) => {
  await using pooler = await Pooler.pgbouncer((await createManagedDatabase()).url, { poolSize: 15 });
  const { pair, signals, writer } = await holdLocks(pooler.url);
  {
    await using application = new PooledApplication(pooler.url, clientCount, 1_000);
    await sleep(TTL_MS);
    await Promise.all([pair[0].program.stop(), pair[1].active()]);
    await Promise.all([writer.kv.put('key', 'value'), sleep(TTL_MS)]);
    expect(signals.flatMap(({ reason }) => reason ?? [])).toEqual([]);
    expect([...application.found, ...application.failures]).toEqual([]);
  }
  // This needs every session of the pool at once.
  expect((await stateOfSessions(pooler.url, 15)).flat()).toEqual([]);
});

it(
  'keeps locks in that queue if the successor is stopped too, and counts neither',
  { tags: ['pgbouncer'] },
  async () => {
    await using pooler = await Pooler.pgbouncer((await createManagedDatabase()).url, { poolSize: 15 });
    const all = [
      await PairProcess.start(pooler.url),
      await PairProcess.start(pooler.url),
      await PairProcess.start(pooler.url),
    ];
    const { signal } = await (await clientOf(...all)).lock('held').acquire();
    await using _application = new PooledApplication(pooler.url, 48, 1_000);
    await sleep(TTL_MS);
    const active = () => waitFor('a takeover', async () => all.find(({ isActive }) => isActive) ?? null, 6 * TTL_MS);
    for (let stops = 0; stops < 2; stops += 1) await (await active()).program.stop();
    const { url } = await active();
    expect(await (await fetch(`${url}/v1/status`)).json()).toMatchObject({ standby: { toleratedProcessFailures: 0 } });
    await sleep(TTL_MS);
    expect(signal.reason).toBeUndefined();
  },
);

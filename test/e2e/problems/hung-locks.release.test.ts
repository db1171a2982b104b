// Locks that hang for a real minute. The cases wait side by side.
import { setTimeout as delay } from 'node:timers/promises';
import { connect, LockHeldError, type CronContext, type Latchkey } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { countsOf, listOf, SILENT } from './asking.js';
import { startPair } from '../standby/pair.js';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';

const OPTIONS = { timeout: 300_000, tags: ['postgres'] };

async function clientOf(url: string): Promise<Latchkey> {
  const client = await connect({ endpoints: [url], sessionTtlMs: 120_000, clientName: 'billing' });
  onTestFinished(() => client.close());
  return client;
}

const namesAt = async (url: string): Promise<string[]> => (await listOf(url)).problems.map(({ name }) => name);

it('lists hung locks on every node, and through a standby and its takeover', OPTIONS, async () => {
  await using cluster = await ServerCluster.start({
    storage: 'memory',
    settings: { LATCHKEY_LONG_HOLDS: 'other, leader/,' },
  });
  const [first, second, third] = [cluster.url('n1'), cluster.url('n2'), cluster.url('n3')];
  const { active, standby } = await startPair();
  const [holder, paired] = [await clientOf(second), await clientOf(standby.url)];
  const rival = await clientOf(first);
  for (const name of ['-odd name', 'http', 'leader/a', 'own', 'tried'])
    await holder.lock(name).acquire({ owner: 'charge' });
  await paired.lock('paired').acquire();
  (await clientOf(standby.url))
    .lock('paired')
    .acquire()
    .catch(() => undefined);
  expect((await runCli(cluster.endpoints, ['problems'])).code).toBe(0);
  await delay(61_000);
  expect(await namesAt(third)).toEqual([]);

  for (const name of ['-odd name', 'leader/a'])
    await expect(rival.lock(name).acquire({ waitMs: 50 })).rejects.toThrow('timed out');
  await expect(holder.lock('own').acquire({ waitMs: 50 })).rejects.toThrow(LockHeldError);
  for (const client of [rival, holder]) expect(await client.lock('tried').tryAcquire()).toBeNull();
  const { id } = await rival.lease({ ttlMs: 60_000 });
  await fetch(`${first}/v1/locks/http/acquire`, { method: 'POST', body: JSON.stringify({ lease: id, waitMs: 50 }) });
  for (const url of [second, third]) await expect.poll(() => namesAt(url)).toEqual(['-odd name', 'http', 'own']);
  expect(await countsOf(third)).toMatchObject({ lock: 3 });
  const { code, stdout } = await runCli(cluster.endpoints, ['problems']);
  expect(code).toBe(1);
  expect(stdout).toMatch(/by charge on billing@.*\n {2}-> latchkey unlock --fencing-token \d+ -- '-odd name'\n/);
  const { command = '' } = (await listOf(third)).problems.at(-1) ?? {};
  expect((await runCli([first], command.split(' ').slice(1))).code).toBe(0);
  expect(await namesAt(third)).toEqual(['-odd name', 'http']);

  expect(await namesAt(standby.url)).toEqual(['paired']);
  await active.program.stop('SIGKILL');
  await standby.active();
  await expect.poll(() => namesAt(standby.url), { timeout: 120_000 }).toEqual(['paired']);
});

it('lists a rare job that hangs, and not one that saves checkpoints', { timeout: 300_000 }, async () => {
  await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  const url = cluster.url('n1');
  const client = await clientOf(url);
  const end = new AbortController();
  onTestFinished(() => end.abort());
  for (const name of ['busy', 'hung']) {
    let count = 0;
    const work = async ({ save }: CronContext): Promise<void> => {
      if (++count !== 4) return;
      for (let step = 0; !end.signal.aborted; await delay(1_000)) if (name === 'busy') await save(++step);
    };
    await client.cron(name, '0 3 1 1 *', work, { logger: SILENT });
    const run = (year: number): Promise<unknown> =>
      client.job(name).run({ fireTime: new Date(`${year}-01-01T03:00Z`) });
    for (const year of [2020, 2021, 2022]) await run(year);
    run(2023).catch(() => undefined);
  }
  await expect.poll(() => namesAt(url), { timeout: 120_000, interval: 1_000 }).toEqual(['hung']);
  const { command = '' } = (await listOf(url)).problems[0] ?? {};
  for (const each of command.split('; '))
    expect(await runCli([url], each.split(' ').slice(1))).toMatchObject({ code: 0 });
  expect(await namesAt(url)).toEqual([]);
});

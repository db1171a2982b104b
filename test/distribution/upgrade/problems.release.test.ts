// Locks that hang for a real minute. The cases wait side by side.
import { setTimeout as delay } from 'node:timers/promises';
import { connect, LockHeldError, type Latchkey } from '@latchkey/sdk';
import { expect, it, onTestFinished } from 'vitest';
import { countsOf, listOf } from '../../e2e/problems/asking.js';
import { startPair } from '../../e2e/standby/pair.js';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleasedSdk, PREVIOUS_RELEASE } from './released-build.js';

const OPTIONS = { timeout: 300_000, tags: ['postgres'] };

async function clientOf(url: string, open = connect): Promise<Latchkey> {
  const client = await open({ endpoints: [url], sessionTtlMs: 120_000, clientName: 'billing' });
  onTestFinished(() => client.close());
  return client;
}

const namesAt = async (url: string): Promise<string[]> => (await listOf(url)).problems.map(({ name }) => name);

it('lists hung locks in the middle of an upgrade, and through a standby and its takeover', OPTIONS, async () => {
  await using cluster = await ServerCluster.prepare({ storage: 'memory' });
  cluster.startNode('n1', { entry: PREVIOUS_RELEASE.server });
  for (const id of ['n2', 'n3']) cluster.startNode(id, { settings: { LATCHKEY_LONG_HOLDS: 'other, leader/,' } });
  await cluster.leader();
  const [old, second, third] = [cluster.url('n1'), cluster.url('n2'), cluster.url('n3')];
  const { active, standby } = await startPair();
  const [holder, paired] = [await clientOf(second), await clientOf(standby.url)];
  const rival = await clientOf(old, (await importReleasedSdk(PREVIOUS_RELEASE)).connect);
  for (const name of ['-old sdk', 'http', 'leader/a', 'own', 'tried'])
    await holder.lock(name).acquire({ owner: 'charge' });
  await paired.lock('paired').acquire();
  (await clientOf(standby.url))
    .lock('paired')
    .acquire()
    .catch(() => undefined);
  expect(await runCli([old], ['problems'])).toMatchObject({ code: 1, stderr: expect.stringContaining('Latchkey 1.0') });
  expect((await runCli(cluster.endpoints, ['problems'])).code).toBe(0);
  await delay(61_000);
  expect(await namesAt(third)).toEqual([]);

  for (const name of ['-old sdk', 'leader/a'])
    await expect(rival.lock(name).acquire({ waitMs: 50 })).rejects.toThrow('timed out');
  await expect(holder.lock('own').acquire({ waitMs: 50 })).rejects.toThrow(LockHeldError);
  for (const client of [rival, holder]) expect(await client.lock('tried').tryAcquire()).toBeNull();
  const { id } = await rival.lease({ ttlMs: 60_000 });
  await fetch(`${old}/v1/locks/http/acquire`, { method: 'POST', body: JSON.stringify({ lease: id, waitMs: 50 }) });
  for (const url of [second, third]) await expect.poll(() => namesAt(url)).toEqual(['-old sdk', 'http', 'own']);
  expect(await countsOf(third)).toMatchObject({ lock: 3 });
  const { code, stdout } = await runCli(cluster.endpoints, ['problems']);
  expect(code).toBe(1);
  expect(stdout).toMatch(/by charge on billing@.*\n {2}-> latchkey unlock --fencing-token \d+ -- '-old sdk'\n/);
  const { command = '' } = (await listOf(third)).problems.at(-1) ?? {};
  expect((await runCli([old], command.split(' ').slice(1))).code).toBe(0);
  expect(await namesAt(third)).toEqual(['-old sdk', 'http']);

  expect(await namesAt(standby.url)).toEqual(['paired']);
  await active.program.stop('SIGKILL');
  await standby.active();
  await expect.poll(() => namesAt(standby.url), { timeout: 120_000 }).toEqual(['paired']);
});

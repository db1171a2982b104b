import { expect, it } from 'vitest';
import { createManagedDatabase } from '../../../support/managed-postgres.js';
import { queryOnce } from '../../../support/postgres.js';
import { expectRaisedTokens, ManualProcess, serve } from './manual-process.js';

const HELD = { LATCHKEY_MAX_CLUSTER_VERSION: '8' };

it('holds the cluster version if a process is stopped while it raises the tokens', { tags: ['postgres'] }, async () => {
  const { url } = await createManagedDatabase();
  const first = await serve(url, HELD);
  const kept = await first.lock();
  first.state = 'stopping';
  await first.beat();
  await first.stop();
  await queryOnce(url, "UPDATE latchkey.origin SET place = 'an earlier run'");

  const stopped = new ManualProcess(url, HELD);
  await stopped.claim();
  stopped.state = 'stopping';
  await stopped.beat();
  await stopped.guard.prepare(stopped.id);
  await stopped.stop();

  expect(await queryOnce(url, 'SELECT format FROM latchkey.store')).toEqual([{ format: 14 }]);
  await expectRaisedTokens(await serve(url, HELD), kept, kept);
});

it.for([
  ['runs', { clusterVersion: 8, status: 410 }],
  ['was killed', { clusterVersion: 9, status: 200 }],
] as const)('jumps beside an older process that %s', { tags: ['postgres'] }, async ([fate, expected]) => {
  const { url } = await createManagedDatabase();
  const first = await serve(url, HELD);
  const kept = await first.lock();
  await first.stop();
  await queryOnce(url, "UPDATE latchkey.origin SET place = 'an earlier run'");
  if (fate === 'runs') await new ManualProcess(url, HELD).beat();

  const next = new ManualProcess(url);
  await expect.poll(async () => (await next.beat()).processes.find(({ id }) => id === first.id)?.heartbeat).toBeNull();
  await next.claim();
  await next.guard.prepare(next.id);
  await next.stop();
  // This one leaves the version as the jump has left it.
  const last = await serve(url, HELD);
  const { clusterVersion } = await last.call('GET', '/v1/status');
  const { status } = await fetch(`${last.url}/v1/kv?prefix=locks/&revision=${kept.token}`);
  expect({ clusterVersion, status }).toEqual(expected);
  await expectRaisedTokens(last, kept, kept);
});

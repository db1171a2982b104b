import { expect, it, vi } from 'vitest';
import { CORES } from '../client-internals.js';
import { LatchkeyError } from '../errors/latchkey-error.js';
import type { RequestPort } from '../requests/request-port.js';
import { CronFleet } from '../test-support/cron-fleet.js';

/** A run whose next request times out, and a second replica. */
async function timingOut() {
  const fleet = await CronFleet.start();
  for (let count = 0; count < 2; count += 1) await fleet.add();
  await fleet.goTo('01T03:00');
  const run = fleet.last;
  await run.save(1);
  const call = vi.spyOn(CORES.get(run.client)?.requests as RequestPort, 'call');
  call.mockRejectedValueOnce(new LatchkeyError('OUTCOME_UNKNOWN', 'timed out'));
  const outcome = run.save(2).then(
    () => 'saved',
    () => 'failed',
  );
  return { fleet, run, call, outcome };
}

it('repeats a save behind the try that may still be in flight, and a successor goes on from it', async () => {
  const { fleet, run, call, outcome } = await timingOut();
  await fleet.pass(1_000);
  const tries = call.mock.calls.filter(([{ op }]) => op === 'txn').map(([, options]) => options?.afterAllEarlier);
  expect([await outcome, tries]).toEqual(['saved', [false, true]]);
  await fleet.cluster.expireSession(run.client);
  await fleet.pass(10_000);
  expect([fleet.calls.length, fleet.last.checkpoint]).toEqual([2, 2]);
});

it('stores no repeat of a save after the lock was lost', async () => {
  const { fleet, run, outcome } = await timingOut();
  await fleet.cluster.expireSession(run.client);
  await fleet.pass(10_000);
  expect([await outcome, fleet.calls.length, fleet.last.checkpoint]).toEqual(['failed', 2, 1]);
});

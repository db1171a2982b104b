import { expect, it } from 'vitest';
import { CronFleet } from '../test-support/cron-fleet.js';

it('with compactHistory, a job writes under 1.5 kB a run, and its history has each run as it was recorded', async () => {
  const fleet = await CronFleet.start();
  const { kv } = fleet.operator;
  await fleet.add({ compactHistory: true }, '@every 1m');
  const recorded: unknown[] = [];
  let [revision, bytes] = [0, 0];
  const count = async () => {
    const page = await kv.range({ prefix: 'latchkey-jobs/' });
    for (const entry of page.entries) if (entry.modRevision > revision) bytes += entry.text().length;
    revision = page.revision;
  };
  for (let run = 0; run < 55; run += 1) {
    if (run === 30) bytes = 0;
    if (run === 51) expect(bytes / 21).toBeLessThan(1_500);
    await fleet.pass(59_000 + Number(run === 0) * 1_000).then(count);
    await fleet.finish(run === 53 ? 'no bank' : undefined).then(count);
    recorded.unshift({ kind: 'run', ...(await fleet.controls.status())?.lastRun });
    expect(await fleet.controls.history()).toEqual(recorded.slice(0, 30));
  }
});

it('without it, the key that every release reads lists each run', async () => {
  const fleet = await CronFleet.start();
  await fleet.add({}, '@every 1m');
  for (let run = 0; run < 33; run += 1) await fleet.pass(60_000).then(() => fleet.finish());
  const stored = await fleet.operator.kv.get('latchkey-jobs/billing/history');
  expect(JSON.parse(String(stored?.text())).events.toReversed()).toEqual(await fleet.controls.history());
});

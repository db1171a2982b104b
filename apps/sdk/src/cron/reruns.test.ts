import { expect, it } from 'vitest';
import { at, CronFleet } from '../test-support/cron-fleet.js';

const TURNS = [0, 25, 50, 75, 100, 150, 200, 400, null];

it.each(TURNS)('runs a fire time once, if its rerun is asked for %s turns after an unlock', async (turns) => {
  const fleet = await CronFleet.start();
  for (let count = 0; count < 2; count += 1) await fleet.add({ catchUp: 'all' });
  await fleet.goTo('01T03:00');
  const [holder] = (await fleet.operator.lock('cron/billing').inspect()).holders;
  await fleet.operator.kv.delete(`locks/cron/billing/${holder?.lease}`);
  const finish = async (): Promise<void> => {
    await fleet.pass();
    if (fleet.calls.length > 1) await fleet.finish();
  };
  if (turns === null) for (let count = 0; count < 3; count += 1) await finish();
  else for (let count = 0; count < turns; count += 1) await Promise.resolve();
  const rerun = fleet.controls.run({ fireTime: at('01T03:00'), ifNeeded: true }).then(
    ({ outcome }) => outcome,
    ({ code }: { code: string }) => code,
  );
  for (let count = 0; count < 5; count += 1) await finish();
  expect(await fleet.history()).toEqual(['01T03:00 crashed', '01T03:00 succeeded']);
  expect(await rerun).toMatch(/succeeded|CONFLICT/);
});

// A sync passes the check of every write, and its plan foretells that.
import { expect, it } from 'vitest';
import { useTeams } from './team.js';

const teamOf = useTeams();

it('refuses a slip in the plan as in the sync, unless it is forced or its fallback is allowed', async () => {
  const team = await teamOf('slip');
  team.commit({ 'app.yaml': 'limits: {max: 20}' });
  await team.sync();
  await team.serve();
  team.commit({ 'app.yaml': 'limits: {max: 20, mni: 2}' });
  for (const { code, text } of [await team.plan(), await team.sync()])
    expect([code, text]).toEqual([10, expect.stringContaining('did you mean limits/min')]);
  team.commit({ 'app.yaml': 'limits: {mxa: 20} # latchkey: allow-fallback limits/max' });
  expect(await team.sync()).toMatchObject({ code: 0 });
  team.commit({ 'app.yaml': 'limits: {mxa: 20, mni: 2}' });
  expect([(await team.plan('--force')).code, (await team.sync('--force')).code]).toEqual([0, 0]);
  expect(await team.stored()).toEqual({ 'limits/mxa': 20, 'limits/mni': 2 });
});

// What people do during an incident, and while a sync is running, must outlast that sync.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { start } from '../../support/cli.js';
import { useTeams } from './team.js';

const teamOf = useTeams();
const FLAG = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'on' };
const rollOut = (team: Awaited<ReturnType<typeof teamOf>>) =>
  start(['config', 'sync', team.folder, '--rollout', '100%', '--bake', '1h'], team.deployVariables);

it.each([false, true])(
  'aborts a roll-out that would hide a new edit (job cancelled: %s)',
  { tags: ['posix'] },
  async (isCancelled) => {
    const team = await teamOf(`during${isCancelled}`);
    team.commit({ 'base.yaml': 'limits: {max: 100}', 'app.yaml': 'a: 1' });
    await team.sync();
    const { live } = await team.serve();
    team.commit({ 'app.yaml': 'a: 1\nlimits: {max: 200}' });
    const job = rollOut(team);
    await expect.poll(() => live.value).toMatchObject({ max: 200 });
    if (isCancelled) await job.stop('SIGTERM');
    await team.person.config(team.base).set('limits/min', 2);
    expect(await team.config.rollouts()).toContainEqual(
      expect.objectContaining({ phase: expect.stringMatching(/stage|bake/) }),
    );
    await team.person.config(team.base).set('limits/max', 5);
    await expect.poll(() => live.value).toMatchObject({ max: 5 });
    const told = expect.stringContaining(isCancelled ? 'goes on' : 'limits/max was changed by hand');
    expect(await job.ended).toMatchObject({ code: isCancelled ? 143 : 10, stderr: told });
    expect(await team.sync()).toMatchObject({ code: 10, text: expect.stringContaining('would hide') });
  },
);

it.each([
  ['base', 'app'],
  ['app', 'base'],
] as const)('refuses to bring back a deleted key by moving it from %s to %s', async (from, to) => {
  const team = await teamOf(`from${from}`);
  team.commit({ [`${from}.yaml`]: 'a: 1\nlimits: {max: 500}', [`${to}.yaml`]: 'b: 1' });
  await team.sync();
  const { live } = await team.serve();
  await team.person.config(team[from]).delete('limits/max', { comment: 'incident 7' });
  team.commit({ [`${from}.yaml`]: 'a: 1', [`${to}.yaml`]: 'b: 1\nlimits: {max: 500}' });
  const refused = { code: 10, text: expect.stringMatching(/would undo the deletion of.*incident 7/) };
  expect([await team.plan(), await team.sync(), live.value]).toMatchObject([refused, refused, { max: 10 }]);
  expect([(await team.sync('--overwrite', `${team[to]}/limits/max`)).code, live.value]).toMatchObject([
    0,
    { max: 500 },
  ]);
  expect((await team.plan('--exit-code')).code).toBe(0);
});

it('stops before a step that would hide an edit made during an earlier step', async () => {
  const team = await teamOf('between');
  team.commit({ 'aaa.yaml': 'n: 1', 'base.yaml': 'limits: {max: 100}', 'app.yaml': 'a: 1' });
  await team.sync();
  const { live, client } = await team.serve();
  const first = await client.config('between-aaa').live('');
  team.commit({ 'aaa.yaml': 'n: 2', 'app.yaml': 'a: 1\nlimits: {max: 100}' });
  const job = rollOut(team);
  await expect.poll(() => first.value).toEqual({ n: 2 });
  await team.person.config(team.base).set('limits/max', 5);
  await (await team.person.config('between-aaa').getRollout())?.promote();
  expect(await job.ended).toMatchObject({ code: 5, stderr: expect.stringMatching(/limits\/max was changed during/) });
  expect([await team.stored(), live.value]).toEqual([{ a: 1 }, { min: 1, max: 5 }]);
});

it.each([false, true])(
  'aborts the roll-out of a file that a revert removes (job cancelled: %s)',
  { tags: ['posix'] },
  async (isCancelled) => {
    const team = await teamOf(`removed${isCancelled}`);
    team.commit({ 'base.yaml': 'limits: {max: 100}' });
    await team.sync();
    const { live } = await team.serve();
    team.commit({ 'app.yaml': 'limits: {max: 900}' });
    const job = rollOut(team);
    await expect.poll(() => live.value).toMatchObject({ max: 900 });
    if (isCancelled) await job.stop('SIGTERM');
    rmSync(join(team.folder, `${team.app}.yaml`));
    expect((await team.plan()).text).toContain('app.yaml is not in this folder, so a sync would abort roll-out');
    expect(await team.sync()).toMatchObject({
      code: 0,
      text: expect.stringContaining('the removal of app.yaml reverts'),
    });
    await expect.poll(() => live.value).toMatchObject({ max: 100 });
    expect([(await job.ended).code, await team.stored()]).toEqual([isCancelled ? 143 : 10, {}]);
  },
);

it("leaves alone the roll-out that the same identity's sync of another folder follows", async () => {
  const team = await teamOf('folders');
  const { live } = await team.serve();
  team.commit({ 'app.yaml': 'limits: {max: 900}' });
  const job = rollOut(team);
  await expect.poll(() => live.value).toMatchObject({ max: 900 });
  rmSync(join(team.folder, `${team.app}.yaml`));
  team.commit({ 'base.yaml': 'a: 1' });
  expect((await team.sync()).code).toBe(0);
  await (await team.config.getRollout())?.promote();
  expect([(await job.ended).code, await team.stored()]).toEqual([0, { 'limits/max': 900 }]);
});

it.each([
  ['field', 'limits: {password: changeme}', 'limits/password'],
  ['above', 'limits: []', 'limits'],
])('refuses to hide a secret behind a later layer: %s', async (name, app, key) => {
  const team = await teamOf(name);
  team.commit({ 'app.yaml': 'a: 1' });
  await team.person.config(team.base).set('limits/password', 'hunter2-real', { secret: true });
  await team.serve();
  team.commit({ 'app.yaml': `a: 1\n${app}` });
  const refused = { code: 10, text: expect.stringContaining(`app/${key} would hide the secret base/limits/password`) };
  expect([await team.plan(), await team.sync(), await team.sync('--overwrite')]).toMatchObject([refused, refused, refused]); // prettier-ignore
  expect((await team.plan('--overwrite', `${team.app}/${key}`)).text).not.toContain('would hide');
  team.commit({ 'app.yaml': 'a: 1\nlimits: {max: 5}' });
  expect((await team.sync()).code).toBe(0);
});

it("replaces a secret with a file's value only if --overwrite names it", async () => {
  const team = await teamOf('placeholder');
  team.commit({ 'app.yaml': 'db: {password: changeme}\nopen: true' });
  await team.sync();
  await team.config.set('db/password', 'hunter2-real', { secret: true });
  await team.config.set('open', false);
  const password = async () => (await team.config.get('db/password', { reveal: true }))?.value;
  const { text } = await team.plan();
  expect(text).toContain('db/password stays, because it is a secret');
  expect(text).toMatch(/sync with --overwrite app\/open$/m);
  for (const named of [[], [team.app], [`${team.app}/db`]]) {
    expect((await team.sync('--overwrite', ...named)).code).toBe(0);
    expect([await password(), (await team.stored())['open']]).toEqual(['hunter2-real', true]);
  }
  await team.sync('--overwrite', `${team.app}/db/password`);
  expect(await password()).toBe('changeme');
});

it('does not take a namespace for new after a purge has removed every trace of its keys', async () => {
  const team = await teamOf('traceless');
  team.commit({ 'app.yaml': 'checkout: true' });
  await team.sync();
  await team.config.delete('checkout');
  await team.config.purgeHistory();
  const kept = { code: 0, text: expect.stringContaining('checkout stays absent') };
  expect([await team.sync(), await team.stored()]).toEqual([expect.objectContaining(kept), {}]);
  expect((await team.sync('--overwrite', `${team.app}/checkout`)).code).toBe(0);

  await team.person.config(team.base).setRetention({ versions: 5 });
  team.commit({ 'base.yaml': 'a: 1' });
  expect((await team.sync()).code).toBe(0);
});

it("ends a field's hand edit by the name of its flag, and says if a name matches no edit", async () => {
  const team = await teamOf('named');
  team.commit({ 'app.flagd.json': JSON.stringify({ flags: { banner: FLAG } }) });
  await team.sync();
  await team.config.set('banner/state', 'DISABLED');
  expect((await team.sync('--overwrite', `${team.app}/baner`)).text).toContain('app/baner changes nothing');
  expect((await team.sync('--overwrite', `${team.app}/banner`)).text).not.toContain('changes nothing');
  expect(await team.stored()).toEqual({ banner: FLAG });
});

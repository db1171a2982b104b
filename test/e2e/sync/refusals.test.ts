// A sync passes the check of every write, and its plan foretells that.
import { expect, it } from 'vitest';
import { Limits, useTeams } from './team.js';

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

it('refuses a value that a secret below it hides', async () => {
  const team = await teamOf('above');
  await team.config.set('limits/db/password', 'hunter2-real', { secret: true });
  await team.serve();
  team.commit({ 'app.yaml': 'limits: {db: off}' });
  for (const { code, text } of [await team.plan(), await team.sync()])
    expect([code, text]).toEqual([10, expect.stringContaining('keys below limits/db')]);
  team.commit({ 'app.yaml': 'limits: {db: null}' });
  expect(await team.sync()).toMatchObject({ code: 0 });
});

it('passes over a hung validator, unless the sync has a timeout for instances', async () => {
  const team = await teamOf('hung');
  let isHung = false;
  const validate = (input: unknown) =>
    isHung ? new Promise<never>(() => undefined) : Limits['~standard'].validate(input);
  await team.serve({ validate: { '~standard': { validate } } });
  isHung = true;
  team.commit({ 'app.yaml': 'limits: {max: 20}' });
  expect(await team.sync('--instance-timeout', '2s')).toMatchObject({ code: 10 });
  expect(await team.sync()).toMatchObject({ code: 0, text: expect.stringContaining('no answer in time') });
  expect(await team.sync()).toMatchObject({ code: 0, text: expect.stringContaining('nothing to write') });
  team.commit({ 'app.yaml': 'limits: {max: 30}' });
  expect([(await team.sync('--force')).code, await team.stored()]).toEqual([0, { 'limits/max': 30 }]);
});

it('passes over an instance that rejects another value already', async () => {
  const team = await teamOf('rejecting');
  await team.serve();
  const { revision } = await team.config.set('limits/max', 5_000, { force: true });
  await expect(team.config.waitForInstances(revision)).rejects.toMatchObject({ problem: 'rejected' });
  team.commit({ 'app.yaml': 'limits: {min: 2}' });
  expect([(await team.sync()).code, await team.stored()]).toMatchObject([11, { 'limits/min': 2 }]);
});

it('takes a typed value as it is, or refuses it', async () => {
  const { app, byHand, config } = await teamOf('typed');
  await config.set('plain', { v: '1.9' });
  for (const words of [[`${app}/plain`], [`${app}/hidden`, '--secret']])
    expect(await byHand('set', ...words, '{"v":1.10}')).toMatchObject({ code: 10 });
  for (const text of ['[::1]:80', '[::1]', '{name} has joined']) {
    expect(await byHand('set', `${app}/text`, text)).toMatchObject({ code: 0 });
    expect((await config.get('text'))?.value).toBe(text);
  }
});

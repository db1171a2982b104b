// What running services see of a sync.
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { start } from '../../support/cli.js';
import { Limits, useTeams } from './team.js';

const teamOf = useTeams();
const Required = z.object({ min: z.int(), max: z.int() });

it('shows what a service falls back to, and returns once it has applied that', async () => {
  const team = await teamOf('drop');
  team.commit({ 'base.yaml': 'limits: {max: 100}', 'app.yaml': 'limits: {max: 200}\nrate: 1.0 #default' });
  expect((await team.sync()).code).toBe(0);
  const { seen } = await team.serve();
  team.commit({ 'app.yaml': 'rate: 1.0 #default' });
  const single = await team.deploy('plan', team.app, join(team.folder, `${team.app}.yaml`), '--prune');
  for (const { text } of [await team.plan(), single]) expect(text).toContain('limits/max: 200 → 100, from base');
  expect([(await team.sync()).code, seen.at(-1)]).toEqual([0, { min: 1, max: 100 }]);
});

it('says that a null removes nothing below it, and which layer the values come from', async () => {
  const team = await teamOf('blank');
  team.commit({ 'base.yaml': 'limits: {max: 100}', 'app.yaml': 'rate: 1' });
  await team.sync();
  const { live } = await team.serve();
  team.commit({ 'app.yaml': 'rate: 1\nlimits: null' });
  for (const { text } of [await team.plan(), await team.sync()])
    expect(text).toContain('limits: stays {"max":100}, from base; the null in app removes nothing below it');
  expect(live.value).toMatchObject({ max: 100 });
  team.commit({ 'app.yaml': 'rate: 1' });
  expect((await team.plan()).text).toContain('limits: stays {"max":100}, from base\n');
});

it.each([
  ['down', '{min: 1}', '{max: 200}', '{min: 1, max: 200}', '{}', [[1, 200]]],
  ['up', '{min: 1, max: 200}', '{}', '{min: 1}', '{max: 200}', [[1, 200]]],
  ['both', '{min: 1}', '{max: 200}', '{max: 200}', '{min: 1}', [[1, 200]]],
  ['changed', '{min: 1, max: 5}', '{max: 200}', '{min: 1, max: 300}', '{}', [[1, 200], [1, 300]]], // prettier-ignore
  ['pinned', '{min: 1, max: 200}', '{}', '{min: 1, max: 5}', '{max: 200}', [[1, 200]]],
])('moves a key between layers without a third value: %s', async (name, base, app, nextBase, nextApp, values) => {
  const team = await teamOf(name);
  const files = (...texts: string[]) => {
    const [lower, upper] = texts.map((text) => `other: 1\n${text === '{}' ? '' : `limits: ${text}`}`);
    return { 'base.yaml': String(lower), 'app.yaml': String(upper) };
  };
  team.commit(files(base, app));
  await team.sync();
  const { seen } = await team.serve({ validate: Required });
  team.commit(files(nextBase, nextApp));
  for (const ended of [await team.plan(), await team.sync(), await team.plan('--exit-code')])
    expect(ended.code, ended.text).toBe(0);
  const distinct = [...new Set(seen.map((value) => JSON.stringify(Object.values(value))))];
  expect(distinct).toEqual(values.map((pair) => JSON.stringify(pair)));
});

it('judges files together: it finds the order that passes, and writes none if the result is rejected', async () => {
  const team = await teamOf('together');
  team.commit({ 'base.yaml': 'limits: {max: 40}', 'app.yaml': 'limits: {min: 10}' });
  await team.sync();
  const { live } = await team.serve();
  team.commit({ 'base.yaml': 'limits: {max: 20}', 'app.yaml': 'limits: {min: 30}' });
  for (const { code, text } of [await team.plan(), await team.sync()])
    expect([code, text]).toEqual([10, expect.stringContaining('min exceeds max')]);
  expect(live.value).toEqual({ min: 10, max: 40 });
  team.commit({ 'base.yaml': 'limits: {max: 100}', 'app.yaml': 'limits: {min: 50}' });
  expect([(await team.plan()).code, (await team.sync()).code, live.value]).toEqual([0, 0, { min: 50, max: 100 }]);
});

it.each([
  ['syntax', { 'base.yaml': 'a: [' }, /base\.yaml:1/],
  ['schema', { 'base.yaml': 'a: {b: 9}', 'base.schema.json': '{"properties":{"a":{"properties":{"b":{"maximum":5}}}}}' }, /a\/b must be <= 5/], // prettier-ignore
  ['values', { 'base.yaml': 'a: {b: x}', 'base.schema.json': '{"type":"integer"}' }, /a\/b must be integer/],
  ['twice', { 'base.yaml': 'a: 1', 'base.json': '{}' }, /both for the namespace/],
])('writes nothing if one file is invalid: %s', async (name, files, message) => {
  const team = await teamOf(name);
  team.commit({ 'app.yaml': 'a: 1', ...files });
  const { code, text } = await team.sync();
  expect([code === 0, text, await team.stored()]).toEqual([false, expect.stringMatching(message), {}]);
});

it('writes a key that no code reads yet, and goes on naming it', async () => {
  const team = await teamOf('early');
  team.commit({ 'app.yaml': 'limits: {max: 50, min: 2}' });
  await team.sync();
  await team.serve();
  team.commit({ 'app.yaml': 'limits: {max: 50, burst: 5}\nretries: 3' });
  const named = { code: 0, text: expect.stringContaining('no running instance uses app/limits/burst, app/retries') };
  expect([await team.sync(), await team.plan('--exit-code')]).toMatchObject([named, named]);
});

it.each([
  ['default', 'a: 1', 'limits: {maximum: 20}'],
  ['layer', 'limits: {max: 100}', 'limits: {mxa: 20}'],
  ['indent', 'a: 1', 'max: 120'],
  ['renamed', 'a: 1', 'limit: {max: 120}'],
])('refuses a misspelt key unless the file says that it is meant: %s', async (name, base, misspelt) => {
  const team = await teamOf(name);
  team.commit({ 'base.yaml': base, 'app.yaml': 'limits: {max: 120}' });
  await team.sync();
  const { live } = await team.serve();
  team.commit({ 'app.yaml': misspelt });
  for (const { code, text } of [await team.plan(), await team.sync()])
    expect([code, text]).toEqual([10, expect.stringContaining('looks like a misspelling of limits/max')]);
  expect(live.value).toMatchObject({ max: 120 });
  team.commit({ 'app.yaml': `${misspelt} # latchkey: allow-fallback limits/max` });
  expect((await team.sync()).code).toBe(0);
});

it('refuses a slip of a declared section, unless it is forced', async () => {
  const team = await teamOf('section');
  team.commit({ 'base.yaml': 'limits: {max: 120}', 'app.yaml': 'a: 1' });
  await team.sync();
  const { live } = await team.serve();
  team.commit({ 'app.yaml': '{a: 1, limit: {max: 20}}' });
  expect(await team.sync()).toMatchObject({ code: 10, text: expect.stringContaining('did you mean limits?') });
  expect(live.value).toMatchObject({ max: 120 });
  expect((await team.sync('--force')).code).toBe(0);
});

it('says what was written when a later step fails, and finishes on a rerun', async () => {
  const team = await teamOf('partial');
  team.commit({ 'base.yaml': 'limits: {max: 40}', 'app.yaml': 'limits: {min: 1}' });
  await team.sync();
  let isBroken = true;
  const service = await team.serve({ health: (): boolean => !(isBroken && Object(service.live.value).max === 50) });
  team.commit({ 'base.yaml': 'limits: {max: 50}', 'app.yaml': 'limits: {min: 2}' });
  const failed = await team.sync('--rollout', '100%', '--bake', '1500ms', '--allow-steps');
  expect([failed.code, failed.text]).toEqual([
    10,
    expect.stringMatching(/wrote 1 key of app .*, but not base; run it again/),
  ]);
  isBroken = false;
  expect([(await team.sync()).code, service.live.value]).toEqual([0, { min: 2, max: 50 }]);
});

it('fails, also when run again, while an instance cannot apply what is stored', async () => {
  const team = await teamOf('apply');
  team.commit({ 'app.yaml': 'limits: {max: 40}' });
  await team.sync();
  await team.serve({
    apply: (value) => {
      if (Object(value).max === 50) throw new Error('no room');
    },
  });
  team.commit({ 'app.yaml': 'limits: {max: 50}' });
  expect([(await team.sync()).code, (await team.sync()).code]).toEqual([11, 11]);
  team.commit({ 'app.yaml': 'limits: {max: 40}' });
  expect((await team.sync()).code).toBe(0);
});

async function rollingOut(name: string) {
  const team = await teamOf(name);
  team.commit({ 'app.yaml': 'limits: {max: 40}' });
  await team.sync();
  const service = await team.serve();
  team.commit({ 'app.yaml': 'limits: {max: 50}' });
  const job = start(['config', 'sync', team.folder, '--rollout', '100%', '--bake', '1h'], team.deployVariables);
  await expect.poll(() => service.live.value).toMatchObject({ max: 50 });
  return { team, job, ...service };
}

it.each([false, true])(
  'aborts the roll-out of a reverted commit (its job was cancelled: %s)',
  { tags: ['posix'] },
  async (isCancelled) => {
    const { team, job, live } = await rollingOut(`revert${isCancelled}`);
    if (isCancelled) await job.stop('SIGTERM');
    team.commit({ 'app.yaml': 'limits: {max: 40}' });
    expect((await team.plan()).text).toContain('a sync would abort roll-out');
    expect(await team.sync()).toMatchObject({ code: 0, text: expect.stringContaining('aborted roll-out') });
    expect([(await job.ended).code, await team.stored()]).toEqual([isCancelled ? 143 : 10, { 'limits/max': 40 }]);
    await expect.poll(() => live.value).toMatchObject({ max: 40 });
  },
);

it('lets a second merge wait for the first', async () => {
  const { team, job, seen } = await rollingOut('second');
  team.commit({ 'app.yaml': 'limits: {max: 50, min: 2}' });
  const second = start(['config', 'sync', team.folder], team.deployVariables);
  await expect.poll(() => second.stderr).toContain('waiting for an earlier sync');
  await (await team.config.getRollout())?.promote();
  expect([(await job.ended).code, (await second.ended).code, seen.at(-1)]).toEqual([0, 0, { min: 2, max: 50 }]);
});

it("leaves a person's roll-out alone", async () => {
  const team = await teamOf('person');
  team.commit({ 'app.yaml': 'limits: {max: 40}' });
  await team.sync();
  await team.serve();
  const rollout = await team.config.rollout([{ key: 'limits/max', value: 7 }], { stages: [1], bakeMs: 3_600_000 });
  expect([(await team.sync()).code, (await rollout.status()).abort]).toEqual([0, null]);
});

it('keeps a value that a person has pinned to stop its roll-out', async () => {
  const { team, job } = await rollingOut('stopped');
  await team.config.set('limits/max', 40, { comment: 'incident 12' });
  expect((await job.ended).code).toBe(10);
  expect(await team.sync()).toMatchObject({ code: 10, text: expect.stringContaining('incident 12') });
  team.commit({ 'app.yaml': 'limits: {max: 40}' });
  await team.sync();
  team.commit({ 'app.yaml': 'limits: {max: 50}' });
  expect([(await team.sync()).code, await team.stored()]).toEqual([0, { 'limits/max': 50 }]);
});

it.each([
  ['new-chekout-1', 10],
  ['new-checkout-2', 0],
  ['dark-mode', 0],
])('a flag that is replaced by %s exits with %i', async (name, code) => {
  const team = await teamOf(`flag${name.length}`);
  const flags = (key: string) => JSON.stringify({ flags: { [key]: { state: 'ENABLED', variants: { on: true } } } });
  team.commit({ 'app.flagd.json': flags('new-checkout-1') });
  await team.sync();
  await (await team.serve()).client.config(team.app).live('');
  team.commit({ 'app.flagd.json': flags(name) });
  expect((await team.sync()).code).toBe(code);
});

it('asks no instance for a token that can only read', async () => {
  const team = await teamOf('readonly');
  team.commit({ 'base.yaml': 'limits: {max: 77}', 'app.yaml': 'limits: {min: 2}' });
  expect((await team.asReader('plan')).code).toBe(0);
  expect(await team.asReader('sync')).toMatchObject({ code: 9, text: expect.stringContaining('lacks the write') });
  const validated: number[] = [];
  await team.serve({ validate: Limits.refine(({ max }) => validated.push(max)) });
  expect(await team.asReader('plan')).toMatchObject({ code: 9, text: expect.stringContaining('lacks the plan') });
  expect(validated).not.toContain(77);
  await team.plan();
  expect(validated).toContain(77);
});

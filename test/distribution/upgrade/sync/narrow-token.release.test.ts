import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import type * as Cli from '../../../../apps/cli/src/program.js';
import { useStages } from '../../../e2e/sync-laws/stage.js';
import { RELEASE_0_5 } from '../released-build.js';

const newStage = useStages();

it.each([
  ['a hand edit', 'checkout: true', 'checkout', { checkout: true }],
  ['a secret', 'db: {password: none}', 'db/password', { db: { password: 'none' } }],
])('the command line of 0.5.0 needs --overwrite to hide %s that it cannot read', async (_, text, key, value) => {
  const program = (await import(pathToFileURL(join(dirname(RELEASE_0_5.cli), 'program.js')).href)) as typeof Cli;
  await using stage = newStage();
  await stage.sync({ 'base.yaml': 'checkout: true\nmax: 1' });
  await stage.config('base').set('checkout', 'stopped');
  await stage.config('base').set('db/password', 'hunter2', { secret: true });
  const orders = await stage.serve('orders', ['base', 'orders']);
  const call = { isNarrow: true, program: program.runProgram };
  expect(await stage.sync({ 'orders.yaml': 'max: 2' }, call)).toMatchObject({ code: 0 });
  const files = { 'orders.yaml': `max: 2\n${text}` };
  for (const answer of [await stage.plan(files, call), await stage.sync(files, call)]) {
    expect(answer).toMatchObject({ code: 10, text: expect.stringContaining(`--overwrite orders/${key}`) });
    expect(answer.text).toContain('would hide a hand edit or a secret of base');
    expect(answer.text).not.toMatch(/stopped|hunter2/);
  }
  expect(orders.value).toEqual({ checkout: 'stopped', max: 2, db: { password: 'hunter2' } });
  const flags = ['--overwrite', `${stage.prefix}orders/${key}`];
  expect(await stage.sync(files, { ...call, flags })).toMatchObject({ code: 0 });
  expect(orders.value).toMatchObject(value);
  expect(await stage.sync(files, call)).toMatchObject({ code: 0 });
});

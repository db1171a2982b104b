// Writes that queue up before a slow validator.
import { expect, it } from 'vitest';
import { finish, Fleet, gate, Limits } from './fleet.js';

it.each([100, 300, 500])('a burst through three nodes stores no invalid value if a call takes %i ms', async (ms) => {
  const fleet = await Fleet.start({ nodes: 3 });
  const waiting: (() => void)[] = [];
  let isSlow = false;
  const { '~standard': rules } = Limits.refine((value) => Object.keys(value).every((key) => !key.startsWith('bad')));
  // Like a synchronous one, it handles one value after the other.
  const slowly = async (value: unknown) => {
    if (isSlow) await new Promise<void>((resolve) => waiting.push(resolve));
    return rules.validate(value);
  };
  await fleet.add({ validate: { '~standard': { ...rules, validate: slowly } } });
  const clients = [];
  for (let at = 0; at < 30; at += 1) clients.push(await fleet.connectTo(`n${1 + (at % 3)}`));
  isSlow = true;
  const writes = clients.map((client, at) => client.config('app').set(`limits/${at % 4 === 1 ? 'bad' : 'k'}${at}`, 1));
  await finish(Promise.allSettled(writes), () => (waiting.shift()?.(), fleet.pass(ms)));
  isSlow = false;
  for (const resume of waiting) resume();
  const keys = (await fleet.finish(fleet.config.getAll('limits/'))).map(({ key }) => key);
  expect(keys.filter((key) => key.includes('bad'))).toEqual([]);
  expect(keys.filter((key) => key.includes('/k')).length).toBeGreaterThan(2);
});

it.each([0, 1])(
  'an invalid write does not pass behind one for which the validator hangs, beside %i lax ones',
  async (laxCount) => {
    const fleet = await Fleet.start({ nodes: 3 });
    const { client } = await fleet.add({
      validate: Limits.refine(async ({ bad, hangs }) => !bad && (!hangs || gate().passed)),
    });
    if (laxCount > 0) await fleet.add({ client });
    const [one, other] = [await fleet.connectTo('n1'), await fleet.connectTo('n2')];
    const first = one.config('app').set('limits/hangs', 1);
    await fleet.pass(0);
    const second = other.config('app').set('limits/bad', 1);
    await fleet.finish(Promise.allSettled([first, second]));
    await first;
    await expect(second).rejects.toMatchObject({ code: 'STRICT_REFUSED' });
  },
);

it('a promotion whose question finds its reader busy is tried again', async () => {
  const fleet = await Fleet.start();
  let isSlow = false;
  await fleet.add({ layers: ['app', 'team'], validate: Limits.refine(async () => !isSlow || gate().passed) });
  const rollout = await fleet.roll(2, { bakeMs: 3_000 });
  // After this write, the promotion has to ask again.
  await fleet.set(1, 'limits/other', 'team');
  await fleet.pass(2_000);
  isSlow = true;
  const write = fleet.operator.config('team').set('limits/hangs', 1);
  await fleet.pass(1_400);
  await fleet.finish(write);
  await fleet.pass(2_000);
  isSlow = false;
  expect(await fleet.ended(rollout)).toMatchObject({ phase: 'promoted' });
});

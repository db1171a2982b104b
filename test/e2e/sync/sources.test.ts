// Who owns a key, and how that changes.
import { expect, it } from 'vitest';
import { useTeams } from './team.js';

const teamOf = useTeams();

async function repositories(name: string) {
  const team = await teamOf(name);
  const syncAs = (source: string, text: string, ...flags: string[]) => {
    team.commit({ 'app.yaml': text });
    return team.sync(...(source === '' ? [] : ['--source', source]), ...flags);
  };
  return { team, syncAs };
}

it('shares a key on which two sources agree, until the last drops it', async () => {
  const { team, syncAs } = await repositories('shared');
  await syncAs('one', 'a: 1\nregion: eu');
  expect((await syncAs('two', 'b: 1\nregion: eu')).text).toContain('region: shared with the source one');
  expect(await syncAs('one', 'a: 1\nregion: us')).toMatchObject({
    code: 10,
    text: expect.stringContaining('belongs to the source two'),
  });
  expect((await syncAs('one', 'a: 1')).text).toContain('region: stays for the source two');
  expect(await team.stored()).toEqual({ a: 1, b: 1, region: 'eu' });
  await syncAs('two', 'b: 1');
  expect(await team.stored()).toEqual({ a: 1, b: 1 });
});

it.each([
  ['same', 'db: b', 'db'],
  ['below', 'db: {host: b}', 'db/host'],
])("takes another source's key only if --overwrite names it: %s", async (name, text, key) => {
  const { team, syncAs } = await repositories(name);
  await syncAs('one', 'db: a');
  for (const flags of [[], ['--overwrite'], ['--overwrite', team.app]])
    expect(await syncAs('two', text, ...flags)).toMatchObject({
      code: 10,
      text: expect.stringContaining('belongs to the source one'),
    });
  expect((await syncAs('two', text, '--overwrite', `${team.app}/${key}`)).code).toBe(0);
  await syncAs('one', 'other: 1');
  expect(await team.stored()).toEqual({ [key]: 'b', other: 1 });
});

it.each([
  ['', []],
  ['old', ['--rollout', '100%']],
])('takes over the keys of its files from the source %j, with their hand edits', async (former, flags) => {
  const { team, syncAs } = await repositories(`over${former}`);
  await syncAs(former, 'on: true\nbeta: 1\nmax: 1\ntheirs: 1');
  await team.config.apply([
    { key: 'on', value: false },
    { key: 'beta', delete: true },
  ]);
  const [text, takeOver] = ['on: true\nbeta: 1\nmax: 2', ['--take-over', former].filter(Boolean)];
  expect(await syncAs('new', text)).toMatchObject({ code: 10, text: expect.stringContaining(takeOver.join(' ')) });
  expect([(await syncAs('new', text, ...takeOver, ...flags)).code, await team.stored()]).toEqual([
    0,
    { on: false, max: 2, theirs: 1 },
  ]);
  expect([(await syncAs(former, 'theirs: 2')).code, (await syncAs('new', 'on: true\nbeta: 1')).code]).toEqual([0, 0]);
  expect(await team.stored()).toEqual({ on: false, theirs: 2 });
});

it('deletes what another author synced only with --take-over, which the plan of a pull request does not need', async () => {
  const { team, syncAs } = await repositories('authors');
  await syncAs('', 'a: 1\nb: 1');
  team.commit({ 'app.yaml': 'a: 1' });
  expect((await team.plan()).text).not.toContain('warning');
  expect(await team.byHand('sync', team.folder)).toMatchObject({
    code: 2,
    text: expect.stringContaining('would delete b, which deploy-authors synced'),
  });
  expect(await team.stored()).toEqual({ a: 1, b: 1 });
  expect(await team.byHand('sync', team.folder, '--take-over')).toMatchObject({ code: 0 });
  expect(await team.stored()).toEqual({ a: 1 });
});

it.each([[['--source', '']], [['--source', 'a', '--take-over', 'a']]])('refuses %j', async (flags) => {
  const { syncAs } = await repositories(`usage${flags.length}`);
  expect((await syncAs('', 'a: 1', ...flags)).code).toBe(2);
});

it('keeps the edit of a field while its map is split and made whole', async () => {
  const { team, syncAs } = await repositories('forms');
  await syncAs('', 'rate: {normal: 5, /login: 1}');
  await team.config.set('rate/normal', 0);
  for (const text of ['{normal: 5}', '{normal: 5}', '{normal: 5, /login: 1}', '{normal: 5}'])
    expect([(await syncAs('', `rate: ${text}`)).code, (await team.stored())['rate/normal']]).toEqual([0, 0]);
  expect((await syncAs('', 'rate: {normal: 6}')).code).toBe(10);
});

it('does not take a new field for a misspelling of its map', async () => {
  const team = await teamOf('field');
  team.commit({ 'base.yaml': 'routes: {/staff/**: a}', 'app.yaml': 'a: 1\nroutes: {/staff/**: b}' });
  await team.sync();
  await (await team.serve()).client.layers([team.base, team.app]).live('routes');
  team.commit({ 'base.yaml': 'routes: {/staff/**: a, /**: c}', 'app.yaml': 'a: 1' });
  const { code, text } = await team.sync();
  expect(code, text).toBe(0);
});

it('lists the change of a plain value that is named like a secret, behind its mask', async () => {
  const { team, syncAs } = await repositories('masked');
  await syncAs('', 'limits: {max: 5}');
  await team.person.config(team.base).set('limits/max', 7, { secret: true });
  await team.serve();
  const { effects } = JSON.parse((await syncAs('', 'limits: {max: 6}', '--json')).stdout);
  expect(effects).toMatchObject([{ path: 'limits/max', before: '********', after: '********' }]);
});

it('only warns of overriding a layer that no sync has written', async () => {
  const { team, syncAs } = await repositories('unsynced');
  await team.person.config(team.base).set('limits/max', 5);
  await team.serve();
  expect(await syncAs('', 'limits: {max: 6}')).toMatchObject({
    code: 0,
    text: expect.stringContaining('warning: app/limits/max overrides base/limits/max for orders'),
  });
});

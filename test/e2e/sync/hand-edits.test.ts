// What a sync does with values that it did not write.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { useTeams } from './team.js';

const teamOf = useTeams();
const flags = (state: string, percent: number): string =>
  JSON.stringify({
    flags: {
      banner: {
        state,
        variants: { on: true, off: false },
        defaultVariant: 'off',
        description: 'x'.repeat(400),
        targeting: { fractional: [['on', percent], ['off', 100 - percent]] }, // prettier-ignore
      },
      other: { state: 'ENABLED', variants: { n: percent } },
    },
  });

it('keeps a changed and a deleted value through other merges, and says who made them', async () => {
  const team = await teamOf('kept');
  team.commit({ 'app.yaml': 'checkout: true\nbeta: 1\nother: 1' });
  expect(await team.sync()).toMatchObject({ code: 0, text: expect.stringContaining('nothing has checked') });
  expect((await team.plan('--exit-code')).code).toBe(0);
  await team.config.set('checkout', false, { comment: 'incident 7' });
  await team.config.delete('beta');
  team.commit({ 'app.yaml': 'checkout: true\nbeta: 1\nother: 2' });
  const { code, text } = await team.sync('-m', 'x'.repeat(2_000));
  expect([code, await team.stored()]).toEqual([0, { checkout: false, other: 2 }]);
  expect(text).toMatch(
    /! checkout stays false, although the file has true; set by oncall-kept at \d{4}.*Z: "incident 7"/,
  );
  expect(text).toMatch(/! beta stays absent.*deleted by oncall/);
  expect((await team.plan('--exit-code')).code).toBe(12);
  expect((await team.sync('--overwrite', `${team.app}/beta`)).code).toBe(0);
  expect(await team.stored()).toEqual({ checkout: false, beta: 1, other: 2 });
});

it('writes nothing for a conflict, shows its three values, and overwrites on request', async () => {
  const team = await teamOf('conflict');
  team.commit({ 'base.yaml': 'a: 1', 'app.yaml': 'max: 11\ngone: 1' });
  await team.sync();
  await team.config.apply([{ key: 'max', value: 22 }, { key: 'gone', value: 2 }]); // prettier-ignore
  team.commit({ 'base.yaml': 'a: 2', 'app.yaml': 'max: 33' });
  for (const { code, text } of [await team.plan(), await team.sync()])
    expect([code, text]).toEqual([10, expect.stringMatching(/last synced: 11\n +stored: +22\n +file: +33/)]);
  expect((await team.plan()).text).toMatch(/app\.yaml: 2 conflicts\n.*base\.yaml: 1 change\n/s);
  expect((await team.sync('--overwrite', `${team.app}/max`)).code).toBe(10);
  expect([await team.stored(team.base), await team.stored()]).toEqual([{ a: 1 }, { max: 22, gone: 2 }]);
  expect((await team.sync('--overwrite')).code).toBe(0);
  expect([await team.stored(team.base), await team.stored()]).toEqual([{ a: 2 }, { max: 33 }]);
});

it('adopts a hand edit that the file repeats, so that going back is a change', async () => {
  const team = await teamOf('adopt');
  team.commit({ 'app.yaml': 'on: true\nbeta: 1' });
  await team.sync();
  await team.config.set('on', false);
  await team.config.delete('beta');
  team.commit({ 'app.yaml': 'on: false' });
  expect((await team.sync()).text).toContain('nothing to write');
  team.commit({ 'app.yaml': 'on: true\nbeta: 1' });
  expect([(await team.sync()).code, await team.stored()]).toEqual([0, { on: true, beta: 1 }]);
});

it('adopts equal values at first, and leaves secrets and other keys alone', async () => {
  const team = await teamOf('first');
  await team.config.apply([{ key: 'same', value: 1 }, { key: 'differs', value: 1 }, { key: 'extra', value: 1 }]); // prettier-ignore
  await team.config.set('db/password', 'hunter2', { secret: true });
  team.commit({ 'app.yaml': 'same: 1\ndiffers: 2\ndb: {host: a}' });
  expect(await team.sync()).toMatchObject({ code: 10, text: expect.stringContaining('differs is in conflict') });
  team.commit({ 'app.yaml': 'same: 1\ndiffers: 1\ndb: {host: a, password: leaked}' });
  const leaking = await team.sync();
  expect([leaking.code, /leaked|hunter2/.test(leaking.text)]).toEqual([10, false]);
  team.commit({ 'app.yaml': 'same: 1\ndiffers: 1\ndb: {host: a}' });
  await team.sync();
  team.commit({ 'app.yaml': 'differs: 1' });
  expect((await team.sync()).code).toBe(0);
  expect(await team.stored()).toEqual({ differs: 1, extra: 1, 'db/password': '********' });
  expect(await team.plan('--exit-code')).toMatchObject({
    code: 0,
    text: expect.stringContaining('in no file: app/extra'),
  });
});

it('keeps edits through a purge, and still knows when the file changes their keys', async () => {
  const team = await teamOf('purge');
  team.commit({ 'app.yaml': 'a: 1\nb: 1\nc: 1' });
  await team.sync();
  await team.config.set('a', 2);
  await team.config.delete('b');
  await team.config.purgeHistory();
  expect([(await team.sync()).code, await team.stored()]).toEqual([0, { a: 2, c: 1 }]);
  team.commit({ 'app.yaml': 'a: 3\nb: 3\nc: 1' });
  const { code, text } = await team.sync();
  expect([code, text.match(/last synced: unknown/g)?.length, await team.stored()]).toEqual([10, 2, { a: 2, c: 1 }]);
  team.commit({ 'app.yaml': 'a: 2\nc: 1' });
  await team.sync();
  team.commit({ 'app.yaml': 'a: 2\nc: 1\nd: 1' });
  expect((await team.sync()).code).toBe(0);
});

it('keeps a flag that is off, whole or by one field, and shows only the parts that change', async () => {
  const team = await teamOf('flags');
  team.commit({ 'app.flagd.json': flags('ENABLED', 10) });
  await team.sync();
  await team.config.set('banner/state', 'DISABLED');
  team.commit({ 'app.flagd.json': flags('ENABLED', 90) });
  const { text } = await team.plan('--markdown');
  expect(text).toContain('banner/targeting/fractional/0/1: 10 → 90');
  expect(text).not.toContain('xxx');
  expect([(await team.sync()).code, (await team.stored())['banner/state']]).toEqual([0, 'DISABLED']);
  team.commit({ 'app.flagd.json': flags('DISABLED', 90) });
  await team.sync();
  team.commit({ 'app.flagd.json': flags('ENABLED', 90) });
  expect((await team.sync()).code).toBe(0);
  expect(Object.entries(await team.stored()).filter(([key]) => key.startsWith('banner'))).toEqual([
    ['banner', expect.objectContaining({ state: 'ENABLED' })],
  ]);
});

it('reads an unchanged file as unchanged, whatever type or shape a hand edit has', async () => {
  const team = await teamOf('shape');
  await team.config.set('PORT', 80);
  team.commit({ 'app.env': 'PORT=80', 'base.yaml': 'db: {host: a, port: 1}' });
  await team.sync();
  await team.config.set('PORT', 'closed');
  await team.person.config(team.base).set('db', { host: 'b' }, { replace: true });
  expect((await team.sync()).code).toBe(0);
  expect([await team.stored(), await team.stored(team.base)]).toEqual([{ PORT: 'closed' }, { db: { host: 'b' } }]);
});

it('counts a key that overrides a file from a later layer as drift', async () => {
  const team = await teamOf('override');
  team.commit({ 'base.yaml': 'limits: {max: 100}', 'app.yaml': 'a: 1' });
  await team.sync();
  await team.serve();
  await team.config.set('limits/max', 5);
  expect(await team.plan('--exit-code')).toMatchObject({
    code: 12,
    text: expect.stringContaining('is in no file, and overrides'),
  });
});

it('empties no namespace for an empty folder, a vanished file or an empty one', async () => {
  const team = await teamOf('empty');
  expect(await team.sync()).toMatchObject({ code: 2, text: expect.stringContaining('has no file of settings') });
  team.commit({ 'base.yaml': 'a: 1', 'app.yaml': 'b: 1', 'app.yaml.bak': 'c: 1', 'deploy.sh': '' });
  for (const name of ['billing.ymal', 'billing.jsn', 'billing.yaml.txt', 'billing,yaml', 'billing.ini']) {
    writeFileSync(join(team.folder, name), 'c: 1');
    expect(await team.sync()).toMatchObject({ code: 2, text: expect.stringContaining(`${name} would not be read`) });
    rmSync(join(team.folder, name));
  }
  expect(await team.sync()).toMatchObject({ code: 0, text: expect.stringContaining('not read: ') });
  rmSync(join(team.folder, `${team.base}.yaml`));
  team.commit({ 'app.yaml': '# nothing' });
  expect(await team.sync()).toMatchObject({ code: 10, text: expect.stringContaining('--allow-empty') });
  expect((await team.sync('--allow-empty')).code).toBe(0);
  expect([await team.stored(team.base), await team.stored()]).toEqual([{ a: 1 }, {}]);
});

it('lets an import name the person whose value it replaces, also with --strict', async () => {
  const team = await teamOf('import');
  team.commit({ 'app.yaml': 'checkout: true\nrate: 1.0\nmode: grpc #default' });
  const file = join(team.folder, `${team.app}.yaml`);
  expect((await team.deploy('import', team.app, file, '--strict')).code).toBe(10);
  await team.deploy('import', team.app, file);
  await team.config.set('checkout', false, { comment: 'incident 7' });
  const { code, text } = await team.deploy('import', team.app, file, '--strict');
  expect([code, text]).toEqual([0, expect.stringMatching(/note: .*checkout.*oncall.*incident 7/)]);
});

it('takes a value in a file without types for the hand edit that it spells', async () => {
  const team = await teamOf('text');
  team.commit({ 'app.env': 'DEBUG=true\nPORT=80' });
  await team.sync();
  await team.config.set('DEBUG', false);
  await team.config.set('PORT', 80);
  team.commit({ 'app.env': 'DEBUG=false\nPORT=80' });
  expect([(await team.sync()).code, (await team.plan('--exit-code')).code]).toEqual([0, 0]);
  team.commit({ 'app.env': 'DEBUG=true\nPORT=80' });
  expect([(await team.sync()).code, await team.stored()]).toEqual([0, { DEBUG: true, PORT: 80 }]);
});

it('compares the fields of an object that was set by hand, and deletes it on request', async () => {
  const team = await teamOf('object');
  team.commit({ 'app.yaml': 'db: {host: a}' });
  await team.sync();
  await team.config.set('db', { host: 'b', port: 2 }, { replace: true });
  team.commit({ 'app.yaml': 'db: {host: a, port: 3}' });
  expect(await team.sync()).toMatchObject({ code: 10, text: expect.stringContaining('db/port is in conflict') });
  team.commit({ 'app.yaml': 'db: {host: b, port: 2}' });
  expect((await team.sync()).code).toBe(0);
  expect([(await team.sync('--overwrite')).code, await team.stored()]).toEqual([0, { 'db/host': 'b', 'db/port': 2 }]);
});

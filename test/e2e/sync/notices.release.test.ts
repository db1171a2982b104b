// What a plan tells its reader beyond the changes: hidden edits, rejected settings, lost files, and advice.
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readEffects } from '../../../apps/cli/src/effects/effects.js';
import { useTeams } from './team.js';

const teamOf = useTeams();
const FLAG = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'on' };

it.each([
  ['added', 'limits: {max: 100}', 'a: 1'],
  ['changed', 'limits: {max: 100}', 'limits: {max: 5}'],
  ['extra', 'a: 1', 'a: 1'],
])('refuses to hide a hand edit behind a later layer: %s', async (name, base, app) => {
  const team = await teamOf(name);
  team.commit({ 'base.yaml': base, 'app.yaml': app });
  await team.sync();
  await team.person.config(team.base).set('limits/max', 5, { comment: 'incident 7' });
  const { live } = await team.serve();
  team.commit({ 'app.yaml': 'limits: {max: 200}' });
  const text = expect.stringMatching(/refused: app\/limits\/max would hide.*incident 7.*--overwrite app\/limits\/max/);
  expect([await team.plan(), await team.sync()]).toMatchObject([{ code: 10, text }, { code: 10, text }]); // prettier-ignore
  expect(live.value).toMatchObject({ max: 5 });
  expect((await team.sync('--overwrite', `${team.app}/limits/max`)).code).toBe(0);
  expect([live.value, await team.stored(team.base)]).toMatchObject([{ max: 200 }, { 'limits/max': 5 }]);
  team.commit({ 'app.yaml': 'limits: {max: 300}' });
  const later = await team.plan('--markdown');
  expect([later.code, later.text.includes('keeps')]).toEqual([0, false]);
  if (name !== 'extra') expect(later.text).toContain('orders does not see the hand edit of base/limits/max');
});

it('gives no all-clear while an instance rejects what is stored', async () => {
  const team = await teamOf('rejected');
  team.commit({ 'app.yaml': 'limits: {max: 40}' });
  await team.sync();
  const apply = (value: object): void => {
    if (Object(value).max === 50) throw new Error('no room');
  };
  await team.serve({ apply });
  team.commit({ 'app.yaml': 'limits: {max: 50}' });
  await team.sync();
  expect(await team.plan('--exit-code', '--markdown')).toMatchObject({
    code: 11,
    text: expect.stringMatching(
      /no changes, but instances reject.*the stored settings are rejected by orders.*no room/s,
    ),
  });
});

it.each([
  ['state', 'DISABLED'],
  ['description', 'off for now'],
])('calls it a conflict if the file drops a flag whose %s was set by hand', async (field, value) => {
  const team = await teamOf(field);
  team.commit({ 'app.flagd.json': JSON.stringify({ flags: { banner: FLAG, other: FLAG } }) });
  await team.sync();
  await team.config.set(`banner/${field}`, value);
  team.commit({ 'app.flagd.json': JSON.stringify({ flags: { other: FLAG } }) });
  expect(await team.sync()).toMatchObject({
    code: 10,
    text: expect.stringContaining(`--overwrite app/banner/${field}`),
  });
  const overwrite = field === 'state' ? [`${team.app}/banner/state`] : [];
  expect([(await team.sync('--overwrite', ...overwrite)).code, await team.stored()]).toEqual([0, { other: FLAG }]);
});

it('names a file that has vanished, until its settings are deleted', async () => {
  const team = await teamOf('vanished');
  team.commit({ 'base.yaml': 'a: 1', 'app.yaml': 'b: 1' });
  await team.sync();
  rmSync(join(team.folder, `${team.base}.yaml`));
  const told = { code: 0, text: expect.stringMatching(/not in this folder: base\.yaml.*--allow-empty/) };
  expect([await team.plan(), await team.sync('--author', 'a committer')]).toMatchObject([told, told]);
  expect((await team.plan('--exit-code')).code).toBe(12);
  team.commit({ 'base.yaml': '' });
  await team.sync('--allow-empty');
  rmSync(join(team.folder, `${team.base}.yaml`));
  expect((await team.plan()).text).not.toContain('not in this folder');
});

it("does not miss the files of another identity's folder", async () => {
  const team = await teamOf('repositories');
  team.commit({ 'base.yaml': 'a: 1' });
  await team.byHand('sync', team.folder);
  rmSync(join(team.folder, `${team.base}.yaml`));
  team.commit({ 'app.yaml': 'b: 1' });
  for (const { text } of [await team.sync(), await team.plan()]) expect(text).not.toContain('not in this folder');
});

it.each([
  ['documents', 'app.yaml', 'a: 1\n---\na: 2', 'keep one, or give each a file of its own'],
  ['flagd', 'app.json', JSON.stringify({ flags: { banner: FLAG } }), 'rename it to app.flagd.json'],
  ['number', 'app.env', 'VERSION=1.10', 'write the file as YAML'],
  ['profiles', 'app.properties', 'a=1\n#---\nspring.config.activate.on-profile=x\na=2', 'give each a file of its own'],
])('gives advice that works for a folder: %s', async (name, file, content, advice) => {
  const team = await teamOf(name);
  await team.config.set('VERSION', 1);
  team.commit({ [file]: content });
  const { text } = await team.plan('--overwrite');
  expect([text.includes(advice), /--(documents|format|string)|import /.test(text)], text).toEqual([true, false]);
});

it('holds hand edits to the schema of their file', async () => {
  const team = await teamOf('schema');
  const schema = { type: 'object', properties: { max: { maximum: 9 }, spare: { type: 'string' } } };
  team.commit({ 'app.yaml': 'max: 1', 'app.schema.json': JSON.stringify(schema) });
  await team.sync();
  await team.config.set('max', 50);
  expect(await team.sync()).toMatchObject({
    code: 0,
    text: expect.stringMatching(/hand edit breaks.*max must be <= 9/),
  });
  expect((await team.sync('--overwrite')).text).not.toContain('hand edit breaks');
  await team.config.set('spare', 1);
  expect(await team.plan('--exit-code')).toMatchObject({ code: 12, text: expect.stringContaining('spare must be') });
});

it('checks a flag together with a field that was set by hand', async () => {
  const team = await teamOf('flagschema');
  const schema = { type: 'object', properties: { state: { enum: ['ENABLED', 'DISABLED'] } } };
  team.commit({ 'app.flagd.json': JSON.stringify({ flags: { FLAG } }), 'app.schema.json': JSON.stringify(schema) });
  await team.sync();
  await team.config.set('FLAG/state', 'DISABLED');
  expect((await team.plan()).text).not.toContain('hand edit breaks');
  await team.config.set('FLAG/state', 'OFF');
  expect((await team.plan()).text).toMatch(/hand edit breaks.*FLAG\/state/);
});

it('reads a mounted ConfigMap, and takes no copy of a file for a namespace', { tags: ['posix'] }, async () => {
  const team = await teamOf('kept');
  mkdirSync(join(team.folder, '..2026'));
  writeFileSync(join(team.folder, '..2026', 'app'), 'a: 1');
  symlinkSync('..2026', join(team.folder, '..data'));
  symlinkSync('..data/app', join(team.folder, `${team.app}.YAML`));
  writeFileSync(join(team.folder, '.DS_Store'), '\0');
  const copies = ['app copy.yaml', 'app (1).yaml', 'app.old.yaml', 'app.yaml~', 'app_BACKUP_12.yaml'];
  team.commit(Object.fromEntries(copies.map((name) => [name, 'a: 2'])));
  const { files, ignored } = JSON.parse((await team.sync('--json')).stdout);
  expect([files.length, ignored.length, await team.stored()]).toEqual([1, copies.length, { a: 1 }]);
});

it('takes neither a schema nor the pointer to it for settings', async () => {
  const team = await teamOf('pointer');
  const schema = 'properties: {a: {maximum: 1}}\nadditionalProperties: false';
  team.commit({ 'app.json': '{"$schema": "./app.schema.json", "a": 1}', 'app.schema.yaml': schema });
  expect(await team.sync()).toMatchObject({ code: 2, text: expect.stringContaining('a schema must be JSON') });
  rmSync(join(team.folder, `${team.app}.schema.yaml`));
  team.commit({ 'app.schema.json': '{"properties": {"a": {}}, "additionalProperties": false}' });
  expect([(await team.sync()).code, await team.stored()]).toEqual([0, { a: 1 }]);
});

it('reads only the changed keys for the plan of one file, unless another value comes to light', async () => {
  const team = await teamOf('narrow');
  await team.config.apply([{ key: 'limits/max', value: 5 }, { key: 'other', value: 1 }]); // prettier-ignore
  await team.serve();
  const getAll = vi.spyOn(Object.getPrototypeOf(team.config), 'getAll');
  onTestFinished(() => getAll.mockRestore());
  const change = { key: 'limits/max', type: 'changed', before: 5, after: 6 } as const;
  expect((await readEffects(team.person, team.app, [change])).effects).toMatchObject([{ before: 5, after: 6 }]);
  expect(getAll.mock.calls).toEqual([
    ['limits/max', { mask: true }],
    ['limits/max', { mask: true }],
  ]);

  await team.person.config(team.base).set('limits/max', 777, { force: true });
  await team.config.set('LIMITS_MAX', 777, { secret: true });
  const { effects } = await readEffects(team.person, team.app, [{ ...change, type: 'removed', after: undefined }]);
  expect(JSON.stringify(effects)).not.toContain('777');
});

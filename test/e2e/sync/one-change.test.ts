// The limit of one change, and what may happen between its plan and its commit.
import { commitFiles, planFiles } from '@latchkey/sdk-core';
import { expect, it } from 'vitest';
import { useTeams } from './team.js';

const teamOf = useTeams();

it('writes a folder above the limit file by file if it may, and a smaller change of it at once', async () => {
  const team = await teamOf('large');
  const sync = async (files: string, letter: string, ...flags: string[]) => {
    const content = JSON.stringify({ text: letter.repeat(450 * 1024) });
    team.commit(Object.fromEntries(Array.from(files, (name) => [`${name}.json`, content])));
    const { atomic, warnings, written } = JSON.parse((await team.sync('--json', ...flags)).stdout);
    return [
      atomic,
      warnings,
      written.length,
      new Set(written.map(({ revision }: { revision: number }) => revision)).size,
    ];
  };
  const warned = [expect.stringContaining('written one after the other')];
  expect(await sync('abcd', 'x', '--allow-steps')).toEqual([false, warned, 4, 4]);
  expect(await sync('abd', 'y', '--allow-steps')).toEqual([false, warned, 3, 3]);
  expect(await sync('ad', 'z')).toEqual([true, [], 2, 1]);
});

it.each([
  ['unrelated', 'other', 1, { objections: [] }],
  ['invalid', 'limits/min', 30, { revision: 0, objections: [{ verdict: 'rejected' }] }],
  ['hidden', 'limits/max', 5, { code: 'REVISION_MISMATCH' }],
  ['conflict', 'a', 9, { code: 'REVISION_MISMATCH' }],
])('checks again after a write that follows the plan: %s', async (name, key, value, outcome) => {
  const team = await teamOf(name);
  team.commit({ 'base.yaml': 'a: 1\nlimits: {max: 100}' });
  await team.sync();
  await team.serve();
  const texts = { [team.base]: 'a: 2\nlimits: {max: 100}', [team.app]: 'limits: {max: 20}' };
  const files = Object.entries(texts).map(([namespace, text]) => ({
    namespace,
    fileName: 'a.yaml',
    format: 'yaml' as const,
    content: Buffer.from(text),
  }));
  const { basis, answers } = await planFiles(team.person, { files, check: true });
  expect(answers?.instances).toMatchObject([{ verdict: 'accepted' }]);
  await team.person.config(team.base).set(key, value);
  expect(await commitFiles(team.person, { files, basis }).catch((error: unknown) => error)).toMatchObject(outcome);
  const isStored = name === 'unrelated';
  expect([(await team.stored(team.base))['a'] === 2, 'limits/max' in (await team.stored())]).toEqual([
    isStored,
    isStored,
  ]);
});

it('asks no instance for a token that may only read', async () => {
  const team = await teamOf('reader');
  const { client } = await team.serve();
  const files = [team.base, team.app].map((namespace) => ({
    namespace,
    fileName: 'a.yaml',
    format: 'yaml' as const,
    content: Buffer.from('limits: {max: 1}'),
  }));
  const denied = { code: 'PERMISSION_DENIED' };
  await expect(planFiles(client, { files, check: true })).rejects.toMatchObject(denied);
  await expect(commitFiles(client, { files, basis: (await planFiles(client, { files })).basis })).rejects.toMatchObject(
    denied,
  );
});

// Replicas of two versions exclude each other only if a template gives both the same name. 0.1.0 had no templates.
import { expect, it } from 'vitest';
import { compileName } from '../../../apps/sdk/src/nest/locks/name-template.js';
import { VERSIONS } from '../releases.js';
import { CALLS_HASH, lockNamesOf } from './lock-name-calls.js';
import { readRecord } from './records.js';

const recorded = VERSIONS.slice(1).map((version) => {
  const { callsHash, names } = readRecord<{ callsHash: string; names: (string | null)[] }>(
    `lock-names-${version}.json.gz`,
  );
  if (callsHash !== CALLS_HASH) throw new Error('the calls have changed; run npm run record:releases');
  return names;
});

const calls = lockNamesOf(compileName).map(({ name: now, ...call }, at) => {
  const [v2, v3, v4, ...later] = recorded.map((names) => names[at]);
  return { ...call, v2, v3, v4, later, now };
});
type Call = (typeof calls)[number];

const differ = ({ v3, v4 }: Call): boolean => v3 !== null && v4 !== null && v3 !== v4;
/** 0.4.0 missed a property with a pattern of its own, and took another value. */
function wasMissed({ template, parameters }: Call): boolean {
  const matching = parameters.filter((each) => each.startsWith(`{ ${template.slice(1).split('.')[0]}:`));
  return matching.length > 0 && matching.every((each) => /: [{[]/.test(each));
}

it.each<[string, (call: Call) => boolean, (call: Call) => boolean]>([
  ['is that of 0.5.0 and every later release', () => true, ({ now, later }) => later.every((name) => name === now)],
  ['is that of 0.3.0 and 0.4.0 where they agree', ({ v3, v4 }) => v3 === v4, ({ now, v4 }) => now === v4],
  ['is that of 0.3.0 where 0.4.0 had none', ({ v4 }) => v4 === null, ({ now, v3 }) => now === v3],
  ['is that of 0.4.0 where 0.3.0 had none', ({ v3 }) => v3 === null, ({ now, v4 }) => now === v4],
  ['follows the signature where they differ', differ, (call) => call.now === (wasMissed(call) ? call.v3 : call.v4)],
  ['comes with a warning where they differ', differ, ({ warns }) => warns],
  [
    'is that of 0.2.0, unless a later release changed it',
    ({ v2, v3, v4 }) => v2 !== null && v2 === (v3 ?? v4) && v2 === (v4 ?? v3),
    ({ now, v2 }) => now === v2,
  ],
])('a lock name %s', (_title, applies, holds) => {
  const relevant = calls.filter(applies);
  expect(relevant.some(({ now }) => now !== null)).toBe(true);
  expect(
    relevant
      .filter((call) => !holds(call))
      .slice(0, 5)
      .map((call) => JSON.stringify(call)),
  ).toEqual([]);
});

// Replicas of two versions exclude each other only if a template gives both the same name. 0.1.0 had no templates.
import 'reflect-metadata';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runInThisContext } from 'node:vm';
import { Param } from '@nestjs/common';
import { expect, it } from 'vitest';
import { compileName } from '../../../apps/sdk/src/nest/locks/name-template.js';
import { RELEASE_0_2, RELEASE_0_3, RELEASE_0_4 } from './released-build.js';

const TEMPLATES = [
  ':id',
  ':order',
  ':order.id',
  ':order.code',
  ':ids.0',
  ':ids.1',
  ':0',
  ':1.id',
  'all:id::0.order.id',
];
const PARAMETERS = [
  ...['user', 'id', "id = ')'", 'order', 'ids', 'id2', 'order$1', 'e', 'routed', '[id]', '[{ id }]'],
  ...['{ id }', '{ id = 1, ...rest } = {}', '{ id: own }', '{ code: id }', '{ order }', '{ order: it }'],
  ...['{ order: { id } }', '{ order: { id: key } = {} }', '{ order: {} }', '{ ids: [first] }', '{ ids: [, ...more] }'],
];
/** Each value is the position that leads to it. */
const ARGUMENTS: readonly ((at: number) => unknown)[] = [
  (at) => `${at}`,
  (at) => ({ id: `${at}.id`, order: `${at}.order` }),
  (at) => ({
    id: `${at}.id`,
    code: `${at}.code`,
    order: { id: `${at}.order.id`, code: `${at}.order.code` },
    ids: [`${at}.ids.0`, `${at}.ids.1`],
  }),
  (at) => [`${at}.0`],
];

const compilers: (typeof compileName)[] = await Promise.all(
  [RELEASE_0_2, RELEASE_0_3, RELEASE_0_4].map(
    async ({ root }) =>
      (await import(pathToFileURL(join(root, 'dist/sdk/apps/sdk/src/nest/locks/name-template.js')).href)).compileName,
  ),
);

/** None for a list that declares a name twice. */
function prototypesWith(parameters: readonly string[]): object[] {
  try {
    const prototype = runInThisContext(`(class Orders { pay(${parameters.join()}) {} }).prototype`);
    if (parameters.includes('routed')) Param('id')(prototype, 'pay', parameters.indexOf('routed'));
    return [prototype];
  } catch (error) {
    if (error instanceof SyntaxError) return [];
    throw error;
  }
}

function callsOf(template: string, parameters: readonly string[], prototype: object) {
  const fills = [...compilers, compileName].map((compile) => compile(template, prototype, 'pay'));
  // A call with anything else would fail to destructure its arguments.
  const [firsts = [], seconds = [undefined]] = parameters.map((parameter, at) =>
    (/: [{[]/.test(parameter) ? ARGUMENTS.slice(2, 3) : ARGUMENTS).map((make) => make(at)),
  );
  return firsts
    .flatMap((first) => seconds.map((second) => [first, second]))
    .map((args) => {
      let warns = false;
      const [v2, v3, v4, now] = fills.map((fill) => {
        warns = false;
        try {
          return fill(args, () => (warns = true));
        } catch {
          return null;
        }
      });
      return { template, parameters, args, v2, v3, v4, now, warns };
    });
}

const calls = PARAMETERS.flatMap((one) => [[one], ...PARAMETERS.map((other) => [one, other])]).flatMap((parameters) =>
  prototypesWith(parameters).flatMap((prototype) => TEMPLATES.flatMap((each) => callsOf(each, parameters, prototype))),
);
type Call = (typeof calls)[number];

const differ = ({ v3, v4 }: Call): boolean => v3 !== null && v4 !== null && v3 !== v4;
/** 0.4.0 missed a property with a pattern of its own, and took another value. */
function wasMissed({ template, parameters }: Call): boolean {
  const matching = parameters.filter((each) => each.startsWith(`{ ${template.slice(1).split('.')[0]}:`));
  return matching.length > 0 && matching.every((each) => /: [{[]/.test(each));
}

it.each<[string, (call: Call) => boolean, (call: Call) => boolean]>([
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

// Generated calls of methods whose lock has a name template.
import 'reflect-metadata';
import { createHash } from 'node:crypto';
import { runInThisContext } from 'node:vm';
import { Param } from '@nestjs/common';
import type { compileName } from '../../../apps/sdk/src/nest/locks/name-template.js';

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

function argumentsFor(parameters: readonly string[]): unknown[][] {
  // A call with anything else would fail to destructure its arguments.
  const [firsts = [], seconds = [undefined]] = parameters.map((parameter, at) =>
    (/: [{[]/.test(parameter) ? ARGUMENTS.slice(2, 3) : ARGUMENTS).map((make) => make(at)),
  );
  return firsts.flatMap((first) => seconds.map((second) => [first, second]));
}

const METHODS = PARAMETERS.flatMap((one) => [[one], ...PARAMETERS.map((other) => [one, other])]).flatMap((parameters) =>
  prototypesWith(parameters).map((prototype) => ({ parameters, prototype, calls: argumentsFor(parameters) })),
);

/** A record lists only the names, so it holds this hash to show which calls they belong to. */
export const CALLS_HASH: string = createHash('sha256')
  .update(JSON.stringify([TEMPLATES, METHODS]))
  .digest('hex');

type NamedCall = {
  readonly template: string;
  readonly parameters: readonly string[];
  readonly args: readonly unknown[];
  /** Null if the call is refused. */
  readonly name: string | null;
  readonly warns: boolean;
};

export function lockNamesOf(compile: typeof compileName): NamedCall[] {
  return METHODS.flatMap(({ parameters, prototype, calls }) =>
    TEMPLATES.flatMap((template) => {
      const fill = compile(template, prototype, 'pay');
      return calls.map((args) => {
        let warns = false;
        try {
          const name = fill(args, () => (warns = true));
          return { template, parameters, args, name, warns };
        } catch {
          return { template, parameters, args, name: null, warns };
        }
      });
    }),
  );
}

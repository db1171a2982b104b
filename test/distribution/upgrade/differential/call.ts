import { inspect } from 'node:util';

/** One call of a generated program, such as `app.set`. An argument may contain calls, which run first. */
export class Call {
  readonly args: readonly unknown[];

  constructor(
    readonly name: string,
    ...args: readonly unknown[]
  ) {
    this.args = args;
  }

  [inspect.custom](): string {
    return `await ${this.name}(${this.args.map(sourceOf).join(', ')})`;
  }
}

export const sourceOf = (value: unknown): string =>
  inspect(value, { depth: null, breakLength: Infinity, compact: true });

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Runs the calls in a value, with the functions of `scope`. */
export async function evaluate(scope: object, value: unknown): Promise<unknown> {
  if (typeof value !== 'object' || value === null) return value;
  const members: [string, unknown][] = [];
  for (const [name, member] of Object.entries(value instanceof Call ? value.args : value))
    members.push([name, await evaluate(scope, member)]);
  const items = members.map(([, member]) => member);
  if (!(value instanceof Call)) return Array.isArray(value) ? items : Object.fromEntries(members);
  const [first = '', method] = value.name.split('.');
  const target = Reflect.get(scope, first);
  return method === undefined ? target(...items) : target[method](...items);
}

/** Every copy of a value that lacks one item or one field, the outermost first. A call keeps its number of arguments. */
export function* smaller(value: unknown): Generator {
  if (value instanceof Call) {
    for (const [index, argument] of value.args.entries())
      for (const less of smaller(argument)) yield new Call(value.name, ...value.args.with(index, less));
  } else if (Array.isArray(value)) {
    for (const index of value.keys()) yield value.toSpliced(index, 1);
    for (const [index, item] of value.entries()) for (const less of smaller(item)) yield value.with(index, less);
  } else if (isRecord(value)) {
    for (const [name, field] of Object.entries(value)) {
      yield Object.fromEntries(Object.entries(value).filter(([other]) => other !== name));
      for (const less of smaller(field)) yield { ...value, [name]: less };
    }
  }
}

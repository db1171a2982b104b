import { inspect } from 'node:util';
import { kindOf } from '../options/kind-of.js';

/** What plain JavaScript passes by mistake: text from the environment, a missing `await`, a shifted argument. */
const WRONG_VALUES: readonly unknown[] = [
  ...['false', 'true', '5000', ''],
  ...[0, 5_000, Number.NaN],
  ...[true, false, null, undefined],
  ...[['a'], {}, new Map([['a', 1]]), new Date(0)],
  ...[() => 1, Promise.resolve(1), new AbortController(), new AbortController().signal],
];

/** Stands for an argument or option that takes any JSON, and so has no wrong type. */
export const ANY_JSON = 'any JSON';

/** Valid values for all options of a call. The compiler demands one for each, except `fence`, which test/e2e/fencing checks with a database. */
type AllOptions<Argument> = { readonly [Name in keyof Argument as Exclude<Name, 'fence'>]-?: Argument[Name] };
export type Sample<Args extends readonly unknown[]> = {
  /** A valid value for each argument. The options hold only those that the call needs. */
  readonly args: Required<Args>;
  /** The arguments (by index) and options whose text must be one of a list. */
  readonly enums?: readonly (string | number)[];
  /** The options that must not be undefined. */
  readonly needs?: readonly (string | number)[];
  /** The call's options that another sample covers. */
  readonly otherOptions?: readonly string[];
  /** Whether a value of another type than the sample has an evident meaning. */
  readonly alsoTakes?: (place: string | number, value: unknown) => boolean;
} & (Required<Args> extends readonly [...unknown[], infer Last]
  ? Last extends string | number | boolean | null | readonly unknown[] | Uint8Array | ((...args: never) => unknown)
    ? { readonly options?: never }
    : { readonly options: AllOptions<NonNullable<Last>> | 'none' }
  : never);

/** A sample for each method that takes arguments. The compiler demands one for a new method. */
export type Samples<Subject> = {
  readonly [
    Name in Exclude<keyof Subject, 'transaction'> as Subject[Name] extends (...args: infer Args) => unknown
      ? Args extends []
        ? never
        : Name
      : never
  ]: Subject[Name] extends (...args: infer Args) => unknown ? Sample<Args> : never;
};

export type AnySample = {
  readonly args: readonly unknown[];
  readonly options?: object | 'none';
  readonly needs?: readonly (string | number)[];
  /** The call's options that another sample covers. */
  readonly otherOptions?: readonly string[];
  readonly enums?: readonly (string | number)[];
  readonly alsoTakes?: (place: string | number, value: unknown) => boolean;
};

export type Attempt = { readonly label: string; readonly place: string | number; readonly args: readonly unknown[] };

/** Every way to pass one wrong value to a call. */
export function mistakesOf({ args, options = 'none', enums = [], needs = [], alsoTakes }: AnySample): Attempt[] {
  const last = args.length - 1;
  const at = (place: string | number, valid: unknown, argsWith: (value: unknown) => unknown[]): Attempt[] =>
    WRONG_VALUES.filter((value) => {
      // Undefined selects a default, unless the sample says that this is not evident. Null for the options means none.
      if (value === undefined && !needs.includes(place) && (typeof place === 'string' || kindOf(valid) === 'Object'))
        return false;
      if (value === null && place === last && options !== 'none') return false;
      if (valid === ANY_JSON || alsoTakes?.(place, value) === true) return false;
      return kindOf(value) !== kindOf(valid) || Number.isNaN(value) || enums.includes(place);
    }).map((value) => ({ place, label: `${place} = ${inspect(value, { depth: 0 })}`, args: argsWith(value) }));
  const inOptions = options === 'none' ? [] : Object.entries(options);
  return [
    ...args.flatMap((valid, index) => at(index, valid, (value) => args.with(index, value))),
    ...inOptions.flatMap(([name, valid]) =>
      at(name, valid, (value) => args.with(last, { ...Object(args[last]), [name]: value })),
    ),
  ];
}

/**
 * Calls with one option that the call does not have: a slip in one of its own, or one of another call.
 */
export function unknownOptionsOf({ args, options = 'none', otherOptions = [] }: AnySample, others: object): Attempt[] {
  if (options === 'none') return [];
  const attempt = (name: string, value: unknown): Attempt[] =>
    name in options || otherOptions.includes(name)
      ? []
      : [{ place: name, label: name, args: args.with(args.length - 1, { ...Object(args.at(-1)), [name]: value }) }];
  const slipsOf = (name: string): string[] => [name.toLowerCase(), name.slice(0, -1), name.replace(/Ms$/, '')];
  return [
    ...Object.entries(options).flatMap(([name, value]) => slipsOf(name).flatMap((slip) => attempt(slip, value))),
    ...Object.entries(others).flatMap(([name, value]) => attempt(name, value)),
  ];
}

/** The valid calls: the sample's arguments, alone and with each option. */
export function validCallsOf({ args, options = 'none' }: AnySample): Attempt[] {
  const inOptions = options === 'none' ? [] : Object.entries(options);
  const withEach = inOptions.map(([name, value]) => ({
    place: name,
    label: name,
    args: args.with(args.length - 1, { ...Object(args.at(-1)), [name]: value }),
  }));
  return [{ place: 'none', label: 'no option', args }, ...withEach];
}

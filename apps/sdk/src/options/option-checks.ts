import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { kindOf } from './kind-of.js';
import { meantOption } from './meant-option.js';

/** What an option or argument must be. */
export type Rule = { readonly wanted: string; readonly fits: (value: unknown) => boolean };

export const optional = (wanted: string, fits: Rule['fits']): Rule => ({
  wanted,
  fits: (value) => value === undefined || fits(value),
});

/** Any value has a meaning, or the call's own code or the node refuses a wrong one. `wrong-values.system.test.ts` checks that. */
export const CHECKED_LATER: Rule = { wanted: 'anything', fits: () => true };
export const FLAG: Rule = optional('true or false', (value) => typeof value === 'boolean');
export const NUMBER: Rule = optional('a number', (value) => typeof value === 'number' && !Number.isNaN(value));
export const DURATION: Rule = { ...NUMBER, wanted: 'a number of milliseconds' };
export const TEXT: Rule = optional('a string', (value) => typeof value === 'string');
/** For a part of a key, in which a number means its digits. */
export const KEY_PART: Rule = {
  wanted: 'a string',
  fits: (value) => typeof value === 'string' || Number.isFinite(value),
};
/** An instance of a class fits. A promise, a list or a Map does not: it would pass for an empty object. */
export const OBJECT: Rule = optional('an object', (value) => ['Object', 'Module'].includes(kindOf(value)));
export const FUNCTION: Rule = optional('a function', (value) => typeof value === 'function');
/** For an option without which a write has a wider or more lasting effect. The node refuses other wrong values. */
export const NOT_UNDEFINED: Rule = { wanted: 'given a value or left out', fits: (value) => value !== undefined };
export const SIGNAL: Rule = optional('an AbortSignal', (value) => typeof Object(value).addEventListener === 'function');
export const REQUIRED_TEXT: Rule = { wanted: 'a string', fits: (value) => typeof value === 'string' };
export const REQUIRED_FUNCTION: Rule = { wanted: 'a function', fits: (value) => typeof value === 'function' };
export const REQUIRED_LIST: Rule = {
  wanted: 'an array of objects',
  fits: (value) => Array.isArray(value) && value.every((each) => typeof each === 'object' && each !== null),
};

/** @param names the compiler keeps them equal to the type */
export function oneOf<Name extends string>(names: Readonly<Record<Name, true>>): Rule {
  return { wanted: `one of ${Object.keys(names).join(', ')}`, fits: (value) => Object.hasOwn(names, String(value)) };
}

/**
 * Returns the value.
 * @throws InvalidArgumentError if it does not fit the rule
 */
export function checked<Value>(call: string, field: string, rule: Rule, value: Value): Value {
  if (rule.fits(value)) return value;
  throw invalid(field, `${call}(): ${field} must be ${rule.wanted}, but is ${describe(value)}`);
}

/** The compiler demands a rule for each option. */
export type Rules<Options> = { readonly [Name in keyof Options]-?: Rule };

/** What to do about an option that a call does not have, by the option's name. */
export type Advice = Readonly<Record<string, string>>;

export const adviceFor = (names: readonly string[], advice: string): Advice =>
  Object.fromEntries(names.map((name) => [name, advice]));

/** The caller may have passed data in place of options. */
const MAX_QUOTED_CHARACTERS = 60;

/**
 * Makes the check of a call's options. The check returns them, or throws an `InvalidArgumentError` for one that the call
 * does not have, or that has a wrong type. An unknown option that is undefined counts as absent.
 * @param advice for the options that belong to a related call
 */
export function optionCheck<Options extends object>(
  call: string,
  rules: Rules<Options>,
  advice: Advice = {},
): <Given extends Options>(options: Given) => Given {
  const ruleOf = new Map<string, Rule>(Object.entries(rules));
  const names = [...ruleOf.keys()];
  const listed = `{ ${names.join(', ')} }`;
  const unknown = (name: string): InvalidArgumentError => {
    const field = name.slice(0, MAX_QUOTED_CHARACTERS);
    const meant = meantOption(field, names);
    const step = Object.hasOwn(advice, name) ? `; ${advice[name]}.` : meant ? `; did you mean ${meant}?` : '.';
    return invalid(field, `${call}() has no option ${JSON.stringify(field)}${step} Its options are ${listed}`);
  };
  return (options) => {
    if (options === null || options === undefined || Object.getPrototypeOf(options) !== Object.prototype) {
      if (options === undefined || !OBJECT.fits(options))
        throw invalid('options', `${call}() takes an object ${listed} as its options, but got ${describe(options)}`);
      // The loop below does not see the getters of a class.
      for (const [name, rule] of ruleOf) if (name in options) checked(call, name, rule, Reflect.get(options, name));
    }
    let known = options;
    for (const name in options) {
      const rule = ruleOf.get(name);
      if (rule !== undefined) checked(call, name, rule, options[name]);
      else if (options[name] !== undefined) throw unknown(name);
      else known = without(known, name);
    }
    return known;
  };
}

/**
 * For a call without options, which JavaScript lets a program pass anyway. An object without a value counts as absent.
 * @throws InvalidArgumentError
 */
export function refuseOptions(call: string, given: unknown, advice: string): void {
  if (given === undefined || (isPlainObject(given) && Object.values(given).every((value) => value === undefined)))
    return;
  throw invalid('options', `${call}() takes no options; ${advice}`);
}

export const isPlainObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));

/** A node refuses a field that it does not know, even if it is undefined. */
function without<Options extends object>(options: Options, name: string): Options {
  const copy = { ...options };
  Reflect.deleteProperty(copy, name);
  return copy;
}

const invalid = (field: string, message: string): InvalidArgumentError =>
  new InvalidArgumentError(message, { details: { field } });

/** Names the type alone, because the value may be a secret. */
function describe(value: unknown): string {
  if (value === null || value === undefined || Number.isNaN(value)) return String(value);
  const type = typeof value === 'object' && kindOf(value) !== 'Object' ? kindOf(value) : typeof value;
  return `${/^[aeio]/i.test(type) ? 'an' : 'a'} ${type}`;
}

/**
 * The only file that depends on how Ajv works inside: the order of its keywords, their definitions and the state of its code
 * generator. `compile-schema.system.test.ts` and `conformance.test.ts` fail if an upgrade changes these.
 */
import {
  _,
  Name,
  type Ajv,
  type CodeKeywordDefinition,
  type FuncKeywordDefinition,
  type KeywordCxt,
  type SchemaValidateFunction,
} from 'ajv';
import { COST_KEYWORD, DEPENDENT_NAMES_KEYWORD, isObject, type Cost } from './metered-schema.js';

type Spend = (steps: number) => void;

const STEPS_PER_MEMBER = 10;

/** Adds the keywords of a metered schema, and replaces those that Ajv gets wrong or takes quadratic time for. */
export function addKeywords(ajv: Ajv, spend: Spend): void {
  const isDraft07 = ajv.getKeyword('dependentRequired') === false;
  ajv.addKeyword({
    keyword: COST_KEYWORD,
    // Ahead of every keyword that can fail or recurse.
    before: isDraft07 ? '$comment' : '$dynamicAnchor',
    errors: false,
    validate: ({ steps, comparedValues, hasContains }: Cost, value: unknown): boolean => {
      spend(steps + shallowSteps(value) + (comparedValues > 0 ? comparedValues * canonical(value, spend).length : 0));
      // Ajv copies its list of errors for each item that `contains` does not match.
      if (hasContains && Array.isArray(value)) spend(value.length ** 2 / 16);
      return true;
    },
  });
  // Ajv skips the keywords after a tuple if the array is shorter than the tuple.
  const tuple = isDraft07 ? 'items' : 'prefixItems';
  // Ajv's own compares every pair of items.
  ajv.removeKeyword('uniqueItems').addKeyword({
    keyword: 'uniqueItems',
    before: tuple,
    type: 'array',
    errors: false,
    error: { message: 'must not have duplicate items' },
    validate: (isOn: boolean, items: readonly unknown[]): boolean =>
      !isOn || new Set(items.map((item) => canonical(item, spend))).size === items.length,
  });
  // For an empty array, Ajv's own keeps the result of the array before it.
  precede(ajv, { keyword: 'contains', before: 'uniqueItems' }, (cxt) => {
    const { minContains: min = 1, maxContains: max } = isDraft07 ? {} : cxt.parentSchema;
    cxt.setParams({ min, max });
    if (min > 0) cxt.fail(_`${cxt.data}.length === 0`);
  });
  addComparisons(ajv, spend);
  // Ajv's own finds that 0.07 is no multiple of 0.01.
  ajv.removeKeyword('multipleOf').addKeyword({
    keyword: 'multipleOf',
    type: 'number',
    errors: false,
    error: { message: ({ schema: factor }) => `must be a multiple of ${factor}` },
    validate: (factor: number, value: number): boolean =>
      Number.isInteger(factor) ? value % factor === 0 : Number.isInteger(Number((value / factor).toPrecision(15))),
  });
  ajv.addKeyword({ keyword: DEPENDENT_NAMES_KEYWORD, before: 'dependencies', ...dependentNames('dependencies') });
  if (isDraft07) return;
  // After alternatives, Ajv's count of evaluated items may be true for all, or undefined for none.
  precede(ajv, { keyword: 'unevaluatedItems' }, ({ gen, it }) => {
    const { items } = it;
    if (items instanceof Name) it.items = gen.var('items', _`${items} === true ? Infinity : ${items} || 0`);
  });
  ajv
    .removeKeyword('dependentRequired')
    .addKeyword({ keyword: 'dependentRequired', before: 'dependentSchemas', ...dependentNames('dependentRequired') });
}

/** Generates code ahead of that of one of Ajv's keywords. */
function precede(
  ajv: Ajv,
  place: { readonly keyword: string; readonly before?: string },
  code: (cxt: KeywordCxt) => void,
): void {
  const own = ajv.getKeyword(place.keyword) as CodeKeywordDefinition;
  ajv.removeKeyword(place.keyword).addKeyword({
    ...own,
    ...place,
    code: (cxt, ruleType) => {
      code(cxt);
      own.code(cxt, ruleType);
    },
  });
}

/** Ajv's own `const` and `enum` take members named `constructor`, `valueOf` and `toString` for methods. */
function addComparisons(ajv: Ajv, spend: Spend): void {
  for (const keyword of ['const', 'enum']) {
    const { error } = ajv.getKeyword(keyword) as Required<CodeKeywordDefinition>;
    const compile = (allowed: unknown): ((value: unknown) => boolean) => {
      const values = new Set(keyword === 'enum' && Array.isArray(allowed) ? allowed : [allowed]);
      const texts = new Set([...values].filter(isObject).map((value) => canonical(value, () => undefined)));
      return (value) => (isObject(value) ? texts.size > 0 && texts.has(canonical(value, spend)) : values.has(value));
    };
    ajv.removeKeyword(keyword).addKeyword({ keyword, before: 'not', errors: false, error, compile });
  }
}

/** Ajv's own repeats the whole list in the code for each name: gigabytes for a schema of 64 KiB. */
function dependentNames(rule: string): Omit<FuncKeywordDefinition, 'keyword'> {
  const validate: SchemaValidateFunction = (lists: Record<string, readonly string[]>, value: object) => {
    const has = (name: string): boolean => Object.hasOwn(value, name);
    const broken = Object.entries(lists).find(([name, names]) => has(name) && !names.every(has));
    if (broken === undefined) return true;
    const [name, names] = broken;
    const listed = `${names.length === 1 ? 'property' : 'properties'} ${names.join(', ')}`;
    validate.errors = [{ keyword: rule, message: `must have ${listed} when property ${name} is present`, params: {} }];
    return false;
  };
  return { type: 'object', validate };
}

function shallowSteps(value: unknown): number {
  if (typeof value === 'string' || Array.isArray(value)) return value.length;
  return isObject(value) ? STEPS_PER_MEMBER * Object.keys(value).length : 0;
}

/** Equal for equal JSON values, whatever the order of their keys. */
function canonical(value: unknown, spend: Spend): string {
  spend(STEPS_PER_MEMBER + shallowSteps(value));
  if (!isObject(value)) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map((item) => canonical(item, spend)).join()}]`;
  return `{${Object.keys(value)
    .sort()
    .map((name) => canonical(name, spend) + canonical(value[name], spend))
    .join()}}`;
}

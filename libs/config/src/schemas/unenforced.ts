// Finds what a new schema states, but no validation would check. Any other unknown keyword is another tool's annotation.
import { editDistance } from '@latchkey/config/rules';
import { FORMATS } from './formats.js';
import { isObject, type KeywordPlace } from './metered-schema.js';
import { resolve } from './object-stance.js';

type Schema = Record<string, unknown>;
type Dialect = { readonly root: unknown; readonly isKeyword: (name: string) => boolean };

/** The keywords that check values of one type only. */
const TYPED_KEYWORDS = {
  number: 'minimum maximum exclusiveMinimum exclusiveMaximum multipleOf',
  string: 'minLength maxLength pattern',
  array: 'items prefixItems minItems maxItems uniqueItems contains minContains maxContains unevaluatedItems',
  object:
    'properties patternProperties additionalProperties unevaluatedProperties propertyNames required minProperties ' +
    'maxProperties dependencies dependentRequired dependentSchemas',
};
const TYPE_OF = new Map(
  Object.entries(TYPED_KEYWORDS).flatMap(([type, names]) => names.split(' ').map((name) => [name, type] as const)),
);
const RULES = [...TYPE_OF.keys(), ...'type enum const format allOf anyOf oneOf not if then else $ref'.split(' ')];
/** Rules of older drafts and of other validators, in lower case. */
const FOREIGN_RULE =
  /^(min|max|gte?|lte?|range|regexp?|matches|length|(min|max)(len|value|size)|allowed(values)?|divisibleby|disallow|format(exclusive)?(min|max)imum)$/;
/** Words that are near a keyword, or may hold something like a schema. */
const ANNOTATION = /^(x-.*|note|cost|when|id|example|examples|default|meta|metadata|errorMessage)$/i;
const TYPE_NAMES = new Set<unknown>(['object', 'array', 'string', 'number', 'integer', 'boolean', 'null']);
const isTypeName = (value: unknown): boolean => TYPE_NAMES.has(value);
const NEEDED_SIBLING = new Map([
  ['then', 'if'],
  ['else', 'if'],
  ['minContains', 'contains'],
  ['maxContains', 'contains'],
]);
/** A subschema that is applied to several members of a value, by code that Ajv writes into one loop. */
const IN_LOOP = /\/(items|contains|(additional|pattern|unevaluated)(Properties|Items))(\/|$)/;
const NAME_IN_POINTER = /\/(\$defs|definitions|properties)\/[^/]*/g;

/** Says why a keyword of a subschema would not be enforced, or returns undefined. */
export function whyUnenforced({ schema, keyword, pointer }: KeywordPlace, dialect: Dialect): string | undefined {
  const value = schema[keyword];
  if (!dialect.isKeyword(keyword)) return whyUnknown(schema, keyword);
  // Generators write a pattern beside a format of their own.
  if (keyword === 'format' && typeof value === 'string' && !Object.hasOwn(FORMATS, value) && !('pattern' in schema))
    return `"${value}" is no format that can be checked; use a standard one, or a pattern`;
  const sibling = NEEDED_SIBLING.get(keyword);
  if (sibling !== undefined && !(sibling in schema)) return `has no effect without "${sibling}"`;
  const type = TYPE_OF.get(keyword);
  const types = [schema['type'] ?? type].flat().map((each) => (each === 'integer' ? 'number' : each));
  if (type !== undefined && !types.includes(type) && types.every(isTypeName))
    return `checks only values of type ${type}, which "type" rules out`;
  return keyword.startsWith('unevaluated') ? whyInexact(schema, keyword, pointer, dialect.root) : undefined;
}

function whyUnknown(schema: Schema, keyword: string): string | undefined {
  if (ANNOTATION.test(keyword)) return undefined;
  const advice = 'to keep it as an annotation, begin its name with "x-"';
  if (RULES.includes(keyword)) return 'is not a keyword of draft-07; remove "$schema" to use draft 2020-12';
  if (keyword === 'additionalItems')
    return 'prefixItems' in schema ? 'is not a keyword of this draft; use "items"' : undefined;
  const word = keyword.toLowerCase().replaceAll(/[\s_-]/g, '');
  const isNear = (rule: string): boolean => {
    const slips = rule.length > 16 ? 3 : rule.length > 8 ? 2 : Number(rule.length > 3);
    return Math.abs(word.length - rule.length) <= slips && editDistance(word, rule.toLowerCase()) <= slips;
  };
  const meant = RULES.find(isNear);
  if (meant !== undefined) return `is not a keyword; write "${meant}", or, ${advice}`;
  if (FOREIGN_RULE.test(word)) return `is not a keyword of JSON Schema; ${advice}`;
  return isTypeName(Object(schema[keyword]).type)
    ? `is not a keyword; move it into "properties", or, ${advice}`
    : undefined;
}

/** The cases in which Ajv counts too many members as evaluated. */
function whyInexact(schema: Schema, keyword: string, pointer: string, root: unknown): string | undefined {
  if (
    IN_LOOP.test(pointer.replaceAll(NAME_IN_POINTER, '')) &&
    ['anyOf', 'oneOf', 'if', 'dependentSchemas'].some((each) => each in schema)
  )
    return 'cannot be checked here beside alternatives; move this subschema to "$defs", and use "$ref"';
  const applied = new Set([schema]);
  for (const each of applied) {
    const branches = ['allOf', 'anyOf', 'oneOf', 'then', 'else'].flatMap((name) => each[name]);
    for (const branch of [...branches, resolve(root, each['$ref'])].filter(isObject)) applied.add(branch);
  }
  const namesOf = (each: unknown): string[] => Object.keys(Object(Object(each).properties));
  const declared = new Set([...applied].flatMap(namesOf));
  if (keyword === 'unevaluatedItems')
    return [...applied].some((each) => 'contains' in each || 'if' in each)
      ? 'cannot be checked with "contains" or "if"; use "items"'
      : undefined;
  const undeclared = [...applied].flatMap((each) => namesOf(each['if'])).find((name) => !declared.has(name));
  return undeclared === undefined
    ? undefined
    : `cannot be checked unless "properties" lists "${undeclared}" outside "if"`;
}

import { Ajv, type AnySchema, type ErrorObject, type Options, type ValidateFunction } from 'ajv';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { messageOf } from '@latchkey/text';
import { FORMATS } from './formats.js';
import { addKeywords } from './keywords.js';
import { DEPENDENT_NAMES_KEYWORD, isObject, meteredSchema, SchemaError, type KeywordPlace } from './metered-schema.js';
import { compilePattern } from './pattern.js';
import { whyUnenforced } from './unenforced.js';
import { WorkBudget } from './work-budget.js';

/** `path` is a JSON Pointer into the value, and `rule` the keyword that failed. */
export type SchemaProblem = { readonly path: string; readonly rule: string; readonly message: string };
/** Returns the first problem, or null for a valid value. */
export type SchemaValidator = (value: unknown, budget: WorkBudget) => SchemaProblem | null;

type RegExpEngine = NonNullable<NonNullable<Options['code']>['regExp']>;

export const MAX_PATTERN_CHARACTERS = 512;
export const MAX_PATTERN_INSTRUCTIONS = 20_000;
const MAX_DETAIL_CHARACTERS = 200;
const MAX_MESSAGE_CHARACTERS = 1_000;
const STEPS_PER_MATCH = 10;
const STEPS_PER_INSTRUCTION = 2;
const OPTIONS: Options = { strict: false, ownProperties: true, validateFormats: false, logger: false };
/** The keywords that ask for other fields than those that a value has. */
const COMPLETENESS_KEYWORDS = ['required', 'minProperties', 'dependentRequired', DEPENDENT_NAMES_KEYWORD];

/** Compiling a meta-schema takes longer than most schemas do, so each is compiled once. */
const metaValidators = new Map<typeof Ajv, Ajv>();

/**
 * Compiles a JSON Schema of draft 2020-12 or draft-07. This and the validator may take seconds.
 * @param isStored the schema was accepted before, so it is not refused for what it cannot enforce
 * @param isPartial the values are parts of objects, which may lack any field
 * @throws SchemaError
 */
export function compileSchema(schema: unknown, { isStored = false, isPartial = false } = {}): SchemaValidator {
  let current = new WorkBudget();
  let validate: ValidateFunction;
  try {
    validate = compile(schema, { isStored, isPartial }, () => current);
  } catch (error) {
    throw new SchemaError(shortened(messageOf(error)));
  }
  return (value, budget) => {
    current = budget;
    try {
      return validate(value) ? null : problemOf(validate.errors?.at(-1));
    } catch (error) {
      // A stack overflow, from a schema that refers to itself without end, is a RangeError too.
      if (!(error instanceof RangeError)) return { path: '', rule: 'schema', message: 'cannot be validated' };
      budget.spentSteps = budget.maxSteps;
      return overBudget(`${budget.maxSteps} steps`);
    } finally {
      // There is one for each alternative that failed.
      validate.errors = null;
    }
  };
}

export const overBudget = (limit: string): SchemaProblem => ({
  path: '',
  rule: 'budget',
  message: `cannot be validated within ${limit}; use a smaller value or simplify the schema`,
});

function compile(
  schema: unknown,
  { isStored, isPartial }: Readonly<Record<'isStored' | 'isPartial', boolean>>,
  budget: () => WorkBudget,
): ValidateFunction {
  if (typeof schema !== 'boolean' && (!isObject(schema) || Array.isArray(schema)))
    throw new SchemaError('must be an object or a boolean');
  const Dialect = dialectOf(schema);
  const ajv = new Dialect({
    ...OPTIONS,
    validateFormats: true,
    formats: FORMATS,
    meta: false,
    validateSchema: false,
    inlineRefs: false,
    loopEnum: 8,
    loopRequired: 8,
    code: { regExp: linearRegExp(budget), optimize: false },
  });
  // Ajv refuses the `id` of draft-04, which is an unknown keyword in these drafts.
  ajv.removeKeyword('id');
  // Checked by the meta-schema, now or before it was stored.
  const isKeyword = (name: string): boolean => ajv.getKeyword(name) !== false;
  const check = isStored ? undefined : (place: KeywordPlace) => whyUnenforced(place, { root: schema, isKeyword });
  const metered = meteredSchema(schema, isKeyword, check) as AnySchema;
  if (!isStored) checkByMetaSchema(Dialect, metered);
  addKeywords(ajv, (steps) => budget().spend(steps));
  if (isPartial) for (const keyword of COMPLETENESS_KEYWORDS) ajv.removeKeyword(keyword);
  return ajv.compile(metered);
}

function checkByMetaSchema(Dialect: typeof Ajv, schema: AnySchema): void {
  const meta = metaValidators.get(Dialect) ?? new Dialect(OPTIONS);
  // A time limit may interrupt this, and leave the instance half compiled.
  metaValidators.delete(Dialect);
  const isValid = meta.validateSchema(schema) === true;
  metaValidators.set(Dialect, meta);
  if (!isValid) throw new SchemaError(meta.errorsText(meta.errors?.slice(0, 1), { dataVar: '#' }));
}

function dialectOf(schema: boolean | Record<string, unknown>): typeof Ajv {
  const uri = typeof schema === 'boolean' ? undefined : JSON.stringify(schema['$schema']);
  if (uri === undefined || uri.includes('json-schema.org/draft/2020-12/')) return Ajv2020;
  if (uri.includes('json-schema.org/draft-07/')) return Ajv;
  throw new SchemaError(`$schema ${uri} is not supported; use draft 2020-12 or draft-07`);
}

function linearRegExp(budget: () => WorkBudget): RegExpEngine {
  let instructions = 0;
  const engine = (source: string): ReturnType<RegExpEngine> & { toString(): string } => {
    if (source.length > MAX_PATTERN_CHARACTERS)
      throw new SchemaError(`a pattern is longer than ${MAX_PATTERN_CHARACTERS} characters`);
    const pattern = compilePattern(source);
    const size = pattern.programSize();
    instructions += size;
    if (instructions > MAX_PATTERN_INSTRUCTIONS)
      throw new SchemaError(`the patterns expand to more than ${MAX_PATTERN_INSTRUCTIONS} instructions`);
    return {
      test: (text) => {
        budget().spend(STEPS_PER_MATCH);
        budget().spendOnPattern(STEPS_PER_INSTRUCTION * size * text.length);
        return pattern.test(text);
      },
      // Ajv caches patterns by this text.
      toString: () => source,
    };
  };
  return Object.assign(engine, { code: 're2js' });
}

function problemOf(error: ErrorObject | undefined): SchemaProblem {
  const { instancePath = '', keyword = 'schema', message = 'is invalid', params = {} } = error ?? {};
  const detail: unknown =
    params['additionalProperty'] ?? params['unevaluatedProperty'] ?? params['allowedValues'] ?? params['allowedValue'];
  const suffix = detail === undefined ? '' : `: ${JSON.stringify(detail).slice(0, MAX_DETAIL_CHARACTERS)}`;
  return { path: instancePath.slice(0, MAX_DETAIL_CHARACTERS), rule: keyword, message: shortened(message) + suffix };
}

const shortened = (text: string): string =>
  text.length > MAX_MESSAGE_CHARACTERS ? `${text.slice(0, MAX_MESSAGE_CHARACTERS)}…` : text;

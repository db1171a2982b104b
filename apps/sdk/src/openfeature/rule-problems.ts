import { MAX_TOTAL_WEIGHT, OPERATORS, VERSION_COMPARISONS, VERSION_PATTERN } from './operators.js';

/** What is wrong with a flag, and where in its definition. */
export type FlagProblem = { readonly path: readonly (string | number)[]; readonly message: string };

type Place = {
  readonly path: FlagProblem['path'];
  /** If the value at this place selects the variant, the names that it may have. */
  readonly variants: readonly string[] | null;
  /** Evaluated once for each item of a list. */
  readonly isInLoop?: boolean;
};

const VERSION = new RegExp(VERSION_PATTERN);
const LOOPS = new Set(['map', 'filter', 'reduce', 'all', 'none', 'some']);
const FLAGD_OPERATORS = new Set(['starts_with', 'ends_with', 'sem_ver', 'fractional']);
const CONDITIONS = new Set('! !! == === != !== < <= > >= in all none some starts_with ends_with sem_ver'.split(' '));

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The mistakes in a rule that do not depend on the evaluation context. */
export function* ruleProblems(rule: unknown, place: Place): Generator<FlagProblem> {
  const { path, variants } = place;
  if (!isRecord(rule)) {
    if (variants !== null && rule !== null) yield* missingVariant(rule, place);
    if (Array.isArray(rule))
      for (const [at, item] of rule.entries())
        yield* ruleProblems(item, { ...place, path: [...path, at], variants: null });
    return;
  }
  const [first, ...others] = Object.entries(rule);
  if (others.length > 0) yield { path, message: 'must have one operator; combine conditions with "and"' };
  else if (first !== undefined) yield* operationProblems(first[0], first[1], { ...place, path: [...path, first[0]] });
}

function* operationProblems(operator: string, operand: unknown, place: Place): Generator<FlagProblem> {
  const { path, variants } = place;
  const arity = OPERATORS.get(operator);
  if (arity === undefined) return yield { path, message: 'is not an operator of JsonLogic or flagd' };
  const [min, max] = arity;
  const args: readonly unknown[] = Array.isArray(operand) ? operand : [operand];
  if (args.length < min || args.length > max) {
    const count = max === Infinity ? `at least ${min}` : min === max ? min : `${min} to ${max}`;
    return yield { path, message: `takes ${count} argument${count === 1 ? '' : 's'}, not ${args.length}` };
  }
  if (place.isInLoop === true && FLAGD_OPERATORS.has(operator))
    return yield { path, message: 'cannot be evaluated for each item of a list' };
  if (operator === 'fractional') return yield* fractionalProblems(args, place);
  if (variants !== null && CONDITIONS.has(operator) && !(variants.includes('true') && variants.includes('false')))
    yield { path, message: 'selects the variant "true" or "false", which the flag lacks; put it inside an "if"' };
  for (const [at, argument] of args.entries()) {
    const message = argumentMistake(operator, argument, at);
    if (message !== null) yield { path: [...path, at], message };
    const isBranch = operator === 'if' && (at % 2 === 1 || at === args.length - 1);
    const isInLoop = place.isInLoop === true || (LOOPS.has(operator) && at === 1);
    yield* ruleProblems(argument, { path: [...path, at], variants: isBranch ? variants : null, isInLoop });
  }
}

function argumentMistake(operator: string, argument: unknown, at: number): string | null {
  if (operator === 'sem_ver' && at === 1)
    return VERSION_COMPARISONS.some((name) => name === argument)
      ? null
      : `must be one of ${VERSION_COMPARISONS.join(' ')}`;
  if (isRecord(argument)) return null;
  if (operator === 'starts_with' || operator === 'ends_with')
    return typeof argument === 'string' ? null : 'must be a string';
  if (operator !== 'sem_ver') return null;
  const isVersion = (typeof argument === 'string' || typeof argument === 'number') && VERSION.test(String(argument));
  return isVersion ? null : 'must be a version such as 1.2.3';
}

function* fractionalProblems(args: readonly unknown[], { path, variants }: Place): Generator<FlagProblem> {
  let totalWeight = 0;
  let isComputed = false;
  for (const [at, bucket] of args.entries()) {
    if (at === 0 && (typeof bucket === 'string' || isRecord(bucket))) {
      yield* ruleProblems(bucket, { path: [...path, at], variants: null });
    } else if (!Array.isArray(bucket) || bucket.length < 1 || bucket.length > 2 || Array.isArray(bucket[0])) {
      return yield { path: [...path, at], message: 'must be [variant, weight]' };
    } else {
      const [variant, weight = 1]: readonly unknown[] = bucket;
      yield* ruleProblems(variant, { path: [...path, at, 0], variants });
      yield* ruleProblems(weight, { path: [...path, at, 1], variants: null });
      if (isRecord(weight)) isComputed = true;
      else if (typeof weight === 'number' && Number.isInteger(weight) && weight >= 0) totalWeight += weight;
      else return yield { path: [...path, at, 1], message: 'must be a whole number, 0 or more' };
    }
  }
  if (totalWeight > MAX_TOTAL_WEIGHT || (totalWeight === 0 && !isComputed))
    yield { path, message: `needs weights that add up to between 1 and ${MAX_TOTAL_WEIGHT}` };
}

/** The evaluator looks a result up by its text. */
export function* missingVariant(result: unknown, { path, variants }: Place): Generator<FlagProblem> {
  const name = typeof result === 'string' ? result : JSON.stringify(result);
  if (variants !== null && !variants.includes(name))
    yield { path, message: `names the variant ${JSON.stringify(name)}, which the flag lacks` };
}

import type { ValidationError } from 'class-validator';
import { InvalidArgumentError, SchemaViolationError } from '../../errors/latchkey-error.js';
import { ruleOfConstraint, ruleOfIssue } from './broken-rules.js';

type StandardIssue = {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
};
type StandardResult<Value> =
  | { readonly value: Value; readonly issues?: undefined }
  | { readonly issues: readonly StandardIssue[] };

/** A Standard Schema (Zod, Valibot, ArkType and others), or a class with class-validator decorators. */
export type ConfigValidator<Value> =
  | {
      readonly '~standard': {
        readonly validate: (value: unknown) => StandardResult<Value> | Promise<StandardResult<Value>>;
      };
    }
  | (new () => Value);

/**
 * One validation failure. `brokenRule` describes it in the SDK's own words, and is null for a secret, because even the
 * rule reveals something about it.
 */
type Problem = {
  readonly path: string;
  readonly rule: string;
  readonly message: string;
  readonly brokenRule: string | null;
};

const SAFE_TEXTS = new WeakMap<object, string>();

/** What a violation says without the validator's messages; undefined for any other error. */
export const safeTextOf = (error: unknown): string | undefined => SAFE_TEXTS.get(Object(error));

export const isViolationAt = (error: unknown, path: string): boolean =>
  error instanceof SchemaViolationError && error.violations.some((each) => each.path === path);

/**
 * Returns the validator's output, with its defaults and conversions.
 * @param key the path of the live object, for the error
 * @param secretPaths where `input` holds secrets, as `/db/password`
 * @throws SchemaViolationError
 */
export async function validated<Value extends object>(
  validator: ConfigValidator<Value>,
  input: unknown,
  key: string,
  secretPaths: readonly string[],
): Promise<Value> {
  if (typeof validator !== 'function' && validator?.['~standard'] === undefined)
    throw invalidOption('must be a Standard Schema or a class');
  if ('~standard' in validator) {
    const result = await validator['~standard'].validate(input);
    if (result.issues === undefined) return result.value;
    throw violation(key, withoutSecrets(result.issues.map(problemOfIssue), secretPaths));
  }
  if (validator.prototype === undefined)
    throw invalidOption('must be a Standard Schema or a class, not a plain function');
  if (typeof input !== 'object' || input === null || Array.isArray(input))
    throw violation(key, [{ path: '', rule: 'type', message: 'must be an object', brokenRule: 'must be an object' }]);
  const [{ validate }, { plainToInstance }] = classLibraries();
  const instance = plainToInstance(validator, input);
  const errors = await validate(instance);
  if (errors.length === 0) return instance;
  throw violation(key, withoutSecrets(problemsOfErrors(errors, ''), secretPaths));
}

/** class-transformer copies every field into the instance. Those without a decorator or an initializer are unknown to the class. */
export async function undeclaredFields<Value extends object>(
  validator: ConfigValidator<Value> | undefined,
  instance: Value,
): Promise<readonly (readonly string[])[]> {
  if (validator === undefined || '~standard' in validator) return [];
  const [{ validate }, { plainToInstance }] = classLibraries();
  const fieldsOf = (errors: readonly ValidationError[], parent: readonly string[]): (readonly string[])[] =>
    errors.flatMap(({ target, property, constraints = {}, children = [] }) => {
      const path = [...parent, property];
      const isKnown =
        !('whitelistValidation' in constraints) ||
        property in plainToInstance(target?.constructor as new () => object, {});
      return isKnown ? fieldsOf(children, path) : [path];
    });
  return fieldsOf(await validate(instance, { whitelist: true, forbidNonWhitelisted: true }), []);
}

function classLibraries(): [typeof import('class-validator'), typeof import('class-transformer')] {
  // Bundlers and Jest tolerate a missing package only for a `require` inside `try`.
  try {
    return [require('class-validator'), require('class-transformer')];
  } catch {
    throw invalidOption('is a class, which needs the packages class-validator and class-transformer');
  }
}

/**
 * Hides the messages that concern secrets. Validators may quote the value that they refuse, and these errors are
 * logged.
 */
const withoutSecrets = (problems: readonly Problem[], secretPaths: readonly string[]): readonly Problem[] =>
  problems.map((problem) => {
    const { path, rule, brokenRule } = problem;
    const enclosing = secretPaths.find((secret) => `${path}/`.startsWith(`${secret}/`));
    if (enclosing === undefined && !secretPaths.some((secret) => secret.startsWith(`${path}/`))) return problem;
    return {
      path: enclosing ?? path,
      rule,
      message: `is not valid (the reason is withheld, because it may quote a secret): it ${brokenRule}`,
      brokenRule: enclosing === undefined ? brokenRule : null,
    };
  });

const problemOfIssue = (issue: StandardIssue): Problem => ({
  path: Array.from(
    issue.path ?? [],
    (segment) => `/${String(typeof segment === 'object' ? segment.key : segment)}`,
  ).join(''),
  rule: 'validate',
  message: issue.message,
  brokenRule: ruleOfIssue(issue),
});

const problemsOfErrors = (errors: readonly ValidationError[], parent: string): Problem[] =>
  errors.flatMap(({ property, constraints = {}, children = [] }) => [
    ...Object.entries(constraints).map(([rule, message]) => ({
      path: `${parent}/${property}`,
      rule,
      message,
      brokenRule: ruleOfConstraint(rule, message),
    })),
    ...problemsOfErrors(children, `${parent}/${property}`),
  ]);

function violation(key: string, problems: readonly Problem[]): SchemaViolationError {
  const violations = problems.map(({ path, rule, message }) => ({ key, prefix: key, path, rule, message }));
  const error = new SchemaViolationError(
    `invalid configuration: ${problems.map(({ path, message }) => `${key}${path}: ${message}`).join('; ')}`,
    { details: { violations } },
  );
  // These paths end at a secret, and never lead into one.
  const rules = new Set(problems.map(({ path, brokenRule }) => `${key}${path}: ${brokenRule ?? 'is not valid'}`));
  SAFE_TEXTS.set(error, `invalid configuration: ${[...rules].join('; ')}`);
  return error;
}

const invalidOption = (problem: string): InvalidArgumentError =>
  new InvalidArgumentError(`validate ${problem}`, { details: { field: 'validate' } });

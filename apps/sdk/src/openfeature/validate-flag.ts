import { FLAG_FIELDS } from '@latchkey/config/rules';
import type { FlagValue } from '@openfeature/server-sdk';
import { isRecord, missingVariant, ruleProblems, type FlagProblem } from './rule-problems.js';

/** A flag in flagd's format: the value of one setting. */
export type FlagDefinition = {
  /** A disabled flag evaluates to the caller's default value. */
  readonly state: 'ENABLED' | 'DISABLED';
  /** Values of one type, by name. */
  readonly variants: Readonly<Record<string, FlagValue>>;
  /** Used unless `targeting` selects a variant. Without it, the caller's default value is used. */
  readonly defaultVariant?: string | null;
  /** A JsonLogic rule that returns the name of a variant, or null. */
  readonly targeting?: Readonly<Record<string, unknown>>;
  readonly metadata?: Readonly<Record<string, string | number | boolean>>;
  readonly description?: string;
};

/**
 * Returns what is wrong with a flag: all that `flagSchema` refuses, variants that are named but missing, and rules that cannot be
 * evaluated. The provider uses only flags for which the result is empty.
 */
export function validateFlag(definition: unknown): readonly FlagProblem[] {
  if (!isRecord(definition)) return [{ path: [], message: 'must be a flag: an object with state and variants' }];
  return [...flagProblems(definition)];
}

function* flagProblems(flag: Readonly<Record<string, unknown>>): Generator<FlagProblem> {
  const { state, variants, defaultVariant = null, targeting = {}, metadata = {}, description = '' } = flag;
  for (const field of Object.keys(flag))
    if (!FLAG_FIELDS.includes(field)) yield { path: [field], message: `is not one of ${FLAG_FIELDS.join(', ')}` };
  if (state !== 'ENABLED' && state !== 'DISABLED') yield { path: ['state'], message: 'must be ENABLED or DISABLED' };
  if (typeof description !== 'string') yield { path: ['description'], message: 'must be a string' };
  if (!isRecord(metadata) || Object.values(metadata).some((value) => typeof value === 'object'))
    yield { path: ['metadata'], message: 'must be an object of strings, numbers and booleans' };

  const values = isRecord(variants) ? Object.values(variants) : [];
  if (!isRecord(variants) || new Set(values.map((value) => typeof value)).size !== 1 || values.includes(null))
    return yield { path: ['variants'], message: 'must be an object of one or more values of the same type' };
  const names = Object.keys(variants);
  if (names.includes('')) yield { path: ['variants'], message: 'must not have an empty name' };
  if (typeof defaultVariant === 'string')
    yield* missingVariant(defaultVariant, { path: ['defaultVariant'], variants: names });
  else if (defaultVariant !== null) yield { path: ['defaultVariant'], message: 'must be a string or null' };
  if (isRecord(targeting)) yield* ruleProblems(targeting, { path: ['targeting'], variants: names });
  else yield { path: ['targeting'], message: 'must be an object' };
}

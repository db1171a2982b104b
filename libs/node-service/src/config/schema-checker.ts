import { compileSchema, WorkBudget, type SchemaProblem, type SchemaValidator } from '@latchkey/config-schemas';
import { errorBody, type ErrorBody, type SchemaViolation } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import {
  CONFIG_PREFIX,
  type SchemaVerdict,
  type SettingValue,
  type StateReader,
  type StoredSchema,
} from '@latchkey/state-machine';
import { textOfBytes } from '../wire/key-text.js';
import { settingJson } from './setting-json.js';

/** After this much validation, other requests get a turn. */
export const STEPS_PER_TURN = 500_000;
const MAX_LISTED_VIOLATIONS = 100;
const MAX_VIOLATIONS_IN_MESSAGE = 10;
const NOT_JSON: SchemaProblem = { path: '', rule: 'json', message: 'must be JSON' };

export type SchemaCheck = { readonly verdict: SchemaVerdict; readonly violations: readonly SchemaViolation[] };

type SchemaChecks = readonly (SchemaCheck | null)[];

/** Validates values against the schemas that this node has applied. */
export class SchemaChecker {
  private readonly validators = new WeakMap<StoredSchema, SchemaValidator>();

  constructor(
    private readonly reader: StateReader,
    private readonly clock: Clock,
  ) {}

  /**
   * One result for each list of values; null where no schema applies. Synchronous unless the work takes more than a turn, so that
   * ordinary writes keep their order.
   */
  check(lists: readonly (readonly SettingValue[])[]): SchemaChecks | Promise<SchemaChecks> {
    const turns = this.checkInTurns(lists);
    const takeTurn = (): SchemaChecks | Promise<SchemaChecks> => {
      const turn = turns.next();
      return turn.done === true ? turn.value : new Promise<void>((resolve) => this.clock.defer(resolve)).then(takeTurn);
    };
    return takeTurn();
  }

  violation(
    schema: StoredSchema,
    { key, json }: { readonly key: string; readonly json: unknown },
    budget: WorkBudget,
  ): SchemaViolation | null {
    const problem = json === undefined ? NOT_JSON : this.validatorOf(schema)(json, budget);
    return problem === null ? null : { key: withinNamespace(key), prefix: withinNamespace(schema.prefix), ...problem };
  }

  private *checkInTurns(lists: readonly (readonly SettingValue[])[]): Generator<undefined, SchemaChecks> {
    const checks: (SchemaCheck | null)[] = [];
    let steps = 0;
    for (const values of lists) {
      const violations: SchemaViolation[] = [];
      let verdict: SchemaVerdict | null = null;
      for (const { key, value } of values) {
        const schemas = this.reader.configSchemas.covering(key);
        if (schemas.length === 0) continue;
        verdict ??= 'valid';
        const parsed = { key, json: settingJson(value) };
        for (const schema of schemas) {
          if (steps > STEPS_PER_TURN) {
            steps = 0;
            yield;
          }
          const budget = new WorkBudget();
          const violation = this.violation(schema, parsed, budget);
          steps += budget.spentSteps;
          if (violation === null) continue;
          if (schema.isCandidate) verdict = 'breaksCandidate';
          else violations.push(violation);
        }
        if (violations.at(-1)?.rule === 'budget') break;
      }
      checks.push(verdict === null ? null : { verdict: violations.length > 0 ? 'invalid' : verdict, violations });
    }
    return checks;
  }

  private validatorOf(schema: StoredSchema): SchemaValidator {
    let validator = this.validators.get(schema);
    if (validator !== undefined) return validator;
    try {
      validator = compileSchema(JSON.parse(textOfBytes(schema.schema)));
    } catch (error) {
      // Another release accepted it. Refusing writes lets an operator replace it; stopping the node would not.
      validator = () => ({ path: '', rule: 'schema', message: `cannot be validated: ${String(error)}` });
    }
    this.validators.set(schema, validator);
    return validator;
  }
}

export const withinNamespace = (key: string): string =>
  textOfBytes(key.slice(key.indexOf('/', CONFIG_PREFIX.length) + 1));

export function violationError(
  violations: readonly SchemaViolation[],
  summary: string = 'refused by the schema',
): ErrorBody {
  const shown = violations
    .slice(0, MAX_VIOLATIONS_IN_MESSAGE)
    .map(({ key, path, rule, message }) => `${key}${path === '' ? '' : ` at ${path}`} ${message} (${rule})`);
  if (violations.length > shown.length) shown.push(`and ${violations.length - shown.length} more`);
  return errorBody('SCHEMA_VIOLATION', `${summary}: ${shown.join('; ')}`, {
    violations: violations.slice(0, MAX_LISTED_VIOLATIONS),
    violationCount: violations.length,
  });
}

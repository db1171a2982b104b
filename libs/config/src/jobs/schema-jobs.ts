import { compileSchema, settingValidator, WorkBudget, type SchemaProblem } from '@latchkey/config/schemas';
import { valueAt, type PackedSettings } from './packed-values.js';
import { settingJson } from './setting-json.js';
import type { ValidatorCache } from './validator-cache.js';

/** After this much work a job ends, so that others get a turn and a time limit applies to about one value. */
const STEPS_PER_JOB = 1_000_000;
/** Matching seldom comes near its worst case. */
const PATTERN_STEPS_PER_STEP = 50;

/** Returns the schema as it is stored. @throws SchemaError */
export function checkSchema({ schema }: { readonly schema: Uint8Array }, cache: ValidatorCache): string {
  const json = settingJson(schema);
  const validate = compileSchema(json);
  const stored = Buffer.from(JSON.stringify(json)).toString('latin1');
  cache.add(stored, settingValidator(json, validate));
  return stored;
}

/** The problems of the first values: at least one, and not always all. */
export function validateValues(
  { schema, prefix, keys, values }: { readonly schema: string; readonly prefix: string } & PackedSettings,
  cache: ValidatorCache,
): readonly (SchemaProblem | null)[] {
  return cache.use(schema, (validate) => {
    const problems: (SchemaProblem | null)[] = [];
    for (let steps = 0; problems.length < values.ends.length && steps < STEPS_PER_JOB;) {
      const budget = new WorkBudget();
      problems.push(
        validate(valueAt(values, problems.length), budget, { key: keys[problems.length] ?? prefix, prefix }),
      );
      steps += budget.spentSteps + budget.patternSteps / PATTERN_STEPS_PER_STEP;
    }
    return problems;
  });
}

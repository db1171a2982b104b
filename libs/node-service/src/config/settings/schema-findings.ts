import type { SchemaProblem } from '@latchkey/config/schemas';
import { errorBody, type ErrorBody, type SchemaViolation } from '@latchkey/contracts';
import { CONFIG_PREFIX, type SchemaVerdict, type StoredSchema } from '@latchkey/state-machine';
import { textOfBytes } from '../../wire/key-text.js';

const MAX_LISTED_VIOLATIONS = 100;
const MAX_VIOLATIONS_IN_MESSAGE = 10;

/** `index` is the position in the list that is checked. */
export type CheckedSetting = { readonly index: number; readonly key: string; readonly isSecret: boolean };
type Finding = { readonly setting: CheckedSetting; readonly schema: StoredSchema; readonly problem: SchemaProblem };

/** What the schemas found in one list of values, in whatever order they were checked. */
export class SchemaFindings {
  /** Null if no schema applies. */
  verdict: SchemaVerdict | null = null;
  /** Whether a value exceeded its budget. The others are then not checked, because each may take as long. */
  isAbandoned = false;
  private first: Finding[] = [];
  private count = 0;

  /** @param enforcesCandidates a candidate refuses a value, instead of being withdrawn by it */
  constructor(private readonly enforcesCandidates: boolean) {}

  add(setting: CheckedSetting, schema: StoredSchema, problem: SchemaProblem | null): void {
    this.verdict ??= 'valid';
    if (problem === null) return;
    // The log withdraws only the candidates that cover a key, so any other must refuse.
    if (schema.isCandidate && !this.enforcesCandidates && setting.key.startsWith(schema.prefix)) {
      if (this.verdict === 'valid') this.verdict = 'breaksCandidate';
      return;
    }
    this.verdict = 'invalid';
    this.isAbandoned ||= problem.rule === 'budget';
    this.count += 1;
    if (this.first.push({ setting, schema, problem }) > 2 * MAX_LISTED_VIOLATIONS) this.trim();
  }

  error(summary: string = 'refused by the schema'): ErrorBody {
    this.trim();
    const violations = this.first.map(violationOf);
    const shown = violations
      .slice(0, MAX_VIOLATIONS_IN_MESSAGE)
      .map(({ key, path, rule, message }) => `${key}${path === '' ? '' : ` at ${path}`} ${message} (${rule})`);
    if (this.count > shown.length) shown.push(`and ${this.count - shown.length} more`);
    return errorBody('SCHEMA_VIOLATION', `${summary}: ${shown.join('; ')}`, { violations, violationCount: this.count });
  }

  private trim(): void {
    this.first = this.first
      .sort((a, b) => a.setting.index - b.setting.index || a.schema.prefix.length - b.schema.prefix.length)
      .slice(0, MAX_LISTED_VIOLATIONS);
  }
}

const violationOf = ({ setting, schema, problem }: Finding): SchemaViolation => ({
  key: withinNamespace(setting.key),
  prefix: withinNamespace(schema.prefix),
  ...(setting.isSecret ? withoutContent(problem) : problem),
});

/**
 * Removes the parts of a problem that quote a secret. The path and these two messages quote property names of the
 * value, whereas other messages quote only the schema.
 */
function withoutContent({ rule, message }: SchemaProblem): SchemaProblem {
  const quotesName = rule === 'additionalProperties' || rule === 'unevaluatedProperties';
  return { path: '', rule, message: quotesName ? 'has a property that is not allowed' : message };
}

export const withinNamespace = (key: string): string =>
  textOfBytes(key.slice(key.indexOf('/', CONFIG_PREFIX.length) + 1));

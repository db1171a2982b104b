import { packValues, ValidatorCache, type ConfigJobs } from '@latchkey/config/jobs';
import { overBudget, WorkBudget, type SchemaProblem } from '@latchkey/config/schemas';
import { andThen, type Scheduler, type Steps } from '@latchkey/scheduler';
import { isSecretValue, type SettingValue, type StateReader, type StoredSchema } from '@latchkey/state-machine';
import { withRequiredSecrets } from '../secrets/required-secrets.js';
import type { SecretSealer } from '../../cluster/encryption/secret-sealer.js';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError, WireError } from '../../wire/wire-error.js';
import { SchemaFindings, type CheckedSetting } from '../settings/schema-findings.js';

/** The limits of what is validated on the event loop instead of in a job. Each allows a few milliseconds at worst. */
const MAX_LIGHT_SCHEMA_BYTES = 1_024;
const MAX_LIGHT_PATTERN_SCHEMA_BYTES = 256;
const MAX_LIGHT_VALUE_BYTES = 16 * 1024;
const MAX_LIGHT_STEPS = 50_000;
/** Flags, Unicode classes and counted repeats make a short pattern expand. */
const EXPANDING_SYNTAX = /\(\?[^:]|\\[pP]|\{\d/;

const OPENING_BRACE = 0x7b;

const MAX_JOB_VALUES = 1_000;
export const MAX_JOB_BYTES = 128 * 1024;
/**
 * The size limit of the values that wait for a job. Large writes get only half, so that they cannot crowd out small
 * ones.
 */
export const MAX_WAITING_BYTES = 64 * 1024 * 1024;
const BYTES_PER_WAITING_CHECK = 2_048;
const BYTES_PER_WAITING_SETTING = 128;
const BYTES_PER_WAITING_PAIR = 8;

type OpenedSetting = CheckedSetting & { readonly plain: Uint8Array };
/** `heavy` is what the event loop left for jobs, and `heavyBytes` the memory that it holds. */
type Check = {
  readonly findings: SchemaFindings;
  readonly heavy: Map<StoredSchema, OpenedSetting[]>;
  heavyBytes: number;
};
type Parts = {
  readonly reader: StateReader;
  readonly sealer: SecretSealer;
  readonly jobs: ConfigJobs;
  readonly scheduler: Scheduler;
};

/** Validates values against the schemas that this node has applied. */
export class SchemaChecker {
  private readonly lightValidators = new ValidatorCache();
  private waitingBytes = 0;

  constructor(private readonly parts: Parts) {}

  /** One result for each list of values. Synchronous for small values under small schemas. @throws WireError OVERLOADED */
  check(lists: readonly (readonly SettingValue[])[]): readonly SchemaFindings[] | Promise<readonly SchemaFindings[]> {
    return andThen(this.parts.scheduler.share(this.checkLists(lists)), (checks) =>
      checks.some(({ heavy }) => heavy.size > 0) ? this.finish(checks) : checks.map(({ findings }) => findings),
    );
  }

  /** Validates the present values, a page at a time, against a schema that is being set. */
  async checkAgainst(schema: StoredSchema, pages: Iterable<readonly SettingValue[]>): Promise<SchemaFindings> {
    const findings = new SchemaFindings(true);
    let firstIndex = 0;
    for (const values of pages) {
      const check: Check = { findings, heavy: new Map(), heavyBytes: 0 };
      await this.parts.scheduler.share(this.checkLight(check, values, () => [schema], firstIndex));
      await this.checkHeavy(check);
      if (findings.isAbandoned) break;
      firstIndex += values.length;
    }
    return findings;
  }

  private *checkLists(lists: readonly (readonly SettingValue[])[]): Steps<Check[]> {
    const checks: Check[] = [];
    for (const values of lists) {
      const check: Check = { findings: new SchemaFindings(false), heavy: new Map(), heavyBytes: 0 };
      const { configSchemas: schemas } = this.parts.reader;
      yield* this.checkLight(check, values, (key) => [...schemas.covering(key), ...schemas.below(key)]);
      // With a verdict, the log refuses the write if a schema for one of its fields comes first.
      if (values.some(({ value }) => value.includes(OPENING_BRACE) || isSecretValue(value)))
        check.findings.verdict ??= 'valid';
      checks.push(check);
    }
    return checks;
  }

  private *checkLight(
    check: Check,
    values: readonly SettingValue[],
    schemasOf: (key: string) => readonly StoredSchema[],
    firstIndex: number = 0,
  ): Steps {
    const { findings, heavy } = check;
    let secretKeys: readonly string[] | undefined;
    for (const [position, { key, value }] of values.entries()) {
      const schemas = schemasOf(key);
      if (schemas.length === 0) continue;
      const isSecret = isSecretValue(value);
      const setting = { index: firstIndex + position, key, isSecret };
      secretKeys ??= values.flatMap((each) => (isSecretValue(each.value) ? each.key : []));
      // A secret is validated by its plain text.
      const plain = isSecret
        ? this.parts.sealer.open(key, value)
        : yield* withRequiredSecrets(this.parts.reader, { key, value }, schemas, secretKeys);
      if (plain instanceof WireError) {
        const problem = { path: '', rule: 'secret', message: `cannot be validated: ${plain.message}` };
        for (const schema of schemas) findings.add(setting, schema, problem);
        yield;
        continue;
      }
      const opened = { ...setting, plain };
      let heavyCount = 0;
      for (const schema of schemas) {
        const problem = this.lightProblem(schema, opened);
        if (problem !== undefined) findings.add(setting, schema, problem);
        else {
          if (heavy.get(schema)?.push(opened) === undefined) heavy.set(schema, [opened]);
          heavyCount += 1;
        }
        yield;
      }
      if (heavyCount > 0)
        check.heavyBytes += BYTES_PER_WAITING_SETTING + plain.length + BYTES_PER_WAITING_PAIR * heavyCount;
    }
  }

  /** Validates a value on the event loop. Returns undefined if that needs a job. */
  private lightProblem(
    { prefix, schema }: StoredSchema,
    { key, plain: value }: OpenedSetting,
  ): SchemaProblem | null | undefined {
    if (value.length > MAX_LIGHT_VALUE_BYTES || !isLight(schema)) return undefined;
    const budget = new WorkBudget(MAX_LIGHT_STEPS, MAX_LIGHT_STEPS);
    const place = { key: textOfBytes(key), prefix: textOfBytes(prefix) };
    const problem = this.lightValidators.use(schema, (validate) => validate(value, budget, place));
    return problem?.rule === 'budget' ? undefined : problem;
  }

  private async finish(checks: readonly Check[]): Promise<readonly SchemaFindings[]> {
    const byteCount = checks.reduce((sum, check) => sum + check.heavyBytes, BYTES_PER_WAITING_CHECK);
    if (this.waitingBytes >= (byteCount > MAX_JOB_BYTES ? MAX_WAITING_BYTES / 2 : MAX_WAITING_BYTES))
      throw wireError(
        'OVERLOADED',
        `${this.waitingBytes} bytes of values wait for validation on this node, near its limit of ${MAX_WAITING_BYTES}; retry later`,
      );
    this.waitingBytes += byteCount;
    try {
      for (const check of checks) await this.checkHeavy(check);
      return checks.map(({ findings }) => findings);
    } finally {
      this.waitingBytes -= byteCount;
    }
  }

  private async checkHeavy({ findings, heavy }: Check): Promise<void> {
    for (const [schema, settings] of heavy) {
      let maxCount = MAX_JOB_VALUES;
      const isCovered = settings.every(({ key }) => key.startsWith(schema.prefix));
      for (let start = 0; start < settings.length && !findings.isAbandoned;) {
        if (schema.isCandidate && findings.verdict === 'breaksCandidate' && isCovered) break;
        const batch = batchOf(settings, start, maxCount);
        const problems = await this.problemsOf(schema, batch);
        if (problems === null) maxCount = 1;
        for (const [index, setting] of batch.slice(0, problems?.length ?? 0).entries())
          findings.add(setting, schema, problems?.[index] ?? null);
        start += problems?.length ?? 0;
      }
    }
  }

  /**
   * Validates a batch in a job, and returns the results for its first settings. Null if one of several exceeded a
   * limit, because the job does not say which.
   */
  private async problemsOf(
    { prefix, schema }: StoredSchema,
    batch: readonly OpenedSetting[],
  ): Promise<readonly (SchemaProblem | null)[] | null> {
    const result = await this.parts.jobs.run({
      name: 'validateValues',
      schemaPrefix: prefix,
      input: () => ({
        schema,
        prefix: textOfBytes(prefix),
        keys: batch.map(({ key }) => textOfBytes(key)),
        values: packValues(batch.map(({ plain }) => plain)),
      }),
    });
    if (result.type === 'done') return result.output;
    if (batch.length > 1) return null;
    return [
      result.type === 'exceeded' ? overBudget(result.limit) : { path: '', rule: 'schema', message: result.cause },
    ];
  }
}

function isLight(schema: string): boolean {
  if (schema.length > MAX_LIGHT_SCHEMA_BYTES || schema.includes('"format"')) return false;
  if (!schema.includes('"pattern')) return true;
  return schema.length <= MAX_LIGHT_PATTERN_SCHEMA_BYTES && !EXPANDING_SYNTAX.test(schema);
}

function batchOf(settings: readonly OpenedSetting[], start: number, maxCount: number): readonly OpenedSetting[] {
  let byteCount = 0;
  return settings
    .slice(start, start + maxCount)
    .filter(({ plain }, index) => (byteCount += plain.length) <= MAX_JOB_BYTES || index === 0);
}

import { ConfigFileError } from '@latchkey/config/files';
import { SchemaError } from '@latchkey/config/schemas';
import { exportSettings, importSettings } from './file-jobs.js';
import { checkSchema, validateValues } from './schema-jobs.js';
import type { ValidatorCache } from './validator-cache.js';

const JOBS = { checkSchema, validateValues, importSettings, exportSettings };

export type JobName = keyof typeof JOBS;
export type JobInput<Name extends JobName> = Parameters<(typeof JOBS)[Name]>[0];
export type JobOutput<Name extends JobName> = ReturnType<(typeof JOBS)[Name]>;

export type JobResult<Name extends JobName> =
  | { readonly type: 'done'; readonly output: JobOutput<Name> }
  /** The schema or file cannot be used. */
  | { readonly type: 'refused'; readonly cause: string }
  /** `limit` is a time or a size, such as `30 s`. */
  | { readonly type: 'exceeded'; readonly limit: string };

export type ConfigJob<Name extends JobName> = {
  readonly name: Name;
  /** Where the schema applies, for a job that compiles or evaluates one. */
  readonly schemaPrefix?: string;
  /** The job is known to take long. */
  readonly isLarge?: boolean;
  /** Called when the job starts, so that a waiting job holds no copy of its data. May be called again. */
  readonly input: () => JobInput<Name> | Promise<JobInput<Name>>;
};

/** Does the work on schemas and files, whose time and memory depend on what a user wrote. The server uses child processes. */
export interface ConfigJobs {
  run<Name extends JobName>(job: ConfigJob<Name>): Promise<JobResult<Name>>;
}

const BY_NAME: { [Name in JobName]: (input: JobInput<Name>, cache: ValidatorCache) => JobOutput<Name> } = JOBS;

/** Runs a job on the calling thread, without a limit on time or memory. */
export function runJob<Name extends JobName>(
  name: Name,
  input: JobInput<Name>,
  cache: ValidatorCache,
): JobResult<Name> {
  try {
    return { type: 'done', output: BY_NAME[name](input, cache) };
  } catch (error) {
    const isExpected = error instanceof ConfigFileError || error instanceof SchemaError;
    return { type: 'refused', cause: isExpected ? error.message : `it could not be processed: ${String(error)}` };
  }
}

export const inProcessJobs = (cache: ValidatorCache): ConfigJobs => ({
  run: async ({ name, input }) => runJob(name, await input(), cache),
});

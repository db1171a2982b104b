export {
  inProcessJobs,
  runJob,
  type ConfigJob,
  type ConfigJobs,
  type JobInput,
  type JobName,
  type JobOutput,
  type JobResult,
} from './config-jobs.js';
export { SECRET_PLACEHOLDER, type ImportedSettings, type PrefixSchema } from './file-jobs.js';
export { packValues, valueAt, type PackedSettings } from './packed-values.js';
export { ValidatorCache } from './validator-cache.js';

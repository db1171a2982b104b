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
export { SECRET_PLACEHOLDER, SECRETS_MARK } from '@latchkey/config/files';
export type { ImportedSettings } from './file-jobs.js';
export type { KeptEdits } from './file-schema.js';
export type { PrefixSchema } from './namespace-schemas.js';
export { packValues, valueAt, type PackedSettings } from './packed-values.js';
export { ValidatorCache } from './validator-cache.js';
export { isSameJson, settingJson } from './setting-json.js';
export {
  FLAG_FIELDS,
  editDistance,
  hiddenSettings,
  isFolder,
  isOverwritten,
  isSlipOf,
  keysAbove,
  MergedLayers,
  respelledKey,
  SecretNames,
  withChanges,
  type Guarded,
  type Hidden,
  type LayerSetting,
  type SecretValueOf,
} from '@latchkey/config/rules';

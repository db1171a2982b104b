import type { ConformanceCheck } from '../conformance-check.js';
import { appendChecks } from './append-checks.js';
import { hardStateChecks } from './hard-state-checks.js';
import type { LogStoreFactory } from './log-store-place.js';
import { modelCheck } from './model-check.js';
import { ownershipChecks } from './ownership-checks.js';
import { truncationChecks } from './truncation-checks.js';

/** All requirements of the `LogStore` port that can be checked without a power failure. */
export const logStoreChecks: readonly ConformanceCheck<LogStoreFactory>[] = [
  ...hardStateChecks,
  ...appendChecks,
  ...truncationChecks,
  ...ownershipChecks,
  modelCheck,
];

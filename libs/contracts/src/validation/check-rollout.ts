import { checkLabels } from '../instance.js';
import {
  MAX_BAKE_MS,
  MAX_FINDINGS_BYTES,
  MAX_KEY_BYTES,
  MAX_LAYERS,
  MAX_ROLLOUT_STAGES,
  MAX_ROLLOUT_TIMEOUT_MS,
  MIN_ROLLOUT_TIMEOUT_MS,
} from '../limits.js';
import type { FieldCheck } from '../operations/operation.js';
import type { RolloutStage } from '../rollout.js';
import { checkNamespace, checkPrefix } from './check-config.js';
import { checkBoolean, checkInteger, checkNoOthers, checkObject, checkPositive, checkText } from './field-checks.js';
import { refuse } from './invalid-request.js';

const PLAN_FIELDS = new Set(['stages', 'bakeMs', 'labels', 'timeoutMs', 'ifRunning']);
const PERCENTAGE = /^(?:100|[1-9]\d?)%$/;

const ACCEPTED_FIELDS = new Set(['serial', 'byReader']);

export const MAX_READERS_PER_REPORT = 1_000;

export const checkAccepted: FieldCheck = (value, field) => {
  const accepted = checkObject(value, field);
  checkNoOthers(accepted, ACCEPTED_FIELDS, `${field}.`);
  checkPositive(accepted['serial'], `${field}.serial`);
  const revisions = Object.values(checkObject(accepted['byReader'], `${field}.byReader`));
  if (revisions.length > MAX_READERS_PER_REPORT) refuse(field, `must list at most ${MAX_READERS_PER_REPORT} readers`);
  for (const revision of revisions) checkPositive(revision, `${field}.byReader`);
};

export const checkPlan = (value: unknown, field: string, request: Readonly<Record<string, unknown>>): void => {
  const plan = checkObject(value, field);
  checkNoOthers(plan, PLAN_FIELDS, `${field}.`);
  if (request['dryRun'] === true) refuse(field, 'cannot be combined with a dry run');
  const { stages, bakeMs, labels, timeoutMs, ifRunning } = plan;
  if (ifRunning !== undefined) checkBoolean(ifRunning, `${field}.ifRunning`);
  checkStages(stages, `${field}.stages`);
  for (const name of ['bakeMs', 'labels']) {
    if (plan[name] !== undefined && stages.length === 0) refuse(`${field}.${name}`, 'needs at least one stage');
  }
  if (bakeMs !== undefined) checkInteger(bakeMs, `${field}.bakeMs`, { min: 0, max: MAX_BAKE_MS });
  if (labels !== undefined) checkLabels(labels, `${field}.labels`);
  // With labels, the percentage of the first stage counts only the instances that have them.
  const full = stages.indexOf('100%', Object.keys(labels ?? {}).length > 0 ? 1 : 0);
  if (full >= 0 && full < stages.length - 1)
    refuse(`${field}.stages[${full + 1}]`, 'must not follow a stage of 100%, which already has every instance');
  if (timeoutMs !== undefined)
    checkInteger(timeoutMs, `${field}.timeoutMs`, { min: MIN_ROLLOUT_TIMEOUT_MS, max: MAX_ROLLOUT_TIMEOUT_MS });
};

function checkStages(list: unknown, field: string): asserts list is readonly RolloutStage[] {
  if (!Array.isArray(list) || list.length > MAX_ROLLOUT_STAGES)
    refuse(field, `must be a list of at most ${MAX_ROLLOUT_STAGES} stages`);
  // A count and a percentage cannot be compared before the instances are known.
  const largest = { count: 0, percentage: 0 };
  for (const [index, stage] of list.entries()) {
    const isPercentage = typeof stage === 'string' && PERCENTAGE.test(stage);
    if (!isPercentage && !(Number.isSafeInteger(stage) && stage > 0))
      refuse(`${field}[${index}]`, 'must be a number of instances from 1, or a whole percentage from "1%" to "100%"');
    const kind = isPercentage ? 'percentage' : 'count';
    const size = Number.parseInt(String(stage), 10);
    if (size < largest[kind])
      refuse(`${field}[${index}]`, 'must not be smaller than an earlier stage: each is a total, not an increment');
    largest[kind] = size;
  }
}

/** The layers of a reader. Its `path` must fit in each of them. */
export const checkLayers: FieldCheck = (list, field, request, limits) => {
  if (!Array.isArray(list) || list.length === 0 || list.length > MAX_LAYERS)
    refuse(field, `must list 1 to ${MAX_LAYERS} namespaces`);
  for (const [index, namespace] of list.entries()) {
    checkNamespace(namespace, `${field}[${index}]`);
    checkPrefix(request['path'], 'path', { namespace }, limits);
  }
};

export const checkPaths: FieldCheck = (list, field) => {
  if (!Array.isArray(list) || list.length > MAX_FINDINGS_BYTES) refuse(field, 'must be a short list');
  for (const path of list) checkText(path, field, MAX_KEY_BYTES);
  checkText(list.join(), field, MAX_FINDINGS_BYTES);
};

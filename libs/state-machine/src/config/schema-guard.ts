import type { ApplyContext, ReplicatedState } from '../apply/apply-context.js';
import { isOverQuota } from '../cluster/quota.js';
import type { Command, Operation } from '../commands.js';
import type { Outcome, Refusal } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { configChanged } from './config-change.js';
import { CONFIG_PREFIX, type ConfigSchemaCommand } from './command-types.js';
import { MAX_SCHEMAS } from './config-schemas.js';

export type SettingValue = { readonly key: string; readonly value: Uint8Array };

const NO_VALUES: readonly SettingValue[] = [];

/** The values that a command may write under `config/`, in any branch. */
export function settingValuesOf(command: Command | Operation): readonly SettingValue[] {
  switch (command.type) {
    case 'put':
      return command.key.startsWith(CONFIG_PREFIX) && !command.keepValue ? [command] : NO_VALUES;
    case 'transaction':
      return [...command.success, ...command.failure].flatMap(settingValuesOf);
    case 'configChange':
    case 'rolloutStart':
    case 'checkStart':
    case 'syncCommit':
    case 'syncStep':
    case 'syncPlan':
      return command.writes
        .map(({ name, value }) => value && { key: command.prefix + name, value })
        .filter((each) => each !== null);
    default:
      return NO_VALUES;
  }
}

/**
 * Refuses a write that was not found valid under the present schemas, and withdraws the candidates that it may break.
 */
export function enforceSchemas(state: ReplicatedState, command: Command): Refusal | null {
  const { configSchemas: schemas } = state;
  if (command.type !== 'schemaChecked') {
    const isCovered = schemas.size > 0 && settingValuesOf(command).some(({ key }) => schemas.covering(key).length > 0);
    return isCovered ? refusal('SCHEMA_CHANGED') : null;
  }
  if (command.schemaRevision !== schemas.revision) return refusal('SCHEMA_CHANGED');
  if (command.verdict === 'invalid') return refusal('SCHEMA_VIOLATION');
  const isPlan =
    command.command.type === 'syncPlan' || (command.command.type === 'checkStart' && command.command.isPlan);
  if (command.verdict === 'breaksCandidate' && !isPlan)
    withdrawCandidateSchemas(
      state,
      settingValuesOf(command.command).map(({ key }) => key),
    );
  return null;
}

export function withdrawCandidateSchemas(
  { configSchemas: schemas, hash }: ReplicatedState,
  keys: readonly string[],
): void {
  for (const key of keys) for (const schema of schemas.covering(key)) if (schema.isCandidate) schemas.delete(schema);
  hash.mixNumber(schemas.revision);
}

export function executeConfigSchema({ state }: ApplyContext, command: ConfigSchemaCommand): Outcome {
  const { configSchemas: schemas, hash } = state;
  const { step, prefix, schema } = command;
  const candidate = { prefix, isCandidate: true };
  const active = { prefix, isCandidate: false };
  const before = schemas.revision;
  const isChecked = schemas.get(candidate)?.revision === command.candidateRevision;
  switch (step) {
    case 'announce':
      if (schemas.get(candidate)?.schema === schema || schemas.get(active)?.schema === schema) break;
      if (isOverQuota(state)) return refusal('QUOTA_EXCEEDED');
      if (schemas.size >= MAX_SCHEMAS && schemas.get(active) === undefined) return refusal('TOO_MANY');
      schemas.set(candidate, schema);
      break;
    case 'activate':
      if (schemas.get(active)?.schema === schema) break;
      if (!isChecked || schemas.get(candidate)?.schema !== schema) return refusal('BASIS_CHANGED');
      schemas.delete(candidate);
      schemas.set(active, schema);
      break;
    case 'withdraw':
      if (isChecked) schemas.delete(candidate);
      break;
    case 'remove':
      schemas.delete(candidate);
      schemas.delete(active);
      break;
  }
  for (const text of [step, prefix, schema]) hash.mixText(text);
  return configChanged(state, Number(schemas.revision !== before));
}

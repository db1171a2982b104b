import { isChangeCommand, type Command, type Operation } from '../commands.js';
import { key, type Key } from '../ids.js';
import { MAX_KEY_BYTES } from '../limits.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import { settingValuesOf } from './schema-guard.js';
import type { ApplyContext } from '../apply/apply-context.js';
import { SINCE } from '../migrations/rules.js';
import type { Refusal } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { isSecretValue } from './secret-marker.js';

export { isSecretValue, SECRET_MARKER } from './secret-marker.js';

/** Finds a secret that the command, in any branch, may overwrite with plain text without setting `replacesSecret`. */
export function overwrittenSecret(
  records: { get(key: Key): KeyRecord | null },
  command: Command | Operation,
): KeyRecord | null {
  if (command.type === 'schemaChecked') return overwrittenSecret(records, command.command);
  const unintended = isChangeCommand(command)
    ? { ...command, writes: command.writes.filter((write) => write.replacesSecret !== true) }
    : command;
  for (const write of settingValuesOf(unintended)) {
    const held = write.key.length > MAX_KEY_BYTES ? null : records.get(key(write.key));
    if (held !== null && isSecretValue(held.value) && !isSecretValue(write.value)) return held;
  }
  return null;
}

/**
 * Refuses a plain-text overwrite of a secret that the proposing node had not applied yet. SCHEMA_CHANGED makes that
 * node check the write again, and refuse it itself.
 */
export const protectSecrets = ({ state, behaviour }: ApplyContext, command: Command): Refusal | null =>
  behaviour >= SINCE.protectedSecrets && overwrittenSecret(state.keySpace, command) !== null
    ? refusal('SCHEMA_CHANGED')
    : null;

// Keeps secrets in the key-value commands, which a plain `set` also uses.
import type { Steps } from '@latchkey/scheduler';
import {
  CONFIG_PREFIX,
  isSingleKey,
  contains,
  type Command,
  type Comparison,
  type KeyRange,
  type Operation,
} from '@latchkey/state-machine';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError } from '../../wire/wire-error.js';
import { keepSecrets, refuseTouched } from './keep-secrets.js';
import type { SecretParts } from './secret-fields.js';

type Write = Extract<Operation, Command>;
/** What the enclosing branches of a transaction say: the settings that they delete by name, and the keys that they require not to exist. */
type Branch = { readonly deleted: readonly string[]; readonly absent: readonly string[] };

/**
 * Returns the same object if nothing changes.
 * @param requestId makes every attempt of a request the same command
 * @throws WireError
 */
export function* withSecretPuts(
  parts: SecretParts,
  operation: Write,
  requestId?: string,
  { deleted, absent }: Branch = { deleted: [], absent: [] },
): Steps<Write> {
  if (operation.type === 'transaction') {
    const given = [...operation.success, ...operation.failure];
    const all: Operation[] = [];
    for (const branch of [operation.success, operation.failure]) {
      const required = operation.comparisons.flatMap((each) => absentKey(each, branch === operation.success));
      const within = { deleted: [...deleted, ...branch.flatMap(deletedSetting)], absent: [...absent, ...required] };
      for (const each of branch)
        all.push(each.type === 'range' ? each : yield* withSecretPuts(parts, each, requestId, within));
    }
    if (all.every((each, index) => each === given[index])) return operation;
    const { length } = operation.success;
    return { ...operation, success: all.slice(0, length), failure: all.slice(length) };
  }
  if (operation.type === 'delete' && sweepsSettings(operation)) refuseSweep(parts, operation.range);
  if (operation.type !== 'put' || operation.keepValue || !operation.key.startsWith(CONFIG_PREFIX)) return operation;
  const name = textOfBytes(operation.key.slice(CONFIG_PREFIX.length));
  const kept = yield* keepSecrets(parts, CONFIG_PREFIX, [
    {
      key: name,
      value: operation.value,
      ifRevision: absent.includes(operation.key) ? 0 : operation.expectedModRevision,
    },
    ...deleted.map((key) => ({ key, value: null })),
  ]);
  refuseTouched(kept);
  const { value, secret } = kept.rewrites.get(name) ?? {};
  if (value === undefined) return operation;
  return { ...operation, value: secret ? parts.sealer.seal(operation.key, value, requestId) : value };
}

/** Whether a command may delete settings without naming them. */
export const sweepsSettings = (command: Command | Operation): boolean =>
  command.type === 'transaction'
    ? command.success.some(sweepsSettings) || command.failure.some(sweepsSettings)
    : command.type === 'delete' && command.range.start.startsWith(CONFIG_PREFIX) && !isSingleKey(command.range);

function refuseSweep({ reader }: SecretParts, range: KeyRange): void {
  if (reader.configHistory.allSecretKeys(Infinity).some((key) => contains(range, key)))
    throw wireError('INVALID_ARGUMENT', 'the range includes a secret; delete each secret by its key first', {
      field: 'range',
    });
}

const deletedSetting = (operation: Operation): readonly string[] =>
  operation.type === 'delete' && isSingleKey(operation.range) && operation.range.start.startsWith(CONFIG_PREFIX)
    ? [textOfBytes(operation.range.start.slice(CONFIG_PREFIX.length))]
    : [];

/** The key of a comparison that has this outcome only if the key does not exist. Its version and revisions are then 0. */
function absentKey({ range, result, operand }: Comparison, outcome: boolean): readonly string[] {
  const holdsIfAbsent = result === 'equal' || result === 'less';
  const testsExistence = isSingleKey(range) && operand === (result === 'less' ? 1 : 0);
  return testsExistence && holdsIfAbsent === outcome ? [range.start] : [];
}

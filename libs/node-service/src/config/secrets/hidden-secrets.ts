import { keysAbove } from '@latchkey/config/jobs';
import type { Steps } from '@latchkey/scheduler';
import {
  ChangedNames,
  isChangeCommand,
  isSecretValue,
  namespacePrefixOf,
  namesOf,
  settingValuesOf,
  type Command,
  type Reader,
} from '@latchkey/state-machine';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError } from '../../wire/wire-error.js';
import { SecretKeys, type SecretParts } from './secret-fields.js';
import { settingPath } from '../../cluster/encryption/secret-sealer.js';

/** By the names of one namespace. */
type Values = Map<string, Uint8Array>;

const NULL_JSON = Buffer.from('null');

/** Refuses a plain value that a running reader would get in place of the secret of an earlier layer. @throws WireError */
export function* refuseHiddenSecrets(parts: SecretParts, command: Command): Steps {
  // A sync has the same rule, and its own flag for a value that is meant.
  if (command.type.startsWith('sync') || parts.reader.readers.size === 0) return;
  const layers = new Map<string, Values>();
  for (const { key, value } of settingValuesOf(command)) {
    const prefix = namespacePrefixOf(key);
    layers.set(prefix, (layers.get(prefix) ?? new Map()).set(key.slice(prefix.length), value));
  }
  for (const [prefix, values] of layers)
    for (const [first] of parts.reader.readers.byView(prefix))
      for (const name of first === undefined ? [] : yield* hidingNames(parts, first[1], prefix, values))
        if (!isPlainOnRequest(command, prefix + name))
          throw wireError(
            'INVALID_ARGUMENT',
            `${settingPath(prefix + name)} would hide a secret of an earlier layer. Leave it out, or if that is meant, set it with --secret (secret: true), or with --no-secret (secret: false) to store plain text`,
            { field: 'value' },
          );
}

const isPlainOnRequest = (command: Command, key: string): boolean =>
  isChangeCommand(command) &&
  command.writes.some(({ name, replacesSecret }) => replacesSecret === true && command.prefix + name === key);

function* hidingNames(parts: SecretParts, view: Reader, prefix: string, values: Values): Steps<readonly string[]> {
  const found: string[] = [];
  const stack = view.prefixes.map((each) => new SecretKeys(parts, each));
  for (const [at, layer] of stack.slice(0, view.prefixes.lastIndexOf(prefix)).entries())
    for (const whole of parts.reader.configHistory.secretKeys(layer.prefix)) {
      yield;
      const path = whole.slice(layer.prefix.length);
      const secret = textOfBytes(path);
      if (!layer.isStored(secret) || isSecretValue(values.get(path) ?? NULL_JSON)) continue;
      for (const name of namesOf(values).within({ path, isLayered: true })) {
        const [key, value = NULL_JSON] = [textOfBytes(name), values.get(name)];
        const hidden = name.length > path.length ? key : secret;
        // Null replaces only its own key, and a secret object may get more fields.
        const hides =
          name.length > path.length
            ? (layer.hiddenBy(key) ?? layer.holderOf(key)) === secret
            : name === path || !NULL_JSON.equals(value);
        const isSeen = new ChangedNames([name.length > path.length ? name : path]).touches(view);
        if (hides && isSeen && !isSecretValue(value) && !stack.slice(at + 1).some((later) => replaces(later, hidden)))
          found.push(name);
      }
    }
  return found;
}

const replaces = (layer: SecretKeys, key: string): boolean =>
  layer.valueAt(key) !== undefined ||
  keysAbove(key).some((above) => !NULL_JSON.equals(layer.valueAt(above) ?? NULL_JSON));

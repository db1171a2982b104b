import type { Steps } from '@latchkey/scheduler';
import { CONFIG_PREFIX, key as toKey, type SettingValue, type StateReader } from '@latchkey/state-machine';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError } from '../../wire/wire-error.js';
import { fieldsAt, parsedObject } from './secret-fields.js';
import { isMaskJson, MASKS, MASKS_JSON, settingPath } from '../../cluster/encryption/secret-sealer.js';

const nameOf = (key: string): string => textOfBytes(key.slice(key.indexOf('/', CONFIG_PREFIX.length) + 1));

/**
 * Refuses a new mask under the name of a secret. Any namespace may be a layer over the one with that secret, and its readers
 * would take the mask for the password. Under other names, it is text like any other. @throws WireError
 */
export function* refuseCopiedMasks(reader: StateReader, values: readonly SettingValue[]): Steps {
  let secrets: ReadonlySet<string> | undefined;
  for (const { key, value } of values) {
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
    if (!MASKS_JSON.some((mask) => bytes.includes(mask))) continue;
    secrets ??= new Set(reader.configHistory.allSecretKeys(Infinity).map(nameOf));
    const stored = new Set(masksIn(nameOf(key), reader.get(toKey(key))?.value, secrets));
    const copied = masksIn(nameOf(key), value, secrets).find((path) => !stored.has(path));
    if (copied !== undefined)
      throw wireError(
        'INVALID_ARGUMENT',
        `${settingPath(key)}: the value for ${copied} is the mask of a secret. Leave it out, or write the real value with --secret (secret: true)`,
        { field: 'value' },
      );
    yield;
  }
}

function masksIn(key: string, value: Uint8Array | undefined, secrets: ReadonlySet<string>): readonly string[] {
  if (value !== undefined && isMaskJson(value)) return secrets.has(key) ? [key] : [];
  return fieldsAt(key, parsedObject(value), secrets).flatMap((field) =>
    MASKS.has(field.holder[field.name]) ? field.key : [],
  );
}

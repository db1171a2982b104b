// The setting `db/password` and the field `password` of the setting `db` are one value to a reader.
import { keysAbove } from '@latchkey/config/jobs';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue, key as toKey, MAX_KEY_BYTES, type KeyRecord, type StateReader } from '@latchkey/state-machine';
import { keysWithHistory } from '../../kv/pages.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { WireError } from '../../wire/wire-error.js';
import type { SecretSealer } from '../../cluster/encryption/secret-sealer.js';

export type SecretParts = { readonly reader: StateReader; readonly sealer: SecretSealer };
type Fields = Record<string, unknown>;
/** `key` is the setting that overrides `holder[name]`. */
type Field = { readonly key: string; readonly holder: Fields; readonly name: string };

const OPENING_BRACE = 0x7b;

const hasFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const mayHaveFields = (value: Uint8Array | null | undefined): value is Uint8Array =>
  value?.includes(OPENING_BRACE) === true;

export const jsonBytes = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

/** Undefined unless the value is JSON that may have fields. */
export function parsedObject(value: Uint8Array | null | undefined): unknown {
  try {
    return mayHaveFields(value) ? JSON.parse(new TextDecoder().decode(value)) : undefined;
  } catch {
    return undefined;
  }
}

/** The outermost fields of the setting `key` that lie at one of `keys`. */
export function fieldsAt(key: string, value: unknown, keys: ReadonlySet<string>): readonly Field[] {
  const folders = new Set([...keys].flatMap(keysAbove));
  const within = (folder: string, holder: unknown): readonly Field[] =>
    folders.has(folder) && hasFields(holder)
      ? Object.keys(holder).flatMap((name) => {
          const path = `${folder}/${name}`;
          return keys.has(path) ? [{ key: path, holder, name }] : within(path, holder[name]);
        })
      : [];
  return within(key, value);
}

/** The secrets under a prefix: those that are stored, those that were deleted as secrets, and those of one request. */
export class SecretKeys {
  private readonly requestedBelow = new Map<string, string[]>();

  constructor(
    private readonly parts: SecretParts,
    readonly prefix: string,
    requested: Iterable<string> = [],
  ) {
    for (const key of requested)
      for (const above of keysAbove(key))
        if (this.requestedBelow.get(above)?.push(key) === undefined) this.requestedBelow.set(above, [key]);
  }

  wholeKey(key: string): string {
    return this.prefix + bytesOfText(key);
  }

  valueAt(key: string): Uint8Array | undefined {
    return this.recordAt(key)?.value;
  }

  /** The revision at which a secret was last written. */
  lastRevisionOf(secret: string): number {
    return this.lastSecretAt(secret)?.modRevision ?? 0;
  }

  isStored(key: string): boolean {
    const value = this.valueAt(key);
    return value !== undefined && isSecretValue(value);
  }

  /**
   * The secret at a key, or the one above that has it as a field. A key that is stored in plain text belongs to none. A secret
   * that this node cannot decrypt may have any field.
   */
  holderOf(key: string): string | undefined {
    if (this.valueAt(key) !== undefined) return this.isStored(key) ? key : undefined;
    return [key, ...keysAbove(key)].find((each) => {
      const secret = this.lastSecretAt(each)?.value;
      if (secret === undefined || each === key) return secret !== undefined;
      const plain = this.parts.sealer.open(this.wholeKey(each), secret);
      return plain instanceof WireError || fieldsAt(each, parsedObject(plain), new Set([key])).length > 0;
    });
  }

  /** The stored secret above a new key that is no object, or whose field above the key is none. Readers would get a folder there. */
  hiddenBy(key: string): string | undefined {
    if (this.valueAt(key) !== undefined) return undefined;
    return keysAbove(key).find((above) => {
      const value = this.valueAt(above);
      if (value === undefined || !isSecretValue(value)) return false;
      const plain = this.parts.sealer.open(this.wholeKey(above), value);
      let field: unknown = plain instanceof WireError ? null : parsedObject(plain);
      for (const name of key.split('/').slice(above.split('/').length, -1))
        if (hasFields(field)) field = Object.hasOwn(field, name) ? field[name] : {};
      return !hasFields(field);
    });
  }

  *below(key: string): Steps<ReadonlySet<string>> {
    const found = new Set(this.requestedBelow.get(key));
    for (const whole of keysWithHistory(this.parts.reader, this.wholeKey(`${key}/`))) {
      const name = textOfBytes(whole.slice(this.prefix.length));
      if (this.lastSecretAt(name) !== undefined) found.add(name);
      yield;
    }
    return found;
  }

  /** The key's last value, if that is a secret. */
  private lastSecretAt(key: string): { readonly value: Uint8Array; readonly modRevision: number } | undefined {
    const whole = this.wholeKey(key);
    if (whole.length > MAX_KEY_BYTES) return undefined;
    const { value, modRevision = 0 } =
      this.recordAt(key) ?? this.parts.reader.configHistory.versions(toKey(whole)).findLast((each) => each.value) ?? {};
    return value && isSecretValue(value) ? { value, modRevision } : undefined;
  }

  private recordAt(key: string): KeyRecord | null {
    const whole = this.wholeKey(key);
    return whole.length > MAX_KEY_BYTES ? null : this.parts.reader.get(toKey(whole));
  }
}

import { isUtf8 } from 'node:buffer';
import {
  findInexactNumber,
  MAX_JSON_DEPTH,
  MAX_KEY_BYTES,
  isNestedTooDeep,
  SECRET_MASK,
  type WireEvent,
  type WireRecord,
} from '@latchkey/contracts';
import { wireError } from '@latchkey/node-service';
import { isSecretValue } from '@latchkey/state-machine';
import type { Json } from '../../../api/responses/api-schemas.js';
import { EncodedValue } from '../../../json/encoded-value.js';
import { LazyValue } from '../../../json/json-chunks.js';

/** Parsing more than this is worth a step of its own. */
const LARGE_VALUE_BYTES = 16 * 1024;
/** The longest namespace that leaves room for a key of one byte. */
const MAX_NAMESPACE_BYTES = MAX_KEY_BYTES - 'config//k'.length;

export type ConfigValue = {
  readonly value: unknown;
  readonly raw?: true;
  readonly valueBase64?: string;
  readonly secret?: true;
  readonly revealError?: string;
};

/** Stored bytes, or what `revealRecords` made of a secret. */
export type Revealable = { readonly value: Uint8Array; readonly revealed?: Uint8Array; readonly revealError?: string };

/** Configuration is a view of the key space: `config/<namespace>/<key>`, each value a JSON text. */
export const configPrefix = (namespace: string): string => `config/${checkedNamespace(namespace)}/`;

export const configKey = (namespace: string, key: string): string => configPrefix(namespace) + key;

/** Checks a namespace. The SDK has the same rule. @throws WireError */
function checkedNamespace(namespace: string): string {
  if (namespace === '' || namespace.includes('/') || Buffer.byteLength(namespace) > MAX_NAMESPACE_BYTES)
    throw wireError('INVALID_ARGUMENT', `namespace: must be 1 to ${MAX_NAMESPACE_BYTES} bytes without a slash`, {
      field: 'namespace',
    });
  return namespace;
}

/** The key-value API can store any bytes under `config/`. Those that cannot be returned unchanged as JSON are returned as raw text. */
export function configValue(bytes: Uint8Array): ConfigValue {
  if (isSecretValue(bytes)) return { value: SECRET_MASK, secret: true };
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const text = buffer.toString('utf8');
  const raw = { value: text, raw: true } as const;
  if (!isUtf8(buffer)) return { ...raw, valueBase64: buffer.toString('base64') };
  try {
    const value: unknown = JSON.parse(text);
    return isNestedTooDeep(value) || findInexactNumber(text) !== null ? raw : { value };
  } catch {
    return raw;
  }
}

export function settingValue({ value, revealed, revealError }: Revealable): ConfigValue {
  if (revealed !== undefined) return { ...configValue(revealed), secret: true };
  return revealError === undefined ? configValue(value) : { ...configValue(value), revealError };
}

/** The value alone, for JSON that holds another one beside it. */
export const shownValue = (stored: Revealable): unknown =>
  stored.value.length > LARGE_VALUE_BYTES
    ? new LazyValue(() => settingValue(stored).value)
    : settingValue(stored).value;

/** @throws WireError */
export function configBytes(value: unknown): Uint8Array {
  if (value instanceof EncodedValue && value.bytes !== null) return value.bytes;
  if (value instanceof EncodedValue || isNestedTooDeep(value))
    throw wireError('INVALID_ARGUMENT', `value: must not be nested more than ${MAX_JSON_DEPTH} levels deep`, {
      field: 'value',
    });
  return Buffer.from(JSON.stringify(value), 'utf8');
}

/** `record.key` begins with `prefix`. */
export function configEntry(record: WireRecord, prefix: string): Json<'SettingEntry'> & Pick<ConfigValue, 'secret'> {
  const { createRevision, modRevision, version, lease, updatedAtMs } = record;
  return {
    key: record.key.slice(prefix.length),
    ...settingValue(record),
    revision: modRevision,
    createRevision,
    modRevision,
    version,
    lease,
    updatedAt: new Date(updatedAtMs).toISOString(),
  };
}

export function configEvent(event: WireEvent, prefix: string): Json<'SettingEvent'> {
  const previous = event.previous === null ? null : shownValue(event.previous);
  if (event.type === 'delete')
    return { type: 'delete', key: event.key.slice(prefix.length), previous, revision: event.revision };
  const { key, value, secret, raw, valueBase64, revision, version, updatedAt } = configEntry(event.record, prefix);
  return { type: 'set', key, value, secret, raw, valueBase64, previous, revision, version, updatedAt };
}

export function checkedConfigKey(key: string): string {
  if (key === '' || Buffer.byteLength(key) > MAX_KEY_BYTES)
    throw wireError('INVALID_ARGUMENT', `key: must have 1 to ${MAX_KEY_BYTES} bytes`, { field: 'key' });
  return key;
}

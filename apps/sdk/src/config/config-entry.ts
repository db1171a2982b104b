import { SECRET_MASK, isNestedTooDeep, type WireRecord } from '@latchkey/contracts';
import { fromJsonBytes, toText } from '../kv/text-codec.js';
import type { Revealable } from './secrets/reveal.js';
import { isSecretValue, secretField } from './secrets/secret-value.js';

/** One setting. `revision` is the value to pass as `ifRevision`, or to `rollback`. */
export type ConfigEntry<Value = unknown> = {
  /** The key, without the namespace. */
  readonly key: string;
  readonly value: Value;
  /** Any use of `value` throws, unless the call had `reveal` or `mask`. */
  readonly secret?: true;
  readonly revision: number;
  /** The setting's version: 1 when created, and one more with every change since. */
  readonly version: number;
  /** The time of the last write, by the leader's wall clock. For display only. */
  readonly updatedAt: Date;
};

/** One version in a setting's history; `value` is undefined where it was deleted. */
export type ConfigVersion<Value = unknown> = {
  readonly revision: number;
  readonly deleted: boolean;
  readonly value: Value | undefined;
  readonly secret?: true;
  /** Why this version is still masked despite `reveal`. */
  readonly revealError?: string;
  readonly version: number;
  readonly updatedAt: Date | null;
  readonly author?: string;
  readonly comment?: string;
};

export function configEntry<Value>(record: WireRecord, keyPrefix: string): ConfigEntry<Value> {
  return {
    key: record.key.slice(keyPrefix.length),
    ...settingValue<Value>(record),
    revision: record.modRevision,
    version: record.version,
    updatedAt: new Date(record.updatedAtMs),
  };
}

export function settingValue<Value>({
  value,
  revealed,
}: Omit<Revealable, 'key'>): Pick<ConfigEntry<Value>, 'value' | 'secret'> {
  return { value: configValue<Value>(revealed ?? value), ...secretField(isSecretValue(value)) };
}

/**
 * A value written through the key-value API may be invalid JSON, too deep, or have a number that JavaScript would change. It is read as its
 * text, as in the HTTP API: one such key must not hide the others.
 */
export function configValue<Value>(bytes: Uint8Array): Value {
  // The caller names the type of its settings.
  if (isSecretValue(bytes)) return SECRET_MASK as Value;
  try {
    const value = fromJsonBytes(bytes);
    return (isNestedTooDeep(value) ? toText(bytes) : value) as Value;
  } catch {
    return toText(bytes) as Value;
  }
}

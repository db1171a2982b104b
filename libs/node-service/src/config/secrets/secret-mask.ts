import { SecretNames, settingJson, type SecretValueOf } from '@latchkey/config/jobs';
import { eachInSteps, type Steps } from '@latchkey/scheduler';
import { isSecretValue, key as toKey, type Key, type StateReader } from '@latchkey/state-machine';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { WireError } from '../../wire/wire-error.js';
import { jsonBytes, type SecretParts } from './secret-fields.js';

type Source = { readonly names: SecretNames; readonly valueOf: SecretValueOf };

const NO_NAMES = new SecretNames();
/**
 * Caches the names for each list of secret keys. The state keeps a list until a secret is added or removed, so a write
 * does not pay for every secret of its namespace.
 */
const namesOfList = new WeakMap<readonly Key[], SecretNames>();
/**
 * Stands for the value of a secret that is not stored, or whose fields the caller must not learn. Only its own name is
 * masked.
 */
const withoutFields: SecretValueOf = () => ({});

function* namesOf(keys: Iterable<string>): Steps<SecretNames> {
  const names = new SecretNames();
  for (const key of keys) {
    names.add(key);
    yield;
  }
  return names;
}

/** The names of the stored secrets of the namespace with this prefix. */
export function* storedSecretNames(reader: StateReader, prefix: string): Steps<SecretNames> {
  const keys = reader.configHistory.secretKeys(prefix);
  if (keys.length === 0) return NO_NAMES;
  const names = namesOfList.get(keys) ?? (yield* namesOf(keys.map((key) => textOfBytes(key.slice(prefix.length)))));
  namesOfList.set(keys, names);
  return names;
}

/** Parses a value as JSON, or else returns its text, because the key-value API can store anything. */
function parsed(value: Uint8Array): unknown {
  const json = settingJson(value);
  return json === undefined ? Buffer.from(value).toString() : json;
}

/** Masks what is named like a secret in the plain values of one namespace. */
export class SecretMask {
  private constructor(private readonly sources: readonly Source[]) {}

  /**
   * A mask for the secrets of a namespace, and of the namespaces that a running instance layers with it.
   * @param others the secrets of a request or a diff, by key, with their plain values if known
   */
  static *of(
    parts: SecretParts,
    prefix: string,
    others: ReadonlyMap<string, Uint8Array | null> = new Map(),
  ): Steps<SecretMask> {
    const { reader } = parts;
    const layers = new Set([prefix]);
    yield* eachInSteps(reader.readers.byView(prefix), (readers) => {
      for (const layer of readers.values().next().value?.prefixes ?? []) layers.add(layer);
    });
    const sources: Source[] = [];
    for (const layer of layers) {
      const names = yield* storedSecretNames(reader, layer);
      if (names !== NO_NAMES)
        sources.push({ names, valueOf: layer === prefix ? opener(parts, prefix) : withoutFields });
    }
    return new SecretMask([...sources, ...(yield* SecretMask.ofKeys(others)).sources]);
  }

  /** A mask for these secrets alone. */
  static *ofKeys(secrets: ReadonlyMap<string, Uint8Array | null>): Steps<SecretMask> {
    const valueOf = remembered((key) => {
      const plain = secrets.get(key) ?? null;
      return plain === null ? withoutFields(key) : parsed(plain);
    });
    return new SecretMask(secrets.size === 0 ? [] : [{ names: yield* namesOf(secrets.keys()), valueOf }]);
  }

  get isEmpty(): boolean {
    return this.sources.length === 0;
  }

  /** False if no value of this key needs a mask. */
  concerns(key: string): boolean {
    return this.sources.some(({ names, valueOf }) => names.concerns(key, valueOf));
  }

  /** Returns the same bytes if they need no mask. */
  *over(key: string, value: Uint8Array | null): Steps<Uint8Array | null> {
    if (value === null || isSecretValue(value) || !this.concerns(key)) return value;
    const plain = parsed(value);
    let shown = plain;
    for (const { names, valueOf } of this.sources) shown = yield* names.masked(key, shown, valueOf);
    return shown === plain ? value : jsonBytes(shown);
  }
}

function remembered(valueOf: SecretValueOf): SecretValueOf {
  const values = new Map<string, unknown>();
  return (key) => (values.has(key) ? values : values.set(key, valueOf(key))).get(key);
}

const opener = ({ reader, sealer }: SecretParts, prefix: string): SecretValueOf =>
  remembered((name) => {
    const key = toKey(prefix + bytesOfText(name));
    const plain = sealer.open(key, reader.get(key)?.value ?? new Uint8Array());
    return plain instanceof WireError ? undefined : parsed(plain);
  });

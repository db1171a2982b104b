import { isSameJson, settingJson } from '@latchkey/config/jobs';
import type { ConfigNote } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue } from '@latchkey/state-machine';
import { firstOf, warningAbout } from '../settings/warning-text.js';
import { wireError } from '../../wire/wire-error.js';
import { fieldsAt, jsonBytes, mayHaveFields, parsedObject, SecretKeys, type SecretParts } from './secret-fields.js';
import { isMaskJson, MASKS } from '../../cluster/encryption/secret-sealer.js';
import { secretsSpelledLike } from './respelled-keys.js';

type Write = {
  readonly key: string;
  readonly value: Uint8Array | null;
  /** False asks for plain text. */
  readonly secret?: boolean | undefined;
  /** With 0, the write may only create, so it replaces no secret either. */
  readonly ifRevision?: number | null | undefined;
};
/** A write that replaces or adds to the request's. With `secret`, the value is plain text that must be encrypted. */
export type Rewrite = { readonly key: string; readonly value: Uint8Array; readonly secret?: true };

export type KeptSecrets = {
  /** The rewrites by key. Each replaces a write of the request, or adds one. */
  readonly rewrites: Map<string, Rewrite>;
  /** The secrets, present or deleted, that a plain write gives a value for. */
  readonly touched: Set<string>;
  /** For a touched key that lies below a secret without fields, that secret. */
  readonly hidden: Map<string, string>;
  /** The secrets that stay as they are, although the request covers them. */
  readonly unchanged: Set<string>;
};

export const nothingKept = (): KeptSecrets => ({
  rewrites: new Map(),
  touched: new Set(),
  hidden: new Map(),
  unchanged: new Set(),
});

type Context = KeptSecrets & {
  readonly reader: SecretParts['reader'];
  readonly secrets: SecretKeys;
  readonly named: ReadonlyMap<string, Write>;
};

/**
 * Finds the plain writes that give a value for a secret at, above or below their key or under another spelling, and says what
 * would keep that value secret. `SecretWrites` applies this to every command. A planner calls it first, so that its diff shows
 * what will be stored.
 */
export function* keepSecrets(parts: SecretParts, prefix: string, writes: readonly Write[]): Steps<KeptSecrets> {
  const kept = nothingKept();
  const requested = writes.filter(isSecretWrite).map(({ key }) => key);
  const secrets = new SecretKeys(parts, prefix, requested);
  const named = new Map(writes.map((write) => [write.key, write]));
  const context = { ...kept, reader: parts.reader, secrets, named };
  for (const { key, value, secret, ifRevision } of writes) {
    if (writes.length > 1) yield;
    if (value === null || secret !== undefined || isSecretValue(value)) continue;
    // A program that writes its defaults unless they exist expects to hear of the revision.
    if (ifRevision === 0 && secrets.valueAt(key) !== undefined) continue;
    const above = secrets.hiddenBy(key);
    if (above !== undefined && !named.has(above)) kept.hidden.set(key, above);
    const holder = kept.hidden.get(key) ?? secrets.holderOf(key);
    if (holder !== undefined) kept.touched.add(key);
    if (holder !== undefined || (yield* isNamedLikeSecret(context, key, value)))
      kept.rewrites.set(key, { key, value, secret: true });
    else if (mayHaveFields(value)) separateFields(context, { key, value }, yield* secrets.below(key));
  }
  return kept;
}

/** Only a write that says `secret` changes a secret, or puts plain text in its place. @throws WireError */
export function refuseTouched({ touched, hidden }: KeptSecrets, nameOf = (key: string): string => key): void {
  if (touched.size === 0) return;
  const [hiding] = hidden;
  if (hiding !== undefined)
    throw wireError(
      'INVALID_ARGUMENT',
      `${nameOf(hiding[0])} would hide the secret ${nameOf(hiding[1])}, or a field of it. Use another key, or if that is meant, write it with --secret (secret: true), or with --no-secret (secret: false) to store plain text`,
      { field: 'secret' },
    );
  throw wireError(
    'INVALID_ARGUMENT',
    `${firstOf(Array.from(touched, nameOf))} is a secret, or was one; write it under that key with --secret (secret: true), or with --no-secret (secret: false) to store plain text. Leave it out of objects and files`,
    { field: 'secret' },
  );
}

/** The writes of a request with its secrets kept. */
export const rewritten = <Given extends Write>(writes: readonly Given[], { rewrites }: KeptSecrets): readonly Given[] =>
  rewrites.size === 0 ? writes : writes.map((write) => ({ ...write, ...rewrites.get(write.key) }));

/** @param others more keys that are secret although the request gave them in plain text */
export function keptNotes(kept: KeptSecrets, others: readonly string[] = []): readonly ConfigNote[] {
  const encrypted = [...kept.rewrites.values()].flatMap(({ key, secret }) => (secret ? key : []));
  return [
    ...warningAbout(
      'SECRET_KEPT',
      [...new Set([...encrypted, ...others])],
      (named) => `${named}: kept secret, and stored encrypted under a key of its own`,
    ),
    ...unchangedNote([...kept.unchanged]),
  ];
}

export const unchangedNote = (keys: readonly string[]): readonly ConfigNote[] =>
  warningAbout(
    'SECRET_KEPT',
    keys,
    (named) => `${named}: not changed; a secret is set, deleted or rolled back only by its own key`,
  );

const isSecretWrite = ({ value, secret }: Write): boolean =>
  value !== null && (secret === true || isSecretValue(value));

/** A key that is stored in plain text stays so, because it has readers. The mask has nothing to hide, and cannot be encrypted. */
function* isNamedLikeSecret({ reader, secrets, named }: Context, key: string, value: Uint8Array): Steps<boolean> {
  if (secrets.valueAt(key) !== undefined || isMaskJson(value)) return false;
  return (yield* secretsSpelledLike(reader, secrets.prefix, key)).some((other) => named.get(other)?.secret !== false);
}

/**
 * Whether the request creates the secret with another value than the field has. The field then stays, as if the object had been
 * written first. Without it, the next write of the same object would be refused.
 */
function isStandIn({ named, secrets }: Context, key: string, field: unknown): boolean {
  const value = named.get(key)?.value ?? null;
  return value !== null && !isSecretValue(value) && !secrets.isStored(key) && !isSameJson(field, settingJson(value));
}

/** Takes the fields of secrets out of an object. */
function separateFields(context: Context, write: Rewrite, below: ReadonlySet<string>): void {
  const { reader, secrets, named, rewrites, touched, unchanged } = context;
  const keys = new Set([...below].filter((key) => named.get(key)?.secret !== false));
  if (keys.size === 0) return;
  const object = parsedObject(write.value);
  const storedFields = fieldsAt(write.key, parsedObject(secrets.valueAt(write.key)), keys);
  const stored = new Map(storedFields.map(({ key, holder, name }) => [key, holder[name]]));
  const schemas = reader.configSchemas.covering(secrets.wholeKey(write.key));
  // An object that was read and written back has its overridden field.
  const fields = fieldsAt(write.key, object, keys).filter(
    ({ key, holder, name }) =>
      holder[name] !== null &&
      holder[name] !== '' &&
      !isStandIn(context, key, holder[name]) &&
      !isSameJson(holder[name], stored.get(key)),
  );
  for (const { key, holder, name } of fields) {
    const isMask = MASKS.has(holder[name]);
    const isGiven = (named.get(key)?.value ?? null) !== null;
    const remains = secrets.isStored(key) && !named.has(key);
    if (remains && named.get(write.key)?.ifRevision === 0) unchanged.add(key);
    else if (!isGiven && !(isMask && remains)) {
      touched.add(key);
      rewrites.set(key, { key, value: jsonBytes(holder[name]), secret: true });
    }
    // The schema may require the field.
    if (schemas.length > 0 && stored.has(key)) holder[name] = stored.get(key);
    else Reflect.deleteProperty(holder, name);
  }
  if (fields.length > 0) rewrites.set(write.key, { key: write.key, value: jsonBytes(object) });
}

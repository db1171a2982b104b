// The history holds revoked secrets, and the plain values of settings that have become secret since.
import { isSameJson, keysAbove } from '@latchkey/config/jobs';
import { concealedPast, type ConfigNote } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { CONFIG_PREFIX, isSecretValue, key as toKey, SECRET_MARKER, type KeyRecord } from '@latchkey/state-machine';
import { settingKey } from '../settings/config-command.js';
import { firstOf } from '../settings/warning-text.js';
import { differences, type Snapshot } from '../settings/snapshots.js';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError, WireError } from '../../wire/wire-error.js';
import { keepSecrets, unchangedNote, type Rewrite } from './keep-secrets.js';
import { fieldsAt, jsonBytes, mayHaveFields, parsedObject, SecretKeys, type SecretParts } from './secret-fields.js';
import { settingPath } from '../../cluster/encryption/secret-sealer.js';

/** A record as a reader gets it. A past plain value that has become a secret is encrypted, so that reading it takes `reveal`. */
export function concealed(parts: SecretParts, record: KeyRecord): KeyRecord & { readonly isConcealed?: true } {
  const { reader, sealer } = parts;
  const { key, value, modRevision } = record;
  if (!key.startsWith(CONFIG_PREFIX) || value.length === 0 || isSecretValue(value)) return record;
  if (reader.get(key)?.modRevision === modRevision) return record;
  if (!hasBecomeSecret(parts, record)) return record;
  const sealed = sealer.keyIds.length === 0 ? Buffer.from(SECRET_MARKER) : sealer.sealPast(record);
  return { ...record, value: sealed, isConcealed: true };
}

/** For a reader of raw keys, which would take the ciphertext for the value that it had stored. @throws WireError */
export function asStored(
  parts: SecretParts,
  record: KeyRecord,
  errorCode: 'SECRET_UNAVAILABLE' | 'COMPACTED',
): KeyRecord {
  if (concealed(parts, record) === record) return record;
  throw new WireError(concealedPast(errorCode, textOfBytes(record.key)));
}

type Past = Pick<KeyRecord, 'key' | 'value'> & { readonly modRevision: number };

/** Whether the key, a field of its value, or an object that holds it was written as a secret later, whatever came after that. */
export const hasBecomeSecret = (parts: SecretParts, past: Past): boolean =>
  isWhollySecret(parts, past) || secretFields(parts, past).fields.length > 0;

const isLaterSecret = ({ reader }: SecretParts, key: string, modRevision: number): boolean =>
  (reader.configHistory.secretRevisions(key).get(toKey(key)) ?? 0) > modRevision;

function isWhollySecret(parts: SecretParts, { key, modRevision }: Past): boolean {
  if (isLaterSecret(parts, key, modRevision)) return true;
  const [secrets, path] = [new SecretKeys(parts, CONFIG_PREFIX), settingPath(key)];
  // A secret that is gone may have had any field.
  return keysAbove(path).some(
    (above) =>
      isLaterSecret(parts, secrets.wholeKey(above), modRevision) &&
      (secrets.lastRevisionOf(above) === 0 || secrets.holderOf(path) === above),
  );
}

/** An object whose earlier versions have this former secret as a plain field. Only the key's own history keeps them concealed. */
export function objectWithPlainPast(parts: SecretParts, namespace: string, name: string): string | undefined {
  const { reader } = parts;
  const current = reader.get(toKey(settingKey(namespace, name)));
  if (current !== null && isSecretValue(current.value)) return undefined;
  return keysAbove(name).find((above) => {
    const key = toKey(settingKey(namespace, above));
    const earlier = reader.configHistory.versions(key).slice(0, -1);
    return earlier
      .flatMap(({ value, modRevision }) => (value ? secretFields(parts, { key, value, modRevision }).fields : []))
      .some((field) => field.key === `${namespace}/${name}`);
  });
}

/** The parsed value, and those of its fields that have become secrets. Their keys begin with the namespace. */
function secretFields(
  parts: SecretParts,
  { key, value, modRevision }: Past,
): { object: unknown; fields: ReturnType<typeof fieldsAt> } {
  const below = mayHaveFields(value) ? [...parts.reader.configHistory.secretRevisions(key).keys()] : [];
  const later = new Set(below.filter((each) => isLaterSecret(parts, each, modRevision)).map(settingPath));
  const object = later.size === 0 ? undefined : parsedObject(value);
  return { object, fields: fieldsAt(settingPath(key), object, later) };
}

/**
 * `keepSecrets` knows a secret by its key's last value. This covers one that a purge or a plain value has ended since.
 * @param touched gets the fields that are left out
 */
function keepEndedSecrets(
  parts: SecretParts,
  { namespace, toRevision }: Scope,
  write: Rewrite,
  touched: Set<string>,
): Rewrite {
  const { reader } = parts;
  const [key, { value }] = [toKey(settingKey(namespace, write.key)), write];
  if (write.secret || !hasBecomeSecret(parts, { key, value, modRevision: 0 })) return write;
  const revisions = [
    reader.history(key).findLast(({ revision }) => revision <= toRevision)?.revision,
    reader.configHistory.versions(key).findLast(({ modRevision }) => modRevision <= toRevision)?.modRevision,
  ];
  const past = { key, value, modRevision: Math.max(...revisions.map((each) => each ?? 0)) };
  if (isWhollySecret(parts, past)) return { ...write, secret: true };
  const { object, fields } = secretFields(parts, past);
  const names = new Set(fields.map((field) => field.key));
  const stored = fieldsAt(settingPath(key), parsedObject(reader.get(key)?.value), names);
  const secrets = new SecretKeys(parts, CONFIG_PREFIX);
  const ended = fields.filter(
    (field) => secrets.lastRevisionOf(field.key) === 0 && (field.holder[field.name] ?? '') !== '',
  );
  for (const { key: path, holder, name } of ended) {
    const present = stored.find((field) => field.key === path);
    if (present !== undefined && isSameJson(holder[name], present.holder[name])) continue;
    if (present === undefined) Reflect.deleteProperty(holder, name);
    else holder[name] = present.holder[name];
    touched.add(path.slice(namespace.length + 1));
  }
  return ended.length === 0 ? write : { ...write, value: jsonBytes(object) };
}

/** `toRevision` is the one whose values are restored. */
type Scope = { readonly namespace: string; readonly key?: string | undefined; readonly toRevision: number };
type Restored = {
  readonly target: Snapshot;
  readonly spared: readonly string[];
  readonly notes: readonly ConfigNote[];
};

/** What a rollback or an undo may make of `past`. Only the secret that it names changes, and that stays a secret. */
export function* restorable(parts: SecretParts, scope: Scope, current: Snapshot, past: Snapshot): Steps<Restored> {
  const prefix = settingKey(scope.namespace);
  const changes = differences(current, past);
  const plain = changes.flatMap(({ key, after }) => (after && !isSecretValue(after) ? { key, value: after } : []));
  const { rewrites, touched } = yield* keepSecrets(parts, prefix, plain);
  const [target, spared] = [new Map(past), new Array<string>()];
  for (const { key, before, after } of changes) {
    const write = after === null || isSecretValue(after) ? undefined : (rewrites.get(key) ?? { key, value: after });
    const rewrite = write && keepEndedSecrets(parts, scope, write, touched);
    const isSecret = rewrite?.secret ?? [before, after].some((value) => value !== null && isSecretValue(value));
    if (isSecret && key !== scope.key) {
      spared.push(key);
      if (before === null) target.delete(key);
      else target.set(key, before);
    } else if (rewrite !== undefined)
      target.set(key, isSecret ? parts.sealer.seal(settingKey(scope.namespace, key), rewrite.value) : rewrite.value);
    yield;
  }
  const unchanged = new Set([...spared, ...touched].filter((key) => key !== scope.key));
  return { target, spared, notes: unchangedNote([...unchanged]) };
}

/** An undo restores all of a change or nothing. @throws WireError */
export function* undoable(parts: SecretParts, scope: Scope, current: Snapshot, past: Snapshot): Steps<Snapshot> {
  const { target, spared } = yield* restorable(parts, scope, current, past);
  if (spared.length === 0) return target;
  const paths = spared.map((key) => `${scope.namespace}/${key}`);
  throw wireError(
    'INVALID_ARGUMENT',
    `that change includes the secret ${firstOf(paths)}, so nothing was undone. Undo a secret by its key, as in "latchkey config undo ${paths[0]}". "config rollback" restores the other settings`,
    { field: 'key' },
  );
}

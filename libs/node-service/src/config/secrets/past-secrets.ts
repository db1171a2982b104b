// The history holds revoked secrets, and the plain values of settings that have become secret since.
import { keysAbove } from '@latchkey/config/jobs';
import type { ConfigNote } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { CONFIG_PREFIX, isSecretValue, key as toKey, SECRET_MARKER, type KeyRecord } from '@latchkey/state-machine';
import { settingKey } from '../settings/config-command.js';
import { firstOf } from '../settings/warning-text.js';
import { differences, type Snapshot } from '../settings/snapshots.js';
import { wireError } from '../../wire/wire-error.js';
import { keepSecrets, unchangedNote } from './keep-secrets.js';
import { fieldsAt, mayHaveFields, parsedObject, SecretKeys, type SecretParts } from './secret-fields.js';
import { settingPath } from '../../cluster/encryption/secret-sealer.js';

/** A record as a reader gets it. A past plain value that has become a secret is encrypted, so that reading it takes `reveal`. */
export function concealed(parts: SecretParts, record: KeyRecord): KeyRecord {
  const { reader, sealer } = parts;
  const { key, value, modRevision } = record;
  if (!key.startsWith(CONFIG_PREFIX) || value.length === 0 || isSecretValue(value)) return record;
  if (reader.get(key)?.modRevision === modRevision) return record;
  if (!hasBecomeSecret(parts, record)) return record;
  return { ...record, value: sealer.keyIds.length === 0 ? Buffer.from(SECRET_MARKER) : sealer.sealPast(record) };
}

/** Whether the key, a field of its value, or an object that holds it was written as a secret later, whatever came after that. */
function hasBecomeSecret(parts: SecretParts, { key, value, modRevision }: KeyRecord): boolean {
  const [secrets, path] = [new SecretKeys(parts, CONFIG_PREFIX), settingPath(key)];
  const { secretRevisions } = parts.reader.configHistory;
  const isLater = (whole: string): boolean => (secretRevisions(whole).get(toKey(whole)) ?? 0) > modRevision;
  if (isLater(key)) return true;
  const below = new Set(mayHaveFields(value) ? [...secretRevisions(key).keys()].filter(isLater).map(settingPath) : []);
  if (below.size > 0 && fieldsAt(path, parsedObject(value), below).length > 0) return true;
  // A secret that is gone may have had any field.
  return keysAbove(path).some(
    (above) =>
      isLater(secrets.wholeKey(above)) && (secrets.lastRevisionOf(above) === 0 || secrets.holderOf(path) === above),
  );
}

type Scope = { readonly namespace: string; readonly key?: string | undefined };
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
    const rewrite = after === null || isSecretValue(after) ? undefined : rewrites.get(key);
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

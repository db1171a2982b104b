import { keysAbove, SecretNames, settingJson } from '@latchkey/config/jobs';
import { SECRET_MASK, type BrowsePage, type SyncedKey } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue, key as toKey, type StateReader } from '@latchkey/state-machine';
import { settingKey } from '../../config/settings/config-command.js';
import { withinNamespace } from '../../config/settings/schema-findings.js';
import { basesOf, type Base } from '../../config/sync/bases.js';
import { compareThreeWays } from '../../config/sync/three-way.js';
import { currentKeys } from '../../kv/pages.js';
import { textOfBytes } from '../../wire/key-text.js';
import { previewOf } from './listing.js';
import { ERASED } from '../../config/sync/ownership.js';

const MAX_EDITED_KEYS = 1_000;
const MAX_SYNCED_KEYS = 10_000;
/** A larger value is not parsed, so its parts cannot be masked one by one. */
const MAX_MASKED_BYTES = 65_536;

/** What a sync of the unchanged file would find: the hand edits first, then the keys that have the file's value. */
export function* listSynced(reader: StateReader, namespace: string, prefix: string): Steps<BrowsePage<SyncedKey>> {
  const bases = yield* basesOf(reader, namespace);
  if (bases.byKey.size === 0) return { total: 0, items: [] };
  const [stored, file, secrets] = [new Map<string, Uint8Array>(), new Map<string, Uint8Array>(), new SecretNames()];
  for (const key of currentKeys(reader, settingKey(namespace))) {
    const value = reader.get(key)?.value;
    if (value !== undefined) stored.set(withinNamespace(key), value);
    if (value !== undefined && isSecretValue(value)) secrets.add(withinNamespace(key));
    yield;
  }
  const own = new Map<string, Base>();
  for (const [key, list] of bases.byKey) {
    const base = list.find(({ isEdited }) => !isEdited) ?? list[0];
    if (base !== undefined) own.set(key, base);
    file.set(key, base?.value ?? ERASED);
    yield 1;
  }
  const plainAt = (key: string): Uint8Array | null => file.get(key) ?? null;
  const { edits, equal } = yield* compareThreeWays({
    file,
    plainAt,
    stored,
    bases,
    own,
    foreign: new Map(),
    baseValues: file,
    overwrite: new Set(),
  });
  const fileNameOf = (key: string): string =>
    textOfBytes(own.get([...keysAbove(key), key].findLast((each) => file.has(each)) ?? key)?.claim.fileName ?? '');
  const edited = edits.filter(({ key, file: value }) => value !== null && key.startsWith(prefix));
  const synced = equal.filter((key) => key.startsWith(prefix));
  const items: SyncedKey[] = [];
  for (const { key, file: value, stored: held } of edited.slice(0, MAX_EDITED_KEYS)) {
    const filePreview = value === ERASED ? null : value && (yield* maskedPreview(secrets, key, value));
    const state = held === null ? 'deleted' : 'edited';
    const versions = reader.configHistory.versions(toKey(settingKey(namespace, key)));
    const fileRevision =
      versions.find(({ modRevision }) => modRevision === own.get(key)?.claim.revision)?.modRevision ?? null;
    const handEdit = handEditOf(reader, settingKey(namespace, key), fileRevision);
    items.push({ key, fileName: fileNameOf(key), state, filePreview, fileRevision, handEdit });
    yield;
  }
  for (const key of synced.slice(0, MAX_SYNCED_KEYS)) {
    items.push({
      key,
      fileName: fileNameOf(key),
      state: 'synced',
      filePreview: null,
      fileRevision: null,
      handEdit: null,
    });
    yield 1;
  }
  return { total: edited.length + synced.length, items };
}

function handEditOf(reader: StateReader, key: string, fileRevision: number | null): SyncedKey['handEdit'] {
  const latest = reader.configHistory.versions(toKey(key)).at(-1);
  if (latest === undefined || latest.modRevision === fileRevision) return null;
  return { author: textOfBytes(latest.author), comment: textOfBytes(latest.comment), updatedAtMs: latest.updatedAtMs };
}

/** Previews a value with its secrets masked. The file may have had, in plain text, what has since become a secret. */
function* maskedPreview(secrets: SecretNames, key: string, value: Uint8Array): Steps<string> {
  if (isSecretValue(value)) return SECRET_MASK;
  if (!secrets.concerns(key)) return previewOf(value);
  const json = value.length > MAX_MASKED_BYTES ? undefined : settingJson(value);
  const shown = json === undefined ? SECRET_MASK : yield* secrets.masked(key, json);
  return shown === SECRET_MASK ? SECRET_MASK : previewOf(Buffer.from(JSON.stringify(shown)));
}

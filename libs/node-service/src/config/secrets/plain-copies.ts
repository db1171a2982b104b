// Tells a caller where a secret's value may remain readable. Encrypting or removing such a copy would break its readers.
import { keysAbove } from '@latchkey/config/jobs';
import type { ConfigNote } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue, key as toKey, singleKey, type Key } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { settingKey } from '../settings/config-command.js';
import type { Write } from '../settings/shadows.js';
import { warningAbout } from '../settings/warning-text.js';
import { currentKeys, keysWithHistory } from '../../kv/pages.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { concealed } from './past-secrets.js';
import type { SecretParts } from './secret-fields.js';
import { SecretMask } from './secret-mask.js';

/** The write of a secret checks the keys above it, and this many others. A purge checks all. */
const MAX_SEARCHED_KEYS = 1_000;

type Search = SecretParts & { readonly namespace: string; readonly may: Guard['may'] };
/** Where each key has a copy: in its present value, or only in a past one. */
type Copies = Map<string, 'value' | 'history'>;

const isSecret = ({ value, secret }: Write): boolean => value !== null && (secret === true || isSecretValue(value));

/** The copies that these writes make or leave in the history, and those of the secrets that they store. */
export function* copiesAfterWrites(search: Search, writes: readonly Write[]): Steps<readonly ConfigNote[]> {
  const { reader, namespace } = search;
  const prefix = settingKey(namespace);
  const secrets = new Map(writes.filter(isSecret).map(({ key, value, secret }) => [key, secret ? value : null]));
  const written = new Map(writes.map((write) => [write.key, isSecret(write) ? null : write.value]));
  const copies: Copies = new Map();
  // A write of secrets alone does not need the names of the stored ones.
  if (secrets.size < writes.length) {
    const mask = yield* SecretMask.of(search, prefix, secrets);
    if (mask.isEmpty) return [];
    // A secret that the request ends is no copy.
    const plain = writes.filter(({ key }) => !isStoredSecret(search, key)).map(({ key }) => key);
    yield* findCopies({ ...search, mask, written, copies }, plain);
  }
  if (secrets.size > 0) {
    const keys = new Set(reader.configHistory.keys(prefix, MAX_SEARCHED_KEYS).map((key) => nameOf(prefix, key)));
    for (const key of secrets.keys()) {
      for (const each of [...keysAbove(key), key]) keys.add(each);
      yield;
    }
    yield* findCopies({ ...search, mask: yield* SecretMask.ofKeys(secrets), secrets, written, copies }, keys);
  }
  return notesOf(namespace, copies);
}

/** Every copy of the namespace's secrets. */
export function* remainingCopies(search: Search): Steps<readonly ConfigNote[]> {
  const { reader, namespace } = search;
  const prefix = settingKey(namespace);
  const mask = yield* SecretMask.of(search, prefix);
  if (mask.isEmpty) return [];
  function* keys(): Iterable<string> {
    for (const list of [currentKeys, keysWithHistory])
      for (const key of list(reader, prefix)) yield nameOf(prefix, key);
  }
  const copies: Copies = new Map();
  yield* findCopies({ ...search, mask, written: new Map(), copies }, keys());
  return notesOf(namespace, copies);
}

const nameOf = (prefix: string, key: Key): string => textOfBytes(key.slice(prefix.length));
const wholeKey = ({ namespace }: Search, name: string): Key => toKey(settingKey(namespace) + bytesOfText(name));

const isStoredSecret = (search: Search, name: string): boolean =>
  isSecretValue(search.reader.get(wholeKey(search, name))?.value ?? new Uint8Array());

type Scan = Search & {
  readonly mask: SecretMask;
  /** The plain values that the request leaves, whether or not it has been applied. */
  readonly written: ReadonlyMap<string, Uint8Array | null>;
  readonly secrets?: ReadonlyMap<string, unknown>;
  readonly copies: Copies;
};

function* findCopies(scan: Scan, names: Iterable<string>): Steps {
  const { reader, mask, written, copies, may } = scan;
  for (const name of names) {
    yield;
    if (copies.has(name) || !mask.concerns(name)) continue;
    const key = wholeKey(scan, name);
    const mayRead = may({ permission: 'read', range: singleKey(key) });
    // A note about a stored value would tell its fields to a caller who may not read it.
    if (!mayRead && !written.has(name)) continue;
    const stored = reader.get(key)?.value ?? null;
    // The history of a key that becomes secret is concealed.
    const versions = mayRead && !scan.secrets?.has(name) ? reader.configHistory.versions(key) : [];
    const past = versions.map(
      ({ value, ...each }) => value && concealed(scan, { ...each, value, leaseId: null }).value,
    );
    for (const [index, value] of [written.has(name) ? (written.get(name) ?? null) : stored, ...past].entries()) {
      yield;
      if ((yield* mask.over(name, value)) === value) continue;
      copies.set(name, index === 0 ? 'value' : 'history');
      break;
    }
  }
}

function notesOf(namespace: string, copies: Copies): readonly ConfigNote[] {
  const keysWith = (place: 'value' | 'history'): readonly string[] =>
    [...copies.keys()].filter((key) => copies.get(key) === place);
  const [now, past] = [keysWith('value'), keysWith('history')];
  const pathOf = (keys: readonly string[]): string => `${namespace}/${keys.length === 1 ? keys[0] : '<key>'}`;
  return [
    ...warningAbout(
      'PLAIN_COPY',
      now,
      (named) =>
        `${named}: holds in plain text a value that is named like a secret. If it is one, replace it with "latchkey config set ${pathOf(now)} <value>", without that value or with --secret, or delete the key; then run "latchkey config purge ${pathOf(now)}"`,
    ),
    ...warningAbout(
      'PLAIN_COPY',
      past,
      (named) =>
        `${named}: past versions hold in plain text a value that is named like a secret. To remove them, run "latchkey config purge ${pathOf(past)}"`,
    ),
  ];
}

// The write path keeps an existing secret secret. A new key has no such protection, so its writer is told.
import { isFolder, keysAbove, spellingOf } from '@latchkey/config/jobs';
import type { ConfigNote } from '@latchkey/contracts';
import { eachInSteps, type Steps } from '@latchkey/scheduler';
import { isSecretValue, key as toKey, singleKey, type Key } from '@latchkey/state-machine';
import type { Guard } from '../auth/principal.js';
import { settingKey } from '../config/config-command.js';
import type { Write } from '../config/planner/shadows.js';
import { firstOf, warningAbout } from '../config/planner/warning-text.js';
import { fieldAbove, parsed } from '../config/sync/json-values.js';
import { textOfBytes } from '../wire/key-text.js';
import type { SecretParts } from './secret-fields.js';
import { settingPath } from './secret-sealer.js';

/** Of the secrets in other namespaces, and of the keys below one object. */
const MAX_SEARCHED_KEYS = 1_000;
const MAX_SEARCHED_DEPTH = 8;

type Search = SecretParts & { readonly namespace: string; readonly may: Guard['may'] };
type Plain = { readonly key: string; readonly value: Uint8Array };

/** Notes of the plain values that these writes put in the place of a deleted secret, or copy from one in another namespace. */
export function* plainSecrets(search: Search, writes: readonly Write[]): Steps<readonly ConfigNote[]> {
  const returned: string[] = [];
  const added: Plain[] = [];
  for (const { key, value, secret } of writes) {
    if (value === null || secret === true || isSecretValue(value)) continue;
    yield;
    returned.push(...(yield* deletedSecretFields(search, key, value)));
    const past = valuesBefore(search, key, value);
    if ((past.at(-1) ?? null) !== null) continue;
    const above = keysAbove(key);
    if (isDeletedSecret(past) || above.some((each) => isDeletedSecret(valuesBefore(search, each)))) returned.push(key);
    else added.push({ key, value });
  }
  const { keys, namespaces } = yield* secretsElsewhere(search, added);
  const advice = 'If it is a secret, write it with --secret (secret: true), and purge its history';
  return [
    ...warningAbout('PLAIN_SECRET', returned, (named) => `${named}: plain text, but was a secret before. ${advice}`),
    ...warningAbout(
      'PLAIN_SECRET',
      [...keys],
      (named) => `${named}: plain text here, but a secret in ${firstOf(namespaces)}. ${advice}`,
    ),
  ];
}

/** Oldest first, with null for a deletion. @param written left out, because the write may be stored already */
function valuesBefore({ reader, namespace }: Search, key: string, written?: Uint8Array): (Uint8Array | null)[] {
  const values = reader.configHistory.versions(toKey(settingKey(namespace, key))).map(({ value }) => value);
  const last = values.at(-1);
  return last && written && Buffer.compare(last, written) === 0 ? values.slice(0, -1) : values;
}

const isDeletedSecret = (values: readonly (Uint8Array | null)[]): boolean =>
  values.at(-1) === null && isSecretValue(values.at(-2) ?? new Uint8Array());

function* deletedSecretFields(search: Search, key: string, object: Uint8Array): Steps<readonly string[]> {
  const prefix = settingKey(search.namespace);
  const fields: string[] = [];
  const below = search.reader.configHistory.keys(settingKey(search.namespace, `${key}/`), MAX_SEARCHED_KEYS);
  yield* eachInSteps(below, (whole) => {
    const field = textOfBytes(whole.slice(prefix.length));
    if (isDeletedSecret(valuesBefore(search, field)) && fieldAbove(field, (each) => (each === key ? object : null)))
      fields.push(field);
  });
  return fields;
}

/** A file may respell a key, split or join an object, and turn a number into text. So names only narrow the search, and values decide. */
function* secretsElsewhere(
  { reader, sealer, namespace, may }: Search,
  added: readonly Plain[],
): Steps<Record<'keys' | 'namespaces', ReadonlySet<string>>> {
  const [keys, namespaces] = [new Set<string>(), new Set<string>()];
  const secrets = added.length === 0 ? [] : reader.configHistory.allSecretKeys(MAX_SEARCHED_KEYS);
  const bySpelling = new Map<string, Key[]>();
  yield* eachInSteps(secrets, (secret) => {
    // The note would confirm a guess of the value.
    if (secret.startsWith(settingKey(namespace)) || !may({ permission: 'reveal', range: singleKey(secret) })) return;
    const spelling = spellingOf(settingPath(secret).replace(/^[^/]*\//, ''));
    bySpelling.set(spelling, [...(bySpelling.get(spelling) ?? []), secret]);
  });
  const opened = new Map<Key, ReadonlySet<string>>();
  const textsOf = (secret: Key): ReadonlySet<string> => {
    const plain = sealer.open(secret, reader.get(secret)?.value ?? new Uint8Array());
    return new Set(plain instanceof Uint8Array ? Array.from(partsOf('', parsed(plain)), ({ text }) => text) : []);
  };
  for (const { key, value } of bySpelling.size === 0 ? [] : added)
    for (const { path, text } of partsOf(key, parsed(value))) {
      // `DB_PASSWORD` may be a field of the secret `db`.
      const names = [...Array.from(path.matchAll(/[/_.]/g), ({ index }) => path.slice(0, index)), path];
      for (const secret of names.flatMap((name) => bySpelling.get(spellingOf(name)) ?? [])) {
        if (!opened.has(secret)) opened.set(secret, textsOf(secret));
        if (opened.get(secret)?.has(text) === true) {
          keys.add(key);
          namespaces.add(settingPath(secret).replace(/\/.*/s, ''));
        }
        yield 1;
      }
      yield;
    }
  return { keys, namespaces };
}

/** The fields of an object, to a limited depth, or else the value itself. */
function* partsOf(path: string, given: unknown, depth = 0): Iterable<{ readonly path: string; readonly text: string }> {
  // `.env` and `.properties` hold an object as text.
  const value = depth === 0 && typeof given === 'string' && given.startsWith('{') ? parsed(Buffer.from(given)) : given;
  if (!isFolder(value) || depth === MAX_SEARCHED_DEPTH)
    return yield { path, text: typeof value === 'string' ? value : JSON.stringify(value) };
  for (const [name, field] of Object.entries(value)) yield* partsOf(`${path}/${name}`, field, depth + 1);
}

// The write path keeps an existing secret secret. A new key has no such protection, so its writer is told.
import { keysAbove } from '@latchkey/config/jobs';
import type { ConfigNote } from '@latchkey/contracts';
import { eachInSteps, type Steps } from '@latchkey/scheduler';
import { CONFIG_PREFIX, isSecretValue, key as toKey, singleKey } from '@latchkey/state-machine';
import type { Guard } from '../auth/principal.js';
import { settingKey } from '../config/config-command.js';
import type { Write } from '../config/planner/shadows.js';
import { firstOf, warningAbout } from '../config/planner/warning-text.js';
import { fieldAbove, isSame } from '../config/sync/json-values.js';
import { textOfBytes } from '../wire/key-text.js';
import type { SecretParts } from './secret-fields.js';

/** Of the secrets in other namespaces, and of the keys below one object. */
const MAX_SEARCHED_KEYS = 10_000;

type Search = SecretParts & { readonly namespace: string; readonly may: Guard['may'] };
type Plain = { readonly key: string; readonly value: Uint8Array };

/** Notes of the plain values that these writes put in the place of a deleted secret, or copy from one in another namespace. */
export function* plainSecrets(search: Search, writes: readonly Write[]): Steps<readonly ConfigNote[]> {
  const returned: string[] = [];
  /** The new settings, by each key whose value they may be a part of. */
  const added = new Map<string, Plain[]>();
  for (const { key, value, secret } of writes) {
    if (value === null || secret === true || isSecretValue(value)) continue;
    yield;
    returned.push(...(yield* deletedSecretFields(search, key, value)));
    const past = valuesBefore(search, key, value);
    if ((past.at(-1) ?? null) !== null) continue;
    const above = keysAbove(key);
    if (isDeletedSecret(past) || above.some((each) => isDeletedSecret(valuesBefore(search, each)))) returned.push(key);
    else for (const each of [...above, key]) (added.get(each) ?? added.set(each, []).get(each))?.push({ key, value });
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

function* secretsElsewhere(
  { reader, sealer, namespace, may }: Search,
  added: ReadonlyMap<string, readonly Plain[]>,
): Steps<Record<'keys' | 'namespaces', ReadonlySet<string>>> {
  const [keys, namespaces] = [new Set<string>(), new Set<string>()];
  yield* eachInSteps(added.size === 0 ? [] : reader.configHistory.allSecretKeys(MAX_SEARCHED_KEYS), (secret) => {
    const path = textOfBytes(secret.slice(CONFIG_PREFIX.length));
    const [other = ''] = path.split('/', 1);
    const name = path.slice(other.length + 1);
    const candidates = other === namespace ? undefined : added.get(name);
    // The note would confirm a guess of the value.
    if (candidates === undefined || !may({ permission: 'reveal', range: singleKey(secret) })) return;
    const stored = reader.get(secret)?.value;
    const plain = stored && sealer.open(secret, stored);
    if (!(plain instanceof Uint8Array)) return;
    for (const { key, value } of candidates) {
      if (!isSame(value, key === name ? plain : fieldAbove(key, (each) => (each === name ? plain : null)))) continue;
      keys.add(key);
      namespaces.add(other);
    }
  });
  return { keys, namespaces };
}

import type { ResultOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { CONFIG_PREFIX, key as toKey, prefixRange, type StateReader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { textOfBytes } from '../../wire/key-text.js';
import { settingKey } from '../config-command.js';
import { basesOf } from './bases.js';

/**
 * The files that a folder seems to have lost: their namespaces still have synced settings, and were last synced by the same author as
 * one of the folder's. Another repository's folder normally has another identity.
 */
export function* vanishedFiles(
  reader: StateReader,
  folder: readonly string[],
  may: Guard['may'],
): Steps<ResultOf<'configSync'>['vanished']> {
  const readable = [...namespacesOf(reader)].filter((each) =>
    may({ permission: 'read', range: prefixRange(settingKey(each)) }),
  );
  const others = readable.filter((each) => !folder.includes(each));
  const authors = new Set<string | null>();
  for (const namespace of others.length === 0 ? [] : readable.filter((each) => folder.includes(each)))
    authors.add((yield* basesOf(reader, namespace)).syncAuthor);
  const vanished: { namespace: string; fileName: string }[] = [];
  for (const namespace of others) {
    const { known, syncAuthor } = yield* basesOf(reader, namespace);
    const [, base] = [...known].find(([key]) => reader.get(toKey(settingKey(namespace, key))) !== null) ?? [];
    if (base !== undefined && authors.has(syncAuthor)) vanished.push({ namespace, fileName: base.fileName });
  }
  return vanished;
}

function* namespacesOf(reader: StateReader): Generator<string> {
  const whole = prefixRange(CONFIG_PREFIX);
  for (let range = whole; ;) {
    const [first] = reader.range({ range, limit: 1, revision: null, keysOnly: true }).records;
    if (first === undefined) return;
    const end = first.key.indexOf('/', CONFIG_PREFIX.length);
    if (end > CONFIG_PREFIX.length) yield textOfBytes(first.key.slice(CONFIG_PREFIX.length, end));
    // `0` follows `/`.
    range = { ...whole, start: end < 0 ? `${first.key}\0` : `${first.key.slice(0, end)}0` };
  }
}

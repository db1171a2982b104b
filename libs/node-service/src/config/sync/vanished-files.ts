import type { ResultOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { CONFIG_PREFIX, key as toKey, prefixRange, type StateReader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { textOfBytes } from '../../wire/key-text.js';
import { settingKey } from '../config-command.js';
import { basesOf, fileNameIn, isSyncComment } from './bases.js';

/**
 * The files that a folder seems to have lost: their namespaces still have synced settings or a sync's roll-out, by the same author as
 * one of the folder's. Another repository's folder normally has another identity.
 */
export function* vanishedFiles(
  reader: StateReader,
  { folder, author }: { readonly folder: readonly string[]; readonly author: string },
  may: Guard['may'],
): Steps<ResultOf<'configSync'>['vanished']> {
  const rollouts = new Map(
    [...reader.rollouts.running]
      .filter(([, { rollout }]) => isSyncComment(rollout.comment))
      .map(([prefix, { rollout }]) => [textOfBytes(prefix.slice(CONFIG_PREFIX.length, -1)), rollout]),
  );
  const readable = [...new Set([...namespacesOf(reader), ...rollouts.keys()])].filter((each) =>
    may({ permission: 'read', range: prefixRange(settingKey(each)) }),
  );
  const others = readable.filter((each) => !folder.includes(each));
  const authors = new Set<string | null>();
  for (const namespace of others.length === 0 ? [] : readable.filter((each) => folder.includes(each)))
    authors.add((yield* basesOf(reader, namespace)).syncAuthor);
  const vanished: ResultOf<'configSync'>['vanished'][number][] = [];
  for (const namespace of others) {
    const { known, syncAuthor } = yield* basesOf(reader, namespace);
    const [, base] = [...known].find(([key]) => reader.get(toKey(settingKey(namespace, key))) !== null) ?? [];
    const hasSettings = base !== undefined && authors.has(syncAuthor);
    const rollout = rollouts.get(namespace);
    if (rollout !== undefined && (authors.has(rollout.author) || textOfBytes(rollout.author) === author))
      vanished.push({ namespace, fileName: fileNameIn(rollout.comment), hasSettings, rolloutId: rollout.id });
    else if (hasSettings) vanished.push({ namespace, fileName: base.fileName, hasSettings, rolloutId: null });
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

import type { ResultOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { CONFIG_PREFIX, key as toKey, prefixRange, type StateReader, type SyncRecord } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { textOfBytes } from '../../wire/key-text.js';
import { settingKey } from '../settings/config-command.js';
import { recordOf } from './bases.js';
import { namespaceOfPrefix } from '../readers/wire-rollout.js';

type Vanished = ResultOf<'configSync'>['vanished'][number];
type Search = {
  readonly folder: readonly string[];
  /** As UTF-8 bytes. */
  readonly source: string;
  readonly author: string;
  readonly isOther: (author: string) => boolean;
};

/**
 * The files that a folder has lost: their namespaces still have settings or a roll-out of its source. Several folders may share the
 * unnamed source, so there only those count that have the same author as one of the folder's.
 */
export function* vanishedFiles(
  reader: StateReader,
  { folder, source, author, isOther }: Search,
  may: Guard['may'],
): Steps<readonly Vanished[]> {
  const rolling = [...reader.rollouts.running.values()].flatMap(({ rollout }) =>
    rollout.sync ? namespaceOfPrefix(rollout.prefix) : [],
  );
  const readable = [...new Set([...namespacesOf(reader), ...rolling])].filter((each) =>
    may({ permission: 'read', range: prefixRange(settingKey(each)) }),
  );
  const others = readable.filter((each) => !folder.includes(each));
  const authors = new Set<string>();
  for (const namespace of others.length === 0 ? [] : readable.filter((each) => folder.includes(each))) {
    const { head } = recordOf(reader, namespace);
    if (head.revision > 0) authors.add(head.author);
  }
  const isOfFolder = (name: string): boolean => source !== '' || authors.has(name);
  const vanished: Vanished[] = [];
  for (const namespace of others) {
    const record = recordOf(reader, namespace);
    const fileName = isOfFolder(record.head.author) ? yield* storedFile(reader, namespace, record, source) : null;
    const hasSettings = fileName !== null;
    const { rollout } = reader.rollouts.running.get(settingKey(namespace)) ?? {};
    const [sync, otherAuthor] = [rollout?.sync, textOfBytes(rollout?.author ?? '')];
    if (rollout && sync?.source === source && (isOfFolder(rollout.author) || otherAuthor === author))
      vanished.push({
        namespace,
        fileName: textOfBytes(sync.fileName),
        hasSettings,
        rolloutId: rollout.id,
        ...(isOther(otherAuthor) && { otherAuthor }),
      });
    else if (hasSettings) vanished.push({ namespace, fileName, hasSettings, rolloutId: null });
    yield;
  }
  return vanished;
}

/** The name of the source's file, if one of its settings is stored. */
function* storedFile(
  reader: StateReader,
  namespace: string,
  { claims }: SyncRecord,
  source: string,
): Steps<string | null> {
  for (const [name, list] of claims) {
    const claim = list.find((each) => each.source === source && each.stamp.form !== 'doubtful');
    if (claim && reader.get(toKey(settingKey(namespace) + name)) !== null) return textOfBytes(claim.fileName);
    yield 1;
  }
  return null;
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

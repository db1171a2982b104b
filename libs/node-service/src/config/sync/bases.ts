// The base of a setting is what a sync last wrote or adopted. This reads the bases from the cluster's record of syncs.
import type { Steps } from '@latchkey/scheduler';
import {
  key as toKey,
  NO_HEAD,
  type Claim,
  type StateReader,
  type SyncHead,
  type SyncRecord,
} from '@latchkey/state-machine';
import { textOfBytes } from '../../wire/key-text.js';
import { settingKey } from '../settings/config-command.js';
import { droppedHash } from './comments.js';
import type { Value } from '../settings/json-values.js';

/** `value` is null if it has been erased. `isEdited`: the key has been written or deleted since. */
export type Base = { readonly claim: Claim; readonly value: Value; readonly isEdited: boolean };

export type Bases = {
  readonly head: SyncHead;
  /** One for each source that has the key. */
  readonly byKey: ReadonlyMap<string, readonly Base[]>;
  /** Keys whose history was cut before cluster version 8, and has no version of a sync. */
  readonly doubtful: ReadonlySet<string>;
  /** Keys with a migrated claim that had ended already. */
  readonly ended: readonly string[];
};

export const recordOf = (reader: StateReader, namespace: string): SyncRecord =>
  reader.syncRecords.get(settingKey(namespace)) ?? { head: NO_HEAD, claims: new Map() };

export function* basesOf(reader: StateReader, namespace: string): Steps<Bases> {
  const { head, claims } = recordOf(reader, namespace);
  const [byKey, doubtful, ended] = [new Map<string, readonly Base[]>(), new Set<string>(), new Array<string>()];
  const [prefix, droppedAt] = [settingKey(namespace), new Map(head.dropped)];
  for (const [name, list] of claims) {
    const [key, wholeKey] = [textOfBytes(name), toKey(prefix + name)];
    const [current, bases] = [reader.get(wholeKey), new Array<Base>()];
    for (const claim of list) {
      const { stamp, revision, base } = claim;
      if (stamp.form === 'doubtful') doubtful.add(key);
      else if (current?.modRevision === revision) bases.push({ claim, value: current.value, isEdited: false });
      else if (stamp.form === 'unordered' && (droppedAt.get(droppedHash(key)) ?? 0) > revision) ended.push(key);
      else {
        const version = reader.configHistory.versions(wholeKey).find(({ modRevision }) => modRevision === revision);
        bases.push({ claim, value: base ?? version?.value ?? null, isEdited: true });
      }
    }
    if (bases.length > 0) byKey.set(key, bases);
    yield 2;
  }
  return { head, byKey, doubtful, ended };
}

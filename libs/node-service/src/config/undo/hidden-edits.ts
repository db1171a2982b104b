// A key that an undo brings back can override what on-call has since written to an earlier layer. A note, so a strict undo passes.
import { keysAbove } from '@latchkey/config/jobs';
import type { ConfigNote, WireDifference } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSyncComment, key as toKey, prefixRange, type Key, type StateReader } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { currentKeys } from '../../kv/pages.js';
import { settingPath } from '../../cluster/encryption/secret-sealer.js';
import { bytesOfText } from '../../wire/key-text.js';
import { settingKey } from '../settings/config-command.js';
import { firstOf, warningAbout } from '../settings/warning-text.js';
import { fieldAt, isSecret } from '../settings/json-values.js';
import { isUndoComment } from './earlier-undos.js';
import { lastStep } from './past-change.js';

type Undo = { readonly namespace: string; readonly revision: number; readonly changes: readonly WireDifference[] };

/** Looks at the layers of the running services that the caller may read. */
export function* hiddenEdits(reader: StateReader, undo: Undo, may: Guard['may']): Steps<readonly ConfigNote[]> {
  const restored = undo.changes.filter(({ before }) => before === null);
  const [keys, edits] = [new Set<string>(), new Set<string>()];
  for (const layer of earlierLayers(reader, settingKey(undo.namespace)))
    for (const { key } of may({ permission: 'read', range: prefixRange(layer) }) ? restored : []) {
      yield 4;
      for (const hidden of overlapping(reader, layer, key)) {
        yield;
        const { modRevision = 0, comment = '' } =
          lastStep(reader.configHistory.versions(hidden), Infinity)?.version ?? {};
        if (modRevision <= undo.revision || isSyncComment(comment) || isUndoComment(comment)) continue;
        keys.add(key);
        edits.add(settingPath(hidden));
      }
    }
  return warningAbout(
    'HIDES_EDIT',
    [...keys],
    (named) =>
      `restoring ${named} in ${undo.namespace} hides the newer edit of ${firstOf(edits)} from a running service; to keep that edit, delete the restored key`,
  );
}

function earlierLayers({ readers }: StateReader, own: string): ReadonlySet<string> {
  const views = [...readers.byView(own)].flatMap((alike) => alike.values().next().value ?? []);
  return new Set(views.flatMap(({ prefixes }) => prefixes.slice(0, prefixes.indexOf(own))));
}

/** The layer's keys that have a value at this path, or below it. The fields of a secret are unknown, so it counts. */
function* overlapping(reader: StateReader, layer: string, path: string): Iterable<Key> {
  for (const name of [...keysAbove(path), path]) {
    const record = reader.get(toKey(layer + bytesOfText(name)));
    const field = path.slice(name.length + 1).split('/');
    if (record && (name === path || isSecret(record.value) || fieldAt(record.value, field) !== null)) yield record.key;
  }
  yield* currentKeys(reader, `${layer}${bytesOfText(path)}/`);
}

// The rollback of one key restores that key alone. Its caller may have meant the keys below it, or a field of the one above.
import { keysAbove } from '@latchkey/config/jobs';
import type { ConfigNote } from '@latchkey/contracts';
import { eachInSteps, type Steps } from '@latchkey/scheduler';
import { key as toKey, type Key, type StateReader } from '@latchkey/state-machine';
import { keysWithHistory } from '../kv/pages.js';
import { wireError } from '../wire/wire-error.js';
import { settingKey } from './config-command.js';
import { noteAbout } from './planner/warning-text.js';
import { withinNamespace } from './schema-findings.js';
import { heldVersions } from './setting-history.js';

type Rollback = { readonly namespace: string; readonly key: string; readonly toRevision: number };

/**
 * @param isAbsent whether the key exists neither now nor at the revision
 * @throws WireError if the name is only a section or a field, and would not be as it was
 */
export function* rollbackNotes(
  reader: StateReader,
  { namespace, key, toRevision }: Rollback,
  isAbsent: boolean,
): Steps<readonly ConfigNote[]> {
  const whole = (name: string): Key => toKey(settingKey(namespace, name));
  const hasChanged = (each: Key): boolean =>
    (reader.configHistory.versions(each).at(-1)?.modRevision ?? 0) > toRevision;
  const prefix = key.replace(/\/?$/, '/');
  const below: string[] = [];
  yield* eachInSteps(keysWithHistory(reader, whole(prefix)), (each) => {
    if (each !== whole(key) && hasChanged(each)) below.push(withinNamespace(each));
  });
  // A repeated request finds the key deleted by its first attempt.
  if (!isAbsent || heldVersions(reader, whole(key)).some(({ revision }) => revision > toRevision))
    return noteAbout('NOT_RESTORED', below);
  const above = keysAbove(key).find((each) => hasChanged(whole(each)));
  if (below.length === 0 && above === undefined) return noteAbout('NOTHING_TO_RESTORE', [key]);
  throw wireError(
    'KEY_NOT_FOUND',
    below.length > 0
      ? `${namespace}/${key} is a section, not a key, so nothing was restored; use ${namespace}/${prefix} with --prefix (rollbackAll with prefix)`
      : `${namespace}/${key} is part of the setting ${namespace}/${above}, so nothing was restored; roll back that setting`,
  );
}

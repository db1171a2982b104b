// Names what stays of a commit of several files when one namespace goes back. These are notes, so a strict write still passes.
import { warned, type ConfigDiffResult, type ConfigNote, type RequestOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { key as toKey, prefixRange, type StateReader, type SyncRecord } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { keysWithHistory } from '../../kv/pages.js';
import { namespaceOfPrefix } from '../../rollouts/wire-rollout.js';
import { settingKey } from '../config-command.js';
import { lastStep } from './past-change.js';

const MAX_NAMED = 20;
const MAX_NOTES = 10;

const noteOf = (message: string): ConfigNote => ({ code: 'PART_OF_COMMIT', keys: [], message });

/** @param revisions the changes that are taken back in this namespace */
export function* restOfCommits(
  reader: StateReader,
  namespace: string,
  revisions: ReadonlySet<number>,
  may: Guard['may'],
): Steps<readonly ConfigNote[]> {
  const own = settingKey(namespace);
  if (revisions.size === 0 || !reader.syncRecords.has(own)) return [];
  const staying = new Map<number, Set<string>>();
  for (const prefix of [...reader.syncRecords.keys()].filter((each) => each !== own).sort())
    for (const key of keysWithHistory(reader, prefix)) {
      const revision = lastStep(reader.configHistory.versions(key), Infinity)?.version.modRevision ?? 0;
      if (revisions.has(revision)) staying.set(revision, (staying.get(revision) ?? new Set<string>()).add(prefix));
      yield 2;
    }
  const first = [...revisions].reduce((one, other) => Math.min(one, other));
  // An undo is refused once a key has gone back further than its own change.
  const adviceFor = (revision: number): string =>
    revision === first
      ? `To undo all of it: latchkey config undo ${namespace} --revision ${revision} --all`
      : `To take each back as far: latchkey config rollback <namespace> --to ${first - 1}`;
  const notes = [...staying]
    .sort(([one], [other]) => other - one)
    .slice(0, MAX_NOTES)
    .map(([revision, prefixes]) =>
      noteOf(
        `revision ${revision} also changed ${named([...prefixes], may)}, and that part stays. ${adviceFor(revision)}`,
      ),
    );
  const { revision: lastSync = 0 } = reader.syncRecords.get(own)?.head ?? {};
  return revisions.has(lastSync) && !staying.has(lastSync)
    ? [...notes, ...(yield* otherSteps(reader, namespace, lastSync, may))]
    : notes;
}

/** Adds those notes to the result of a rollback. */
export function* withRestOfCommits(
  reader: StateReader,
  { namespace, toRevision }: RequestOf<'configRollback'>,
  result: ConfigDiffResult,
  may: Guard['may'],
): Steps<ConfigDiffResult> {
  const revisions = new Set<number>();
  for (const { key } of result.changes) {
    for (const { modRevision } of reader.configHistory.versions(toKey(settingKey(namespace, key))))
      if (modRevision > toRevision) revisions.add(modRevision);
    yield 4;
  }
  const rest = yield* restOfCommits(reader, namespace, revisions, may);
  return { ...result, ...warned([], [...(result.notes ?? []), ...rest]) };
}

/** A sync with stages stores each file at its own revision, and no record joins them. So this names the source's other files. */
export function* otherSteps(
  reader: StateReader,
  namespace: string,
  revision: number,
  may: Guard['may'],
): Steps<readonly ConfigNote[]> {
  const { syncRecords, rollouts } = reader;
  const own = syncRecords.get(settingKey(namespace));
  const rollout = [...rollouts.all.values()].find((each) => each.revision === revision);
  if (own?.head.revision !== revision || rollout?.plan.stages.length === 0) return [];
  const [sources, others] = [yield* sourcesOf(own), new Map<string, number>()];
  for (const [prefix, record] of syncRecords)
    if (record.head.revision !== revision && (yield* sourcesOf(record)).some((each) => sources.includes(each)))
      others.set(prefix, record.head.revision);
  const distance = (prefix: string): number => Math.abs((others.get(prefix) ?? 0) - revision);
  const nearest = [...others.keys()].sort((one, other) => distance(one) - distance(other));
  const list = named(nearest, may, (prefix) => ` (last synced at revision ${others.get(prefix)})`);
  return others.size === 0
    ? []
    : [
        noteOf(
          `a sync with --rollout stores each file at its own revision, so the commit of revision ${revision} may also have changed ${list}. To take back all of it, revert the commit, or undo only the namespaces that its sync has listed`,
        ),
      ];
}

function* sourcesOf({ claims }: SyncRecord): Steps<readonly string[]> {
  const sources = new Set<string>();
  for (const list of claims.values()) {
    for (const { source } of list) sources.add(source);
    yield 1;
  }
  return [...sources];
}

function named(prefixes: readonly string[], may: Guard['may'], detailOf?: (prefix: string) => string): string {
  const readable = prefixes.filter((prefix) => may({ permission: 'read', range: prefixRange(prefix) }));
  return [
    ...readable.slice(0, MAX_NAMED).map((prefix) => namespaceOfPrefix(prefix) + (detailOf?.(prefix) ?? '')),
    ...(readable.length > MAX_NAMED ? [`${readable.length - MAX_NAMED} more`] : []),
    ...(readable.length < prefixes.length ? ['settings that this token may not read'] : []),
  ].join(', ');
}

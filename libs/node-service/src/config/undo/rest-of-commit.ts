// Refuses to take back only a part of a commit of several files: services would get a state that no commit had.
import type { ConfigNote, RequestOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { key as toKey, prefixRange, type Key, type StateReader, type SyncRecord } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { keysWithHistory } from '../../kv/pages.js';
import { namespaceOfPrefix } from '../readers/wire-rollout.js';
import { wireError, type WireError } from '../../wire/wire-error.js';
import { settingKey } from '../settings/config-command.js';
import { isSame } from '../settings/json-values.js';
import { lastStep } from './past-change.js';
import { resumedAt, syncRuns, type SyncRun } from './sync-steps.js';

const MAX_NAMED = 20;
const MAX_NOTES = 10;

export const noteOf = (message: string): ConfigNote => ({ code: 'PART_OF_COMMIT', keys: [], message });

/** The error of an undo or a rollback that `partial` would let through. */
export const halfDone = (problem: string): WireError =>
  wireError(
    'REVISION_MISMATCH',
    `nothing was changed: ${problem}. If only this part is meant, add --partial (partial: true)`,
    {
      reason: 'partial',
    },
  );

/** @param revisions the changes that are taken back in this namespace @throws WireError */
export function* refuseHalfCommit(
  reader: StateReader,
  { namespace, partial }: { readonly namespace: string; readonly partial?: boolean },
  revisions: ReadonlySet<number>,
  may: Guard['may'],
): Steps {
  const own = settingKey(namespace);
  if (partial === true || revisions.size === 0 || !reader.syncRecords.has(own)) return;
  const runs = yield* syncRuns(reader);
  /** For each revision of those commits, the first of the same commit that is taken back. */
  const commits = new Map<number, number>();
  for (const revision of [...revisions].sort((one, other) => other - one))
    for (const step of runs.get(revision) ?? [{ revision }]) commits.set(step.revision, revision);
  const staying = new Map<number, Set<string>>();
  for (const prefix of [...reader.syncRecords.keys()].sort()) {
    const mayRead = may({ permission: 'read', range: prefixRange(prefix) });
    for (const key of keysWithHistory(reader, prefix)) {
      const revision = stayingRevision(reader, key, commits, mayRead);
      const commit = prefix === own && revisions.has(revision) ? undefined : commits.get(revision);
      if (commit !== undefined) staying.set(commit, (staying.get(commit) ?? new Set<string>()).add(prefix));
      yield 4;
    }
  }
  const first = [...revisions].reduce((one, other) => Math.min(one, other));
  // An undo is refused once a key has gone back further than its own change.
  const adviceFor = (revision: number): string =>
    revision === first
      ? `To undo all of it: latchkey config undo ${namespace} --revision ${revision} --all`
      : `To take each back as far: latchkey config rollback <namespace> --to ${(runs.get(first)?.[0]?.revision ?? first) - 1}`;
  const [revision, prefixes] = [...staying].sort(([one], [other]) => other - one)[0] ?? [];
  if (revision !== undefined && prefixes !== undefined)
    throw halfDone(
      `${runs.has(revision) ? 'the sync of ' : ''}revision ${revision} also changed ${named([...prefixes], may, runs.get(revision))}. ${adviceFor(revision)}`,
    );
  const [unjoined] = yield* unjoinedSteps(reader, first, may);
  if (unjoined !== undefined) throw halfDone(unjoined.message);
}

/**
 * The last of those revisions that changed the key, or 0 if it has its value from before them.
 * @param mayRead otherwise no values are compared, because the result would confirm a guess
 */
function stayingRevision(
  reader: StateReader,
  key: Key,
  commits: ReadonlyMap<number, number>,
  mayRead: boolean,
): number {
  const versions = reader.configHistory.versions(key);
  const steps = versions
    .flatMap(({ modRevision }) => (commits.has(modRevision) ? (lastStep(versions, modRevision) ?? []) : []))
    .filter(({ version }) => commits.has(version.modRevision));
  const before = steps[0]?.before;
  const isBack = mayRead && before !== undefined && isSame(reader.get(key)?.value ?? null, before);
  return isBack ? 0 : (steps.at(-1)?.version.modRevision ?? 0);
}

/** The same for a rollback that changes these keys. @throws WireError */
export function* refuseHalfRollback(
  reader: StateReader,
  request: RequestOf<'configRollback'>,
  changes: readonly { readonly key: string }[],
  may: Guard['may'],
): Steps {
  const { namespace, toRevision } = request;
  const revisions = new Set<number>();
  for (const { key } of changes) {
    for (const { modRevision } of reader.configHistory.versions(toKey(settingKey(namespace, key))))
      if (modRevision > toRevision) revisions.add(modRevision);
    yield 4;
  }
  yield* refuseHalfCommit(reader, request, revisions, may);
}

/** Notes on what may be of the same commit, although no record says so. An undo of all leaves it. */
export function* unjoinedSteps(reader: StateReader, revision: number, may: Guard['may']): Steps<readonly ConfigNote[]> {
  const runs = yield* syncRuns(reader);
  const own = runs.get(revision);
  const advice = 'If that was the same commit, undo it too, with its --revision and --all';
  const messages: string[] = [];
  for (const run of new Set(runs.values())) {
    const resumed = yield* resumedAt(reader, run);
    if (resumed === Infinity) continue;
    if (run === own)
      messages.push(
        `this sync stopped before ${named([run.at(-1)?.next ?? ''], may)}, which another wrote at revision ${resumed}. ${advice}`,
      );
    else if (resumed === revision || own?.some((step) => step.revision === resumed) === true)
      messages.push(`an earlier sync stopped after it wrote ${stepsText(run, may)}. ${advice}`);
  }
  return messages.slice(0, MAX_NOTES).map(noteOf);
}

export function* sourcesOf({ claims }: SyncRecord): Steps<readonly string[]> {
  const sources = new Set<string>();
  for (const list of claims.values()) {
    for (const { source } of list) sources.add(source);
    yield 1;
  }
  return [...sources];
}

export const stepsText = (run: SyncRun, may: Guard['may']): string =>
  named([...new Set(run.map(({ prefix }) => prefix))], may, run);

export function named(prefixes: readonly string[], may: Guard['may'], run?: SyncRun): string {
  const detailOf = (prefix: string): string =>
    run ? ` (revision ${run.flatMap((step) => (step.prefix === prefix ? step.revision : [])).join(' and ')})` : '';
  const readable = prefixes.filter((prefix) => may({ permission: 'read', range: prefixRange(prefix) }));
  return [
    ...readable.slice(0, MAX_NAMED).map((prefix) => namespaceOfPrefix(prefix) + detailOf(prefix)),
    ...(readable.length > MAX_NAMED ? [`${readable.length - MAX_NAMED} more`] : []),
    ...(readable.length < prefixes.length ? ['settings that this token may not read'] : []),
  ].join(', ');
}

// Names what stays of a commit of several files when one namespace goes back. These are notes, so a strict write still passes.
import { warned, type ConfigDiffResult, type ConfigNote, type RequestOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import {
  isSyncComment,
  key as toKey,
  prefixRange,
  type Key,
  type StateReader,
  type SyncRecord,
} from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { keysWithHistory } from '../../kv/pages.js';
import { namespaceOfPrefix } from '../../rollouts/wire-rollout.js';
import { settingKey } from '../config-command.js';
import { isSame } from '../sync/json-values.js';
import { lastStep } from './past-change.js';
import { mayHaveForgotten, resumedAt, syncRuns, type SyncRun } from './sync-steps.js';

const MAX_NAMED = 20;
const MAX_NOTES = 10;

export const noteOf = (message: string): ConfigNote => ({ code: 'PART_OF_COMMIT', keys: [], message });

/** @param revisions the changes that are taken back in this namespace */
export function* restOfCommits(
  reader: StateReader,
  namespace: string,
  revisions: ReadonlySet<number>,
  may: Guard['may'],
): Steps<readonly ConfigNote[]> {
  const own = settingKey(namespace);
  if (revisions.size === 0 || !reader.syncRecords.has(own)) return [];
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
  const notes = [...staying]
    .sort(([one], [other]) => other - one)
    .slice(0, MAX_NOTES)
    .map(([revision, prefixes]) =>
      noteOf(
        `${runs.has(revision) ? 'the sync of ' : ''}revision ${revision} also changed ${named([...prefixes], may, runs.get(revision))}, and that part stays. ${adviceFor(revision)}`,
      ),
    );
  return [
    ...notes,
    ...(yield* unjoinedSteps(reader, { namespace, revision: first, isJoint: staying.has(first) }, may)),
  ];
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

/** `isJoint`: it has changed several namespaces. */
type Change = { readonly namespace: string; readonly revision: number; readonly isJoint: boolean };

/** Notes on what may be of the same commit, although no record says so. An undo of all leaves it. */
export function* unjoinedSteps(reader: StateReader, change: Change, may: Guard['may']): Steps<readonly ConfigNote[]> {
  const { revision, isJoint } = change;
  const runs = yield* syncRuns(reader);
  const own = runs.get(revision);
  const advice = 'If that was the same commit, undo it too, with its --revision and --all';
  const messages: string[] = [];
  for (const run of new Set(runs.values())) {
    const resumed = yield* resumedAt(reader, run);
    if (resumed === Infinity) messages.push(...unfinished(reader, run, change, may));
    else if (run === own)
      messages.push(
        `this sync stopped before ${named([run.at(-1)?.next ?? ''], may)}, which another wrote at revision ${resumed}. ${advice}`,
      );
    else if (resumed === revision || own?.some((step) => step.revision === resumed) === true)
      messages.push(`an earlier sync stopped after it wrote ${stepsText(run, may)}. ${advice}`);
  }
  if (own === undefined && !isJoint && (yield* mayBeStep(reader, change)))
    messages.push(
      `if revision ${revision} is from a sync with --rollout, the cluster has no record of the other steps. Revert the commit, or undo each revision that the sync's output lists`,
    );
  return messages.slice(0, MAX_NOTES).map(noteOf);
}

/** A sync that still runs, or that has stopped and is the latest, has stored only a part of its commit. */
function unfinished(reader: StateReader, run: SyncRun, { namespace, revision }: Change, may: Guard['may']): string[] {
  const last = run.at(-1);
  if (!last?.next || reader.syncRecords.get(last.prefix)?.head.revision !== last.revision) return [];
  if (run.some((step) => step.revision === revision))
    return [
      `this sync has not written ${named([last.next], may)}. If it still runs, stop it, or it will store that part`,
    ];
  return last.next === settingKey(namespace) && last.revision > revision
    ? [`a later sync has written ${stepsText(run, may)}, and that part stays. It has not written ${namespace}`]
    : [];
}

/** Latchkey 0.6 records no steps, so this goes by the roll-out, while that is still listed. */
function* mayBeStep(reader: StateReader, { namespace, revision }: Change): Steps<boolean> {
  const { syncRecords, rollouts } = reader;
  const prefix = settingKey(namespace);
  const own = syncRecords.get(prefix);
  if (mayHaveForgotten(reader, prefix, revision)) return true;
  const rollout = [...rollouts.all.values()].find((each) => each.revision === revision);
  const isPossible = rollout
    ? rollout.plan.stages.length > 0 && isSyncComment(rollout.comment)
    : own?.head.revision === revision;
  if (own === undefined || !isPossible) return false;
  const sources = yield* sourcesOf(own);
  for (const [other, record] of syncRecords)
    if (other !== prefix && (yield* sourcesOf(record)).some((each) => sources.includes(each))) return true;
  return false;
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

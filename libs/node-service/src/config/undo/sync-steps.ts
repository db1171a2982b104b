// Reads which revisions belong to one sync that went file by file.
import type { Steps } from '@latchkey/scheduler';
import { isSyncComment, KEPT_SYNC_STEPS, type StateReader, type StoredSyncStep } from '@latchkey/state-machine';
import { keysWithHistory } from '../../kv/pages.js';

/** The stored steps of one sync, in order. */
export type SyncRun = readonly (StoredSyncStep & { readonly prefix: string })[];

/** By the revision of each step. */
export function* syncRuns({ syncRecords }: StateReader): Steps<ReadonlyMap<number, SyncRun>> {
  const [byId, byRevision] = [new Map<string, SyncRun[number][]>(), new Map<number, SyncRun>()];
  for (const [prefix, { head }] of syncRecords)
    for (const step of head.steps ?? []) {
      const run = byId.get(step.run) ?? [];
      run.splice(run.findLastIndex(({ revision }) => revision < step.revision) + 1, 0, { ...step, prefix });
      byId.set(step.run, run);
      byRevision.set(step.revision, run);
      yield 2;
    }
  return byRevision;
}

/** Whether the namespace may have had a step at this revision or a later one, whose record has made room for newer ones. */
export function mayHaveForgotten({ syncRecords }: StateReader, prefix: string, revision: number): boolean {
  const steps = syncRecords.get(prefix)?.head.steps ?? [];
  return steps.length === KEPT_SYNC_STEPS && steps.every((step) => step.revision > revision);
}

export function lacksSteps(reader: StateReader, run: SyncRun): boolean {
  const last = run.at(-1);
  return last !== undefined && (last.index >= run.length || mayHaveForgotten(reader, last.next, last.revision));
}

/** For a sync that stopped early, the revision at which another first wrote the namespace that was to follow. Otherwise Infinity. */
export function* resumedAt(reader: StateReader, run: SyncRun): Steps<number> {
  const { next = '', revision = 0 } = run.at(-1) ?? {};
  let first = Infinity;
  for (const key of next === '' ? [] : keysWithHistory(reader, next)) {
    const version = reader.configHistory
      .versions(key)
      .find(({ modRevision, comment }) => modRevision > revision && isSyncComment(comment));
    first = Math.min(first, version?.modRevision ?? Infinity);
    yield 4;
  }
  return first;
}

import type { Key, LeaseId, Reader, StateReader } from '@latchkey/state-machine';
import type { Steps } from '@latchkey/scheduler';
import { eachInSteps } from '@latchkey/scheduler';
import { keysOfView, lastWriteTo } from '../../config/readers/reader-status.js';
import { REMEMBERED_MS } from './finding.js';
import { MAX_SUSPECT_AGE_MS, namedBy } from './setting-advice.js';
import { acceptorsOf, serviceOf, type Case, type SettingParts } from './unused-settings.js';

type Write = { readonly prefix: string; readonly key: Key; readonly revision: number };
/** `oldest` is the first report of the view that is still known. */
type View = { readonly writes: readonly Write[]; readonly acceptors: readonly LeaseId[]; readonly oldest: Reader };

/** The starts that have failed on the present settings, unless their service has started with them since. */
export function* failedStarts(parts: SettingParts): Steps<readonly Case[]> {
  const { reader: state, clock, reports, sessionStartsMs } = parts;
  const cases: Case[] = [];
  const byView = new Map<string, View>();
  for (const [id, { reader, atMs }] of reports.failedStarts) {
    const view = id.slice(reader.leaseId.length);
    const found = byView.get(view) ?? {
      writes: yield* writesOf(state, reader),
      acceptors: acceptorsOf(state, reader),
      oldest: reader,
    };
    byView.set(view, found);
    const isRestart = (lease: LeaseId): boolean =>
      lease === reader.leaseId ||
      ((sessionStartsMs.get(lease) ?? 0) > atMs && serviceOf(state, lease) === serviceOf(state, reader.leaseId));
    const isChanged = (found.writes[0]?.revision ?? 0) > reader.rejectedRevision;
    if (clock.wallTimeMs() - atMs >= REMEMBERED_MS || found.acceptors.some(isRestart)) reports.failedStarts.delete(id);
    else if (!isChanged) cases.push(caseOf(parts, reader, found));
    yield 1 + found.writes.length + found.acceptors.length;
  }
  return cases;
}

/** The last write to each of a reader's settings, the latest first. */
function* writesOf(state: StateReader, reader: Reader): Steps<readonly Write[]> {
  const writes: Write[] = [];
  for (const prefix of reader.prefixes)
    yield* eachInSteps(keysOfView(state, prefix, reader), (key) => {
      writes.push({ prefix, key, revision: lastWriteTo(state, key) });
    });
  return writes.sort((one, other) => other.revision - one.revision);
}

/** Suspects the recent changes of the settings that the reason names, or else of all, if the latest write is one. */
function caseOf({ reader: state, clock }: SettingParts, reader: Reader, { writes, oldest }: View): Case {
  const named = namedBy(reader, writes);
  const rejectedBefore = new Set(namedBy(oldest, named));
  const candidates = named.length > 0 ? named : writes;
  const recent = candidates.flatMap((write) => {
    // A bad value may have replaced another.
    const limit = rejectedBefore.has(write) ? oldest.rejectedRevision : Infinity;
    const first = state.configHistory.versions(write.key).findLast(({ modRevision }) => modRevision <= limit);
    const isSuspect =
      first !== undefined && !first.isFirst && clock.wallTimeMs() - first.updatedAtMs < MAX_SUSPECT_AGE_MS;
    return isSuspect ? { ...write, since: first.modRevision } : [];
  });
  const prefix = candidates[0]?.prefix ?? reader.prefixes.at(-1) ?? '';
  const suspects =
    named.length > 0 || recent[0]?.key === writes[0]?.key ? recent.filter((each) => each.prefix === prefix) : [];
  const firstRevision = suspects.reduce((least, { since }) => Math.min(least, since), Infinity);
  const keys = new Set(suspects.map(({ key }) => key));
  return {
    reader,
    isStart: true,
    writes: { prefix, keys, firstRevision, lastRevision: suspects[0]?.revision ?? 0, firstAtMs: Infinity },
  };
}

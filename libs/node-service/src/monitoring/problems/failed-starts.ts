import type { LeaseId, Reader, StateReader } from '@latchkey/state-machine';
import type { Steps } from '@latchkey/scheduler';
import { eachInSteps } from '@latchkey/scheduler';
import { keysOfView, lastWriteTo } from '../../config/readers/reader-status.js';
import { REMEMBERED_MS } from './finding.js';
import { acceptorsOf, serviceOf, type Case, type SettingParts } from './unused-settings.js';

/** An older change has probably worked, so the code is what has changed. */
const MAX_SUSPECT_AGE_MS = 86_400_000;

type Write = { readonly prefix: string; readonly key: string; readonly revision: number; readonly isSuspect: boolean };

/** The starts that have failed on the present settings, unless their service has started with them since. */
export function* failedStarts(parts: SettingParts): Steps<readonly Case[]> {
  const { reader: state, clock, reports, sessionStartsMs } = parts;
  const cases: Case[] = [];
  const byView = new Map<string, { readonly writes: readonly Write[]; readonly acceptors: readonly LeaseId[] }>();
  for (const [id, { reader, atMs }] of reports.failedStarts) {
    const view = id.slice(reader.leaseId.length);
    const found = byView.get(view) ?? {
      writes: yield* writesOf(state, reader, clock.wallTimeMs()),
      acceptors: acceptorsOf(state, reader),
    };
    byView.set(view, found);
    const isRestart = (lease: LeaseId): boolean =>
      lease === reader.leaseId ||
      ((sessionStartsMs.get(lease) ?? 0) > atMs && serviceOf(state, lease) === serviceOf(state, reader.leaseId));
    const isChanged = (found.writes[0]?.revision ?? 0) > reader.rejectedRevision;
    if (isChanged || clock.wallTimeMs() - atMs >= REMEMBERED_MS || found.acceptors.some(isRestart))
      reports.failedStarts.delete(id);
    else cases.push(caseOf(reader, found.writes));
    yield 1 + found.writes.length + found.acceptors.length;
  }
  return cases;
}

/** The last write to each of a reader's settings, the latest first. */
function* writesOf(state: StateReader, reader: Reader, nowMs: number): Steps<readonly Write[]> {
  const writes: Write[] = [];
  for (const prefix of reader.prefixes)
    yield* eachInSteps(keysOfView(state, prefix, reader), (key) => {
      const last = state.configHistory.versions(key).at(-1);
      const isSuspect = last !== undefined && !last.isFirst && nowMs - last.updatedAtMs < MAX_SUSPECT_AGE_MS;
      writes.push({ prefix, key, revision: lastWriteTo(state, key), isSuspect });
    });
  return writes.sort((one, other) => other.revision - one.revision);
}

/** Blames the latest write to a setting that the reason names, or else the latest of all. */
function caseOf(reader: Reader, all: readonly Write[]): Case {
  const words = new Set(reader.reason.split(/[^\w-]+/));
  const write = all.find(({ key }) => words.has(key.slice(key.lastIndexOf('/') + 1))) ?? all[0];
  const { prefix = reader.prefixes.at(-1) ?? '', revision = 0 } = write ?? {};
  const keys = new Set(write?.isSuspect === true ? [write.key] : []);
  return {
    reader,
    isStart: true,
    writes: { prefix, keys, firstRevision: revision, lastRevision: revision, firstAtMs: Infinity },
  };
}

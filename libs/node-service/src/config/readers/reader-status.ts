// An instance is a running process of an application. A reader is one of its subscriptions to settings: one `live()` call, which
// reports to the cluster whether it has accepted them. (A parameter named `reader` is often a `StateReader` instead: the node's state.)
import type { ReaderStatus, RequestOf, ResultOf } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { eachInSteps, sortInSteps, type Steps } from '@latchkey/scheduler';
import {
  folderOf,
  key as toKey,
  namesOutsideFolder,
  mayStillRead,
  type Key,
  type Reader,
  type ReaderView,
  type StateReader,
} from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { settingKey } from '../settings/config-command.js';
import { currentKeys, keysWithHistory } from '../../kv/pages.js';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError } from '../../wire/wire-error.js';
import type { ReturningReaders } from './returning-readers.js';
import type { RollCall } from './roll-call.js';
import { shownReason } from './shown-reason.js';
import { describedSession, namespaceOfPrefix } from './wire-rollout.js';

export const MAX_LISTED_READERS = 10_000;

type StatusParts = {
  readonly reader: StateReader;
  readonly clock: Clock;
  readonly rollCall: RollCall;
  readonly returning: ReturningReaders;
};

/** Compares each reader's report with the last write to its settings. Nothing is kept for this, so that writes pay nothing. @throws WireError */
export function* configStatus(
  { reader, clock, rollCall, returning }: StatusParts,
  request: RequestOf<'configStatus'>,
  may: Guard['may'],
): Steps<ResultOf<'configStatus'>> {
  const { revision } = reader;
  const prefix = settingKey(request.namespace);
  const lastWrites = new Map<string, number>();
  const instances: ReaderStatus[] = [];
  for (const each of reader.readers.inNamespace(prefix)) {
    yield;
    if (!mayStillRead(reader.auth, each, clock.wallTimeMs())) continue;
    let [lastWrite, lastOfLayers] = [0, 0];
    for (const layer of each.prefixes) {
      const view = `${Number(each.isLayered)}${layer}${each.path}`;
      const last = lastWrites.get(view) ?? (yield* lastWriteOf(reader, layer, each));
      lastWrites.set(view, last);
      lastOfLayers = Math.max(lastOfLayers, last);
      if (layer === prefix) lastWrite = last;
    }
    if (lastWrite < (request.revision ?? 0)) continue;
    if (instances.length === MAX_LISTED_READERS)
      throw wireError(
        'TOO_LARGE',
        `the status lists at most ${MAX_LISTED_READERS} live settings; this namespace has more`,
      );
    const state = request.revision === undefined ? presentState(each, lastWrite) : stateAt(each, request.revision);
    const silentMs = state === 'behind' ? rollCall.silentMs(each.leaseId) : 0;
    instances.push({
      ...describedSession(reader, each.leaseId),
      path: textOfBytes(each.path),
      namespaces: each.prefixes.map(namespaceOfPrefix),
      state: state === 'current' && usesCandidate(reader, prefix, each) ? 'canary' : state,
      revision: each.revision,
      writeRevision: Math.min(each.revision, lastOfLayers),
      reason: each.rejectedRevision > each.revision ? shownReason(reader, each, may) : null,
      ...(silentMs > 0 && { silentMs }),
    });
  }
  const expired = request.revision === undefined ? [] : returning.expiredIn(prefix);
  return { revision, instances: yield* sortInSteps(instances, byInstance), ...(expired.length > 0 && { expired }) };
}

/** Whether the reader has reported that it rejects its settings as they are now. */
export function* rejectsPresent(reader: StateReader, { leaseId, readerId }: Reader): Steps<boolean> {
  const each = reader.readers.get(leaseId, readerId);
  if (each === undefined || each.rejectedRevision <= each.revision) return false;
  for (const layer of each.prefixes)
    if ((yield* lastWriteOf(reader, layer, each)) > each.rejectedRevision) return false;
  return true;
}

function stateAt({ revision, rejectedRevision }: Reader, wanted: number): ReaderStatus['state'] {
  if (revision >= wanted) return 'current';
  return rejectedRevision >= wanted ? 'rejected' : 'behind';
}

/** A reader's current state. The write that it rejected may be in another of its layers. */
const presentState = (each: Reader, lastWrite: number): ReaderStatus['state'] =>
  stateAt(each, Math.max(lastWrite, each.rejectedRevision));

function usesCandidate({ rollouts }: StateReader, prefix: string, { leaseId, readerId }: Reader): boolean {
  const participant = rollouts.running.get(prefix)?.participants.get(leaseId);
  return participant?.state === 'canary' && participant.readerIds.includes(readerId);
}

/** The revision of the last write to a reader's settings in one namespace. */
function* lastWriteOf(reader: StateReader, prefix: string, view: ReaderView): Steps<number> {
  let last = 0;
  yield* eachInSteps(keysOfView(reader, prefix, view), (key) => (last = Math.max(last, lastWriteTo(reader, key))));
  yield;
  return last;
}

/** A reader's settings in one namespace, deleted ones too. A key may come twice. */
export function* keysOfView(reader: StateReader, prefix: string, view: ReaderView): IterableIterator<Key> {
  for (const name of namesOutsideFolder(view)) yield toKey(prefix + name);
  yield* currentKeys(reader, prefix + folderOf(view.path));
  yield* keysWithHistory(reader, prefix + folderOf(view.path));
}

/** Deletions are found in the settings' history. */
export const lastWriteTo = (reader: StateReader, key: Key): number =>
  reader.get(key)?.modRevision ?? reader.configHistory.versions(key).at(-1)?.modRevision ?? 0;

function byInstance(one: ReaderStatus, other: ReaderStatus): number {
  const field = (['name', 'host', 'pid', 'lease', 'path'] as const).find((name) => one[name] !== other[name]);
  return field === undefined ? 0 : one[field] < other[field] ? -1 : 1;
}

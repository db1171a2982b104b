// An instance is a running process of an application. A reader is one of its subscriptions to settings: one `live()` call, which
// reports to the cluster whether it has accepted them. (A parameter named `reader` is often a `StateReader` instead: the node's state.)
import type { ReaderStatus, RequestOf, ResultOf } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { eachInSteps, schedulerOf, sortInSteps, type Steps } from '@latchkey/scheduler';
import {
  folderOf,
  key as toKey,
  namesOutsideFolder,
  mayStillRead,
  type Key,
  type LeaseId,
  type Reader,
  type ReaderView,
  type StateReader,
} from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { settingKey } from '../settings/config-command.js';
import { currentKeys, keysWithHistory } from '../../kv/pages.js';
import { textOfBytes } from '../../wire/key-text.js';
import { wireError } from '../../wire/wire-error.js';
import type { AcceptanceCalls } from './acceptance-calls.js';
import type { Acceptances } from './acceptances.js';
import type { ReturningReaders } from './returning-readers.js';
import type { RollCall } from './roll-call.js';
import { shownReason } from './shown-reason.js';
import { describedSession, namespaceOfPrefix } from './wire-rollout.js';

export const MAX_LISTED_READERS = 10_000;

export type StandingParts = {
  readonly reader: StateReader;
  readonly clock: Clock;
  readonly acceptances: Acceptances;
  readonly acceptanceCalls: AcceptanceCalls;
};
type StatusParts = StandingParts & { readonly rollCall: RollCall; readonly returning: ReturningReaders };
/** One request. `lastWrites` has the last write to each view when it was first seen, so a later write makes no reader look late. */
type Survey = {
  readonly prefix: string;
  readonly wanted?: number | undefined;
  readonly lastWrites: Map<string, number>;
};
type Standing = { readonly each: Reader; readonly state: ReaderStatus['state']; readonly lastOfLayers: number };

/** Compares what each reader has accepted with the last write to its settings. Nothing is kept for this, so that writes pay nothing. @throws WireError */
export function* configStatus(
  parts: StatusParts,
  request: RequestOf<'configStatus'>,
  may: Guard['may'],
): Steps<ResultOf<'configStatus'> | Promise<ResultOf<'configStatus'>>> {
  const { reader, clock, acceptanceCalls } = parts;
  const { revision } = reader;
  const survey: Survey = { prefix: settingKey(request.namespace), wanted: request.revision, lastWrites: new Map() };
  const standings = yield* standingsOf(parts, survey);
  const late = request.ask === false ? [] : lateSessions(standings);
  if (late.length === 0) return { revision, ...(yield* listed(parts, survey, standings, may)) };
  const { prefix, wanted = Infinity } = survey;
  // A caller who waits for one write needs no more than its first rejection.
  const isRejected = (): boolean =>
    [...reader.readers.inNamespace(prefix)].some((each) => stateAt(each, wanted) === 'rejected');
  function* again(): Steps<ResultOf<'configStatus'>> {
    return { revision, ...(yield* listed(parts, survey, yield* standingsOf(parts, survey), may)) };
  }
  return acceptanceCalls.fetch(late, isRejected).then(() => schedulerOf(clock).share(again()));
}

/** Resolves when this node knows what the responsive readers of a namespace have accepted. */
export async function fetchAcceptances(parts: StandingParts, namespace: string): Promise<void> {
  const survey: Survey = { prefix: settingKey(namespace), lastWrites: new Map() };
  await parts.acceptanceCalls.fetch(lateSessions(await schedulerOf(parts.clock).share(standingsOf(parts, survey))));
}

/** The end of a start goes through the log, so a starting reader has nothing to add. */
const lateSessions = (standings: readonly Standing[]): readonly LeaseId[] =>
  standings.flatMap(({ each, state }) => (state === 'behind' && each.revision > 0 ? each.leaseId : []));

function* standingsOf(
  { reader, clock, acceptances }: StandingParts,
  { prefix, wanted, lastWrites }: Survey,
): Steps<readonly Standing[]> {
  const standings: Standing[] = [];
  for (const reported of reader.readers.inNamespace(prefix)) {
    yield;
    if (!mayStillRead(reader.auth, reported, clock.wallTimeMs())) continue;
    let [lastWrite, lastOfLayers] = [0, 0];
    for (const layer of reported.prefixes) {
      const view = `${Number(reported.isLayered)}${layer}${reported.path}`;
      const last = lastWrites.get(view) ?? (yield* lastWriteOf(reader, layer, reported));
      lastWrites.set(view, last);
      lastOfLayers = Math.max(lastOfLayers, last);
      if (layer === prefix) lastWrite = last;
    }
    if (lastWrite < (wanted ?? 0)) continue;
    const each = acceptances.latest(reported);
    standings.push({
      each,
      lastOfLayers,
      state: wanted === undefined ? presentState(each, lastWrite) : stateAt(each, wanted),
    });
  }
  return standings;
}

function* listed(
  { reader, rollCall, returning }: StatusParts,
  { prefix, wanted }: Survey,
  standings: readonly Standing[],
  may: Guard['may'],
): Steps<Omit<ResultOf<'configStatus'>, 'revision'>> {
  if (standings.length > MAX_LISTED_READERS)
    throw wireError(
      'TOO_LARGE',
      `the status lists at most ${MAX_LISTED_READERS} live settings; this namespace has more`,
    );
  const instances: ReaderStatus[] = [];
  for (const { each, state, lastOfLayers } of standings) {
    yield;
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
  const expired = wanted === undefined ? [] : returning.expiredIn(prefix);
  return { instances: yield* sortInSteps(instances, byInstance), ...(expired.length > 0 && { expired }) };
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

import { PROBLEM_AFTER_MS } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { eachInSteps, type Steps } from '@latchkey/scheduler';
import {
  mayStillRead,
  prefixRange,
  type Key,
  type LeaseId,
  type Reader,
  type StateReader,
} from '@latchkey/state-machine';
import { formatDuration } from '@latchkey/text';
import type { Guard } from '../../auth/principal.js';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import type { Acceptances } from '../../config/readers/acceptances.js';
import { keysOfView, lastWriteTo } from '../../config/readers/reader-status.js';
import { shownReason } from '../../config/readers/shown-reason.js';
import { namespaceOfPrefix } from '../../config/readers/wire-rollout.js';
import type { ClientReports } from './client-reports.js';
import { commandLine, firstOf, instanceOrLease, type Finding } from './finding.js';
import { keysText, restoring, type Writes } from './setting-advice.js';

/** These releases do not withhold a message that may quote a secret. */
const QUOTING_SDK = /^0\.[1-3]\./;
const HOOK_FAILURE = /^apply /;
const WITHHELD = '(an SDK before 0.4 may quote secrets, so only "latchkey config status" shows its reason)';

export type SettingParts = {
  readonly reader: StateReader;
  readonly clock: Clock;
  readonly reports: ClientReports;
  readonly acceptances: Acceptances;
  /** When each session began, if this node has applied that. */
  readonly sessionStartsMs: ReadonlyMap<LeaseId, number>;
};

type ChangedKeys = ReadonlyMap<string, ReadonlySet<Key>>;
/** With `isStart`, the instance is gone, and `writes` has only those that are suspected. */
export type Case = { readonly reader: Reader; readonly writes: Writes; readonly isStart?: true };

export const isRejecting = ({ revision, rejectedRevision }: Reader): boolean => rejectedRevision > revision;

export const serviceOf = (state: StateReader, lease: LeaseId): string | undefined =>
  state.instances.lastKnown(lease)?.name;

/** The sessions that read the same settings as this reader, and reject none of them. */
export function acceptorsOf(state: StateReader, { prefixes, path }: Reader): readonly LeaseId[] {
  const readers = [...state.readers.inNamespace(prefixes[0] ?? '')].filter(
    (each) => each.path === path && each.prefixes.join() === prefixes.join(),
  );
  const rejecting = new Set(readers.filter(isRejecting).map(({ leaseId }) => leaseId));
  return [
    ...new Set(readers.flatMap(({ revision, leaseId }) => (revision === 0 || rejecting.has(leaseId) ? [] : leaseId))),
  ];
}

/** The readers of a namespace that reject its stored settings, or have been behind them for a minute. */
export function* casesOf(parts: SettingParts, prefix: string): Steps<readonly Case[]> {
  const { reader: state, clock, acceptances, sessionStartsMs } = parts;
  const nowMs = clock.wallTimeMs();
  const cases: Case[] = [];
  for (const view of state.readers.byView(prefix)) {
    // Revision 0 is an instance that is still starting, which may take long in a healthy deploy.
    const readers = Array.from(view.values(), (each) => acceptances.latest(each)).filter(
      (each) => each.revision > 0 || isRejecting(each),
    );
    if (readers.length === 0) continue;
    const changed = yield* changedKeys(state, readers);
    const byRevision = new Map<number, readonly Writes[]>();
    for (const reader of readers) {
      yield 1;
      let layers = byRevision.get(reader.revision);
      if (layers === undefined) byRevision.set(reader.revision, (layers = yield* writesSince(state, reader, changed)));
      const writes = isRejecting(reader) ? blamed(reader, layers) : layers.find((each) => each.prefix === prefix);
      if (writes?.prefix !== prefix) continue;
      // An instance that returns after an outage reports its old revision, and then catches up.
      const sinceMs = Math.max(writes.firstAtMs, sessionStartsMs.get(reader.leaseId) ?? 0);
      if (!isRejecting(reader) && nowMs - sinceMs < PROBLEM_AFTER_MS) continue;
      if (mayStillRead(state.auth, reader, nowMs)) cases.push({ reader, writes });
    }
  }
  return cases;
}

/** The layer with the first write that the reader has not accepted, or with the latest if it has accepted none. */
function blamed({ revision }: Reader, layers: readonly Writes[]): Writes {
  const order = (writes: Writes): number => (revision === 0 ? -writes.lastRevision : writes.firstRevision);
  return layers.reduce((best, each) => (order(each) <= order(best) ? each : best));
}

/** By layer, the keys that some of these readers of one view have not accepted. Usually none, so a fleet costs one pass. */
function* changedKeys(state: StateReader, readers: readonly Reader[]): Steps<ChangedKeys> {
  const oldest = readers.reduce((least, each) => (each.revision < least.revision ? each : least));
  const changed = new Map<string, Set<Key>>();
  for (const prefix of oldest.prefixes) {
    const keys = new Set<Key>();
    yield* eachInSteps(keysOfView(state, prefix, oldest), (key) => {
      if (lastWriteTo(state, key) > oldest.revision) keys.add(key);
    });
    changed.set(prefix, keys);
  }
  return changed;
}

function* writesSince(state: StateReader, reader: Reader, changed: ChangedKeys): Steps<readonly Writes[]> {
  const layers: Writes[] = [];
  for (const [prefix, keys] of changed) {
    const writes: Writes = { prefix, keys: new Set(), firstRevision: Infinity, firstAtMs: Infinity, lastRevision: 0 };
    for (const key of keys) {
      yield 1;
      const last = lastWriteTo(state, key);
      if (last <= reader.revision) continue;
      const kept = state.configHistory.versions(key);
      // The history of a busy setting may not reach back far enough.
      const isCut = (kept[0]?.modRevision ?? Infinity) > reader.revision && kept[0]?.isFirst !== true;
      const versions = isCut ? [...state.history(key).flatMap(({ record }) => record ?? []), ...kept] : kept;
      const first = versions.find(({ modRevision }) => modRevision > reader.revision);
      writes.keys.add(key);
      writes.firstRevision = Math.min(writes.firstRevision, first?.modRevision ?? last);
      writes.firstAtMs = Math.min(writes.firstAtMs, first?.updatedAtMs ?? Infinity);
      writes.lastRevision = Math.max(writes.lastRevision, last);
      yield versions.length;
    }
    layers.push(writes);
  }
  return layers;
}

export function settingFinding(
  { reader: state, clock, acceptances }: SettingParts,
  prefix: string,
  cases: readonly Case[],
): Finding {
  const name = namespaceOfPrefix(prefix);
  const describe: Finding['describe'] = (may) => {
    const rejecting = cases.filter(({ reader }) => isRejecting(reader));
    const count = new Set((rejecting.length > 0 ? rejecting : cases).map(({ reader }) => reader.leaseId)).size;
    const [instances, has, s] = count === 1 ? ['1 instance', 'has', 's'] : [`${count} instances`, 'have', ''];
    const details = detailsOf(state, cases, may);
    if (rejecting.length === 0) {
      const sinceMs = cases.reduce((least, { writes }) => Math.min(least, writes.firstAtMs), Infinity);
      const cause = `${instances} ${has} not applied a change of ${formatDuration(clock.wallTimeMs() - sinceMs)} ago`;
      return { cause, details, command: commandLine('config status', name), remedy: 'restart these instances' };
    }
    const { reader, writes, isStart } = rejecting.reduce((best, each) =>
      each.reader.revision > best.reader.revision || (best.reader.revision === 0 && each.isStart) ? each : best,
    );
    const behind = new Set(cases.map((each) => each.reader.leaseId));
    const acceptors = acceptorsOf(state, reader).filter((lease) => !behind.has(lease));
    const others =
      acceptors.length === 0 ? '' : `, but ${acceptors.length} accept${acceptors.length === 1 ? 's' : ''} them`;
    const cause = rejecting.every((each) => each.isStart)
      ? `${instances} ${has} failed to start with the stored settings${others}`
      : `${instances} reject${s} the stored settings${others || ', so new ones may fail to start'}`;
    // The status shows only instances that run.
    const isAnyRunning = acceptors.length > 0 || cases.some((each) => !each.isStart);
    const command = commandLine(isAnyRunning ? 'config status' : 'config list', name);
    // Another service may accept what this one's validator cannot, but a hook fails for reasons of its own.
    const isPeer = (lease: LeaseId): boolean => serviceOf(state, lease) === serviceOf(state, reader.leaseId);
    if (acceptors.some((lease) => isPeer(lease) || HOOK_FAILURE.test(reader.reason)))
      return { cause, details, command, remedy: 'the settings work elsewhere, so repair or restart these instances' };
    if ((reader.revision === 0 && !isStart) || writes.keys.size === 0)
      return {
        cause,
        details,
        command,
        remedy: 'store a value that they accept, or deploy code that accepts this one',
      };
    const revision = isStart ? writes.firstRevision - 1 : reader.revision;
    details.push(
      `changed since revision ${revision}${isStart ? '' : ', which was accepted'}: ${keysText(prefix, writes.keys)}`,
    );
    const undo = restoring({ state, acceptances }, reader, writes, revision);
    if (undo !== null) return { cause, details, command: undo };
    const remedy = 'find the bad one among these settings, and store values that all their readers accept';
    return { cause, details, command: commandLine('config diff', name, `--from ${revision}`), remedy };
  };
  return { kind: 'setting', name, needs: [{ permission: 'read', range: prefixRange(prefix) }], describe };
}

/** A line for each reason, because a fleet mostly gives one. */
function detailsOf(state: StateReader, cases: readonly Case[], may: Guard['may']): string[] {
  const byReason = new Map<string, Set<string>>();
  for (const { reader } of cases) {
    const instance = lastInstanceOf(state, reader.leaseId);
    const reason = !isRejecting(reader)
      ? `still at revision ${reader.revision}; a validator or hook may hang, or the main thread is blocked`
      : QUOTING_SDK.test(instance?.version ?? '')
        ? WITHHELD
        : shownReason(state, reader, may);
    byReason.set(reason, (byReason.get(reason) ?? new Set<string>()).add(instanceOrLease(instance, reader.leaseId)));
  }
  return firstOf([...byReason], ([reason, who]) => `${firstOf([...who].sort(), String).join(', ')}: ${reason}`);
}

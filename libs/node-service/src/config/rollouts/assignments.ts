import { MAX_WRITE_WAIT_MS, type ResultOf, type RolloutAssignment } from '@latchkey/contracts';
import { eachInSteps, mapInSteps, type Steps } from '@latchkey/scheduler';
import {
  CONFIG_PREFIX,
  isCanary,
  key,
  layerCandidates,
  namesOf,
  folderOf,
  namesOutsideFolder,
  prefixRange,
  type Reader,
  singleKey,
  type Candidate,
  type LeaseId,
  type RunningRollout,
  type StateReader,
} from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import type { Question } from '../readers/held-questions.js';
import { textOfBytes } from '../../wire/key-text.js';
import { roleOf } from './rollout-watches.js';
import { namespaceOfPrefix } from '../readers/wire-rollout.js';

type Assigned = Required<Omit<RolloutAssignment, 'namespace' | 'changes' | 'otherLayers' | 'wantsDeclared'>> & {
  readonly wantsDeclared?: true;
  readonly prefix: string;
  readonly candidate: Candidate;
};

/** What the running roll-outs ask of one session, as of one revision. */
export function* assignmentsOf(
  reader: StateReader,
  leaseId: LeaseId,
  may: Guard['may'],
  questions: readonly Question[] = [],
): Steps<ResultOf<'rolloutAssignments'>> {
  const { revision } = reader;
  const assigned = [...reader.rollouts.running.values()].flatMap((running) => assignedBy(running, leaseId) ?? []);
  assigned.push(...questions.flatMap((question) => askedBy(reader, leaseId, question) ?? []));
  const assignments: RolloutAssignment[] = [];
  for (const { prefix, candidate, ...assignment } of assigned) {
    const views = assignment.readers.flatMap((readerId) => reader.readers.get(leaseId, readerId) ?? []);
    const all = layerCandidates(prefix, candidate);
    const layers = all.size === 1 ? [...all] : layersFor(all, views);
    // The end state depends on every layer.
    let isAllowed = all.size === 1 || views.every((view) => mayRead(view, may));
    const parts: Pick<RolloutAssignment, 'namespace' | 'changes'>[] = [];
    for (const [layer, values] of layers) {
      const names = new Set<string>();
      for (const view of views) {
        if (view.prefixes.includes(layer)) yield* eachInSteps(namesOf(values).within(view), (name) => names.add(name));
        yield;
      }
      const changes = yield* mapInSteps(names, (name) => {
        isAllowed &&= may({ permission: 'read', range: singleKey(key(layer + name)) });
        return { key: textOfBytes(name), value: values.get(name) ?? null };
      });
      parts.push({ namespace: namespaceOfPrefix(layer), changes });
    }
    const [first, ...otherLayers] = parts;
    // An instance that has lost a permission must not accept part of a change.
    if (isAllowed && first !== undefined)
      assignments.push({
        ...assignment,
        ...first,
        ...(otherLayers.length > 0 && { otherLayers }),
      });
  }
  return { revision, assignments };
}

/** The changed layers that matter to these live objects. */
const layersFor = (
  layers: ReadonlyMap<string, Candidate>,
  views: readonly Reader[],
): (readonly [string, Candidate])[] =>
  [...layers].filter(([prefix, candidate]) =>
    views.some((view) => view.prefixes.includes(prefix) && namesOf(candidate).touches(view)),
  );

const mayRead = (view: Reader, may: Guard['may']): boolean =>
  view.prefixes
    .flatMap((prefix) => [
      prefixRange(prefix + folderOf(view.path)),
      ...namesOutsideFolder(view).map((name) => singleKey(key(prefix + name))),
    ])
    .every((range) => may({ permission: 'read', range }));

function assignedBy(running: RunningRollout, leaseId: LeaseId): Assigned | null {
  const participant = running.participants.get(leaseId);
  const role = participant === undefined ? null : roleOf(running, participant);
  if (participant === undefined || role === null) return null;
  const { id, prefix, startRevision, plan } = running.rollout;
  return {
    id,
    prefix,
    role,
    isAnswered: participant.state === 'accepted' || participant.state === 'canary',
    startRevision,
    timeoutMs: plan.timeoutMs,
    readers: participant.readerIds,
    candidate: running.candidate,
  };
}

function askedBy(reader: StateReader, leaseId: LeaseId, { id, readerId, candidate }: Question): Assigned | null {
  const view = reader.readers.get(leaseId, readerId);
  if (view === undefined) return null;
  const values = new Map<string, Uint8Array | null>();
  for (const prefix of view.prefixes) {
    // A canary also validates the change on top of its candidate, but a roll-out must not stop a write.
    const running = reader.rollouts.running.get(prefix);
    const participant = running?.participants.get(leaseId);
    const folder = prefix.slice(CONFIG_PREFIX.length);
    for (const name of (participant && isCanary(participant) && running?.candidate.keys()) || [])
      values.set(folder + name, reader.get(key(prefix + name))?.value ?? null);
    for (const [name, value] of candidate) if (name.startsWith(folder)) values.set(name, value);
  }
  return {
    id,
    prefix: values.size === 0 ? (view.prefixes[0] ?? '') : CONFIG_PREFIX,
    role: 'check',
    isAnswered: false,
    startRevision: reader.revision,
    timeoutMs: MAX_WRITE_WAIT_MS,
    wantsDeclared: true,
    readers: [readerId],
    candidate: values,
  };
}

import type { ResultOf, RolloutAssignment } from '@latchkey/contracts';
import { eachInSteps, mapInSteps, type Steps } from '@latchkey/scheduler';
import {
  BEHAVIOURS,
  key,
  namesOf,
  singleKey,
  type Candidate,
  type LeaseId,
  type RunningRollout,
  type StateReader,
} from '@latchkey/state-machine';
import type { Guard } from '../auth/principal.js';
import { textOfBytes } from '../wire/key-text.js';
import { roleOf } from './rollout-watches.js';
import { namespaceOfPrefix } from './wire-rollout.js';

type Assigned = Required<Omit<RolloutAssignment, 'changes'>> & {
  readonly prefix: string;
  readonly candidate: Candidate;
};

/** What the running roll-outs ask of one session, as of one revision. */
export function* assignmentsOf(
  reader: StateReader,
  leaseId: LeaseId,
  may: Guard['may'],
): Steps<ResultOf<'rolloutAssignments'>> {
  const { revision } = reader;
  const assigned = [...reader.rollouts.running.values()].flatMap((running) => assignedBy(running, leaseId) ?? []);
  const takesFindings = reader.clusterVersion >= BEHAVIOURS.plans;
  const assignments: RolloutAssignment[] = [];
  for (const { prefix, candidate, timeoutMs, ...assignment } of assigned) {
    const index = namesOf(candidate);
    const names = new Set<string>();
    for (const readerId of assignment.readers) {
      const view = reader.readers.get(leaseId, readerId);
      if (view !== undefined) yield* eachInSteps(index.within(view), (name) => names.add(name));
      yield;
    }
    let isAllowed = true;
    const changes = yield* mapInSteps(names, (name) => {
      isAllowed &&= may({ permission: 'read', range: singleKey(key(prefix + name)) });
      return { key: textOfBytes(name), value: candidate.get(name) ?? null };
    });
    // An instance that has lost a permission must not accept part of a change.
    if (isAllowed) assignments.push({ ...assignment, ...(takesFindings && { timeoutMs }), changes });
  }
  return { revision, assignments };
}

function assignedBy(running: RunningRollout, leaseId: LeaseId): Assigned | null {
  const participant = running.participants.get(leaseId);
  const role = participant === undefined ? null : roleOf(running, participant);
  if (participant === undefined || role === null) return null;
  const { id, prefix, startRevision, plan } = running.rollout;
  return {
    id,
    prefix,
    namespace: namespaceOfPrefix(prefix),
    role,
    isAnswered: participant.state === 'accepted' || participant.state === 'canary',
    startRevision,
    timeoutMs: plan.timeoutMs,
    readers: participant.readerIds,
    candidate: running.candidate,
  };
}

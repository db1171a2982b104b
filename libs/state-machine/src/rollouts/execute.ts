import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext } from '../apply/apply-context.js';
import { SINCE } from '../migrations/rules.js';
import { isOverQuota } from '../cluster/quota.js';
import type { CommandOf } from '../commands.js';
import type { LeaseId } from '../ids.js';
import type { Outcome } from '../outcomes.js';
import { refusal } from '../refusal.js';
import { audienceOf } from './audience-grants.js';
import { dismiss, fillVacancy, giveUpVacancies, join, leave } from './membership.js';
import type { ReaderReport } from './reader-view.js';
import { MAX_READERS, MAX_READERS_PER_SESSION, NO_REPORTER, type Reporter } from './readers.js';
import { AWAITED_STATES, hasAllAnswers, isCanary, type Participant } from './rollout.js';
import type { RunningRollout } from './rollouts.js';
import { rolloutChanged } from './start.js';
import { abort, advance, asCluster, enterPhase, promote } from './transitions.js';
import { hasLostAuthor, hasLostAccessOrToken } from './trust.js';

export function executeReaderReport(context: ApplyContext, command: CommandOf<'readerReport'>): Outcome {
  const { state } = context;
  const { leases, readers, rollouts, hash } = state;
  const { leaseId, readerId, report } = command;
  if (!leases.has(leaseId)) return refusal('LEASE_NOT_FOUND');
  const known = readers.get(leaseId, readerId);
  if (known === undefined && report !== null) {
    if (readers.size >= MAX_READERS || readers.countOf(leaseId) >= MAX_READERS_PER_SESSION)
      return refusal('READERS_FULL');
    if (isOverQuota(state)) return refusal('QUOTA_EXCEEDED');
  }
  hash.mixText(leaseId);
  for (const number of [readerId, report?.revision ?? 0, report?.rejectedRevision ?? 0]) hash.mixNumber(number);
  if (report !== null) {
    // A spread that is followed by fields takes longer than all the rest of a report.
    const reader = Object.assign({ leaseId, readerId }, report, reporterOf(context, leaseId, report));
    readers.set(reader);
    for (const prefix of context.behaviour >= SINCE.lateJoiners ? report.prefixes : []) {
      const running = rollouts.running.get(prefix);
      if (running !== undefined) join(context, running, reader);
    }
  } else if (known !== undefined) {
    readers.delete(known);
    for (const running of rollouts.running.values()) {
      const participant = running.participants.get(leaseId);
      if (participant?.readerIds.includes(readerId) !== true) continue;
      const readerIds = participant.readerIds.filter((each) => each !== readerId);
      if (readerIds.length === 0) leave(context, running, leaseId, true);
      else rollouts.setParticipants(running, [[leaseId, { ...participant, readerIds }]]);
    }
  }
  return rolloutChanged(state, 0);
}

function reporterOf(context: ApplyContext, leaseId: LeaseId, { reason, prefixes }: ReaderReport): Reporter {
  const { actor, behaviour } = context;
  if (actor === null || behaviour < SINCE.reporters) return NO_REPORTER;
  const { identity, credential } = actor;
  return { identity, credential, audience: reason === '' ? null : audienceOf(context, leaseId, prefixes) };
}

export function executeRolloutReport(
  context: ApplyContext,
  command: CommandOf<'rolloutReport' | 'rolloutAnswer'>,
): Outcome {
  const { state } = context;
  const { id, leaseId, verdict, reason } = command;
  const running = state.rollouts.runningWithId(id);
  const participant = running?.participants.get(leaseId);
  if (running === undefined || participant === undefined) return rolloutChanged(state, id);
  state.hash.mixText(leaseId);
  state.hash.mixText(verdict);
  const change = (changed: Partial<Participant>): void =>
    state.rollouts.setParticipants(running, [[leaseId, { ...participant, ...changed }]]);
  const answer = command.type === 'rolloutAnswer' ? command : null;
  const answered = new Set(answer?.readerIds ?? participant.readerIds);
  const isWhole = participant.readerIds.every((readerId) => answered.has(readerId));
  if (verdict === 'accepted' || verdict === 'unaffected') {
    if (participant.state !== 'asked' || !isWhole) return rolloutChanged(state, id);
    change({ state: 'accepted', isAffected: verdict === 'accepted', findings: answer?.findings ?? null });
    fillVacancy(context, running, leaseId);
  } else if (verdict === 'applied') {
    if (participant.state === 'applying' && isWhole) change({ state: 'canary' });
  } else if (verdict === 'rejected' || isCanary(participant)) {
    const audience = audienceOf(context, leaseId, []);
    if (running.rollout.isPlan) change({ state: 'accepted', rejection: { reason, audience } });
    else {
      state.rollouts.update(running, { audience });
      abort(asCluster(context), running, { cause: verdict, detail: reason, leaseId });
    }
  }
  return rolloutChanged(state, id);
}

export function* executeAdvance(context: ApplyContext, command: CommandOf<'rolloutAdvance'>): Steps<Outcome> {
  const { id, step, leaderTerm, silentLeaseId: leaseId } = command;
  const running = context.state.rollouts.runningWithId(id);
  if (running?.rollout.step !== step || leaderTerm !== context.term) return rolloutChanged(context.state, id);
  // Checked here because a token expires without a log entry.
  if (hasLostAuthor(context, running.rollout)) abort(asCluster(context), running, { cause: 'authorRevoked' });
  else if (command.restartsBake) {
    if (running.rollout.phase === 'bake') enterPhase(context, running, { phase: 'bake' });
  } else if (leaseId !== null) yield* handleSilentParticipant(context, running, leaseId);
  else if (running.rollout.vacancies.length > 0) giveUpVacancies(context, running);
  else if (hasAllAnswers(running.rollout)) yield* advance(context, running);
  return rolloutChanged(context.state, id);
}

function* handleSilentParticipant(context: ApplyContext, running: RunningRollout, leaseId: LeaseId): Steps<undefined> {
  const { phase, isPlan } = running.rollout;
  const state = running.participants.get(leaseId)?.state;
  if (state === undefined || (state !== 'asked' && state !== AWAITED_STATES[phase])) return undefined;
  const suspects = isPlan ? [...running.participants].filter(([, each]) => each.state === 'asked') : [[leaseId]];
  const excused = suspects.flatMap(([each]) => (each && hasLostAccessOrToken(context, running, each) ? [each] : []));
  dismiss(context, running, excused);
  if (isPlan) yield* advance(context, running);
  else if (excused.length === 0)
    abort(asCluster(context), running, { cause: 'silent', detail: state === 'asked' ? 'check' : phase, leaseId });
  return undefined;
}

export function* executeEnd(context: ApplyContext, command: CommandOf<'rolloutEnd'>): Steps<Outcome> {
  const { rollouts } = context.state;
  const { prefix, id, promotes, comment } = command;
  const found = rollouts.all.get(id);
  if (found?.prefix !== prefix || found.isPlan) return refusal('ROLLOUT_NOT_FOUND');
  const running = rollouts.runningWithId(id);
  if (running !== undefined) {
    if (promotes && running.rollout.phase === 'check') return refusal('ROLLOUT_UNCHECKED');
    rollouts.update(running, { endedBy: context.actor?.identity ?? '' });
    if (promotes) yield* promote(context, running);
    else abort(context, running, { cause: 'operator', detail: comment });
  }
  const isPromoted = rollouts.all.get(id)?.phase === 'promoted';
  if (isPromoted !== promotes) return refusal(isPromoted ? 'ROLLOUT_PROMOTED' : 'ROLLOUT_ABORTED');
  return rolloutChanged(context.state, id);
}

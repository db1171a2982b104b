// Handles instances that join or leave during a roll-out. Canaries shut down during a deploy, but also when a bad value
// makes them exit. The difference is that a deploy brings new instances that keep running.
import type { ApplyContext } from '../apply/apply-context.js';
import { SINCE } from '../migrations/rules.js';
import type { LeaseId } from '../ids.js';
import { canariesOfStage, identityOf, isEligible, isReady, replacementOf, type Entry } from './canary-choice.js';
import { namesOf } from './reader-view.js';
import type { Reader } from './readers.js';
import { ASKED, isCanary, type Participant, type Rollout, type Vacancy } from './rollout.js';
import { MAX_ROLLOUT_PARTS, type RunningRollout } from './rollouts.js';
import { abort, addCanaries, asCluster, enterPhase } from './transitions.js';

/**
 * A bad value must neither stop the fleet one instance at a time, nor be promoted by the survivors. So the candidate
 * becomes suspect once the canaries that shut down without a new instance replacing them are at least this many, and at
 * least as many as remain. From then on, instances that predate the roll-out are not used as replacements.
 */
const MIN_SUSPECT_CLOSES = 2;

const isSuspect = ({ closedCount, renewedCount, canaryCount }: Rollout): boolean =>
  closedCount - renewedCount >= Math.max(MIN_SUSPECT_CLOSES, canaryCount);

/** Handles a reader's report. A reader that opened after the roll-out started is asked to check the candidate too. */
export function join(context: ApplyContext, running: RunningRollout, reader: Reader): void {
  const { rollouts } = context.state;
  const { leaseId, readerId } = reader;
  const known = running.participants.get(leaseId);
  if (known?.readerIds.includes(readerId) === true) return fillVacancy(context, running, leaseId);
  // An older SDK responds only once per roll-out, so asking it again would time out.
  if (known !== undefined && known.state !== 'asked' && known.findings === null) return;
  if (!namesOf(running.candidate).touches(reader)) return;
  if (known === undefined && running.candidate.size + running.participants.size >= MAX_ROLLOUT_PARTS)
    return abort(asCluster(context), running, { cause: 'silent', detail: 'check', leaseId });
  const joinCount = running.rollout.joinCount + 1;
  const participant = known ?? { ...ASKED, joinNumber: joinCount, readerIds: [] };
  const state = isCanary(participant) ? 'applying' : 'asked';
  const readerIds = [...participant.readerIds, readerId];
  rollouts.setParticipants(running, [[leaseId, { ...participant, state, readerIds }]]);
  rollouts.update(running, { joinCount });
  if (state === 'applying') enterPhase(context, running, { phase: 'stage' });
}

/** Handles an instance that closed its session or last reader (`isClean`), or whose session expired. */
export function leave(context: ApplyContext, running: RunningRollout, leaseId: LeaseId, isClean: boolean): void {
  const participant = running.participants.get(leaseId);
  const { isPlan } = running.rollout;
  // A plan keeps the answers that it has, and lists an instance that crashed as silent.
  if (participant === undefined || (isPlan && (!isClean || participant.state !== 'asked'))) return;
  // The candidate may have crashed the instance.
  if (!isClean && participant.state !== 'accepted')
    return abort(asCluster(context), running, { cause: 'sessionExpired', leaseId });
  context.state.rollouts.setParticipants(running, [[leaseId, null]]);
  if (isCanary(participant)) replaceCanary(context, running, [leaseId, participant]);
  else if (running.rollout.instanceCount === 0 && running.rollout.vacancies.length === 0 && !isPlan)
    abort(asCluster(context), running, { cause: 'instancesLeft' });
}

/** Removes participants that may no longer read the settings. Any canaries among them are replaced. */
export function dismiss(context: ApplyContext, running: RunningRollout, leaseIds: readonly LeaseId[]): void {
  if (leaseIds.length === 0) return;
  const { canaryCount, plan, stage, isPlan } = running.rollout;
  context.state.rollouts.setParticipants(
    running,
    leaseIds.map((leaseId) => [leaseId, null]),
  );
  const present = plan.stages[stage - 1];
  if (present !== undefined && running.rollout.canaryCount < canaryCount) {
    addCanaries(context, running, canariesOfStage(context, running, present));
    enterPhase(context, running, { phase: 'stage' });
  }
  const remaining = present === undefined ? running.rollout.instanceCount : running.rollout.canaryCount;
  if (remaining === 0 && !isPlan) abort(asCluster(context), running, { cause: 'instancesLeft' });
}

function replaceCanary(context: ApplyContext, running: RunningRollout, [leaseId, closed]: Entry): void {
  const { state } = context;
  const closedCount = running.rollout.closedCount + 1;
  const relapseCount = running.rollout.relapseCount + Number(closed.isRenewal);
  const counted = { ...running.rollout, closedCount };
  const { canaryCount, vacancies } = counted;
  const giveUp = (): void =>
    abort(asCluster(context), running, { cause: 'instancesLeft', detail: `${closedCount}`, leaseId });
  let next: Entry | null;
  if (context.behaviour < SINCE.vacancies) {
    next = isSuspect(counted) ? null : replacementOf(state, running, leaseId);
    if (isSuspect(counted) || (canaryCount === 0 && next === null)) return giveUp();
  } else {
    if (closed.isRenewal && relapseCount >= canaryCount) return giveUp();
    const identity = identityOf(state, leaseId);
    next = replacementOf(
      state,
      running,
      leaseId,
      (entry) =>
        (entry[1].joinNumber > 0 || !isSuspect(counted)) &&
        (entry[1].isAffected || !closed.isAffected) &&
        identityOf(state, entry[0]) === identity &&
        isReady(context, entry),
    );
    const open = adjustVacancies(vacancies, { identity, leaseId, count: 1 });
    if (next === null) enterPhase(context, running, { phase: 'stage', vacancies: open });
  }
  state.rollouts.update(running, { closedCount, relapseCount });
  if (next !== null) appointReplacement(context, running, next);
}

/** Makes the participant replace a canary that shut down, if it has accepted the candidate and finished starting. */
export function fillVacancy(context: ApplyContext, running: RunningRollout, leaseId: LeaseId): void {
  const { state } = context;
  const { vacancies } = running.rollout;
  const participant = running.participants.get(leaseId);
  const vacancy = vacancies.find(({ identity }) => identity === identityOf(state, leaseId));
  if (vacancy === undefined || participant?.state !== 'accepted' || !participant.isAffected) return;
  if (participant.joinNumber === 0 && isSuspect(running.rollout)) return;
  if (!isReady(context, [leaseId, participant]) || !isEligible(state, running, leaseId)) return;
  state.rollouts.update(running, { vacancies: adjustVacancies(vacancies, { ...vacancy, count: -1 }) });
  appointReplacement(context, running, [leaseId, participant]);
}

/**
 * Stops waiting for replacement canaries. The stage continues with fewer, as after a scale-down. The roll-out aborts
 * instead if the candidate is suspect, or if an identity with a vacancy has no canary left.
 */
export function giveUpVacancies(context: ApplyContext, running: RunningRollout): void {
  for (const vacancy of running.rollout.vacancies) appointSuccessors(context, running, vacancy);
  const { vacancies, closedCount, renewedCount } = running.rollout;
  const canaries = [...running.participants].filter(([, participant]) => isCanary(participant));
  const tried = new Set(canaries.map(([leaseId]) => identityOf(context.state, leaseId)));
  const fatal = vacancies.findLast(({ identity }) => isSuspect(running.rollout) || !tried.has(identity));
  if (fatal === undefined) return enterPhase(context, running, { phase: 'stage', vacancies: [] });
  const detail = `${closedCount - renewedCount}`;
  abort(asCluster(context), running, { cause: 'instancesLeft', detail, leaseId: fatal.leaseId });
}

/**
 * Fills a vacancy with new instances of the same name, even unaffected ones. New code may no longer read the keys, but
 * its instances still show that a deploy shut the canaries down.
 */
function appointSuccessors(context: ApplyContext, running: RunningRollout, vacancy: Vacancy): void {
  const { state } = context;
  const name = state.instances.reader.lastKnown(vacancy.leaseId)?.name;
  const isSuccessor = ([leaseId, { state: role, joinNumber }]: Entry): boolean =>
    role === 'accepted' &&
    joinNumber > 0 &&
    identityOf(state, leaseId) === vacancy.identity &&
    name !== undefined &&
    state.instances.get(leaseId)?.name === name &&
    isEligible(state, running, leaseId);
  const successors = [...running.participants]
    .filter((entry) => isSuccessor(entry) && isReady(context, entry))
    .sort(([, one], [, other]) => other.joinNumber - one.joinNumber)
    .slice(0, vacancy.count);
  for (const entry of successors) appointReplacement(context, running, entry);
}

function appointReplacement(context: ApplyContext, running: RunningRollout, [leaseId, participant]: Entry): void {
  const canary: Participant = { ...participant, isRenewal: participant.joinNumber > 0 };
  addCanaries(context, running, [[leaseId, canary]]);
  // Restart the stage, so that the new canary gets the full bake time.
  enterPhase(context, running, {
    phase: 'stage',
    renewedCount: running.rollout.renewedCount + Number(canary.isRenewal),
  });
}

/** Adds the count of `change` to the vacancies of its identity. */
function adjustVacancies(vacancies: readonly Vacancy[], change: Vacancy): readonly Vacancy[] {
  const count = change.count + (vacancies.find(({ identity }) => identity === change.identity)?.count ?? 0);
  const others = vacancies.filter(({ identity }) => identity !== change.identity);
  return count === 0 ? others : [...others, { ...change, count }];
}

import type { InstanceInfo, RolloutAbort as WireAbort, RolloutStatus, RolloutSummary } from '@latchkey/contracts';
import {
  CONFIG_PREFIX,
  type LeaseId,
  type Participant,
  type Rollout,
  type RolloutAbort,
  type StateReader,
} from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import { findingWarnings } from '../settings/warning-text.js';
import { instanceOf } from '../../wire/wire-instance.js';
import { textOfBytes } from '../../wire/key-text.js';
import { shownReason } from './shown-reason.js';

export const MAX_LISTED_PARTICIPANTS = 200;
/** The order in which participants are listed: those that the roll-out waits for come first. */
const LISTED_STATES: readonly Participant['state'][] = ['asked', 'applying', 'canary', 'accepted'];
/** Stands in for the instance of a client that reports without having registered. */
const UNNAMED: InstanceInfo = { name: '', host: '', pid: 0, version: '', labels: {} };

export const namespaceOfPrefix = (prefix: string): string => textOfBytes(prefix.slice(CONFIG_PREFIX.length, -1));

export const describedSession = (reader: StateReader, lease: LeaseId): InstanceInfo & { readonly lease: string } => ({
  ...(instanceOf(reader, lease) ?? UNNAMED),
  lease,
});

export function rolloutSummary(reader: StateReader, rollout: Rollout, may: Guard['may']): RolloutSummary {
  const { id, phase, stage, keyCount, startedAtMs, phaseSinceMs, revision, plan, abort } = rollout;
  const { instanceCount, acceptedCount, canaryCount, appliedCount } = rollout;
  const endedBy = rollout.endedBy === null ? null : textOfBytes(rollout.endedBy);
  return {
    id,
    namespace: namespaceOfPrefix(rollout.prefix),
    phase,
    stage,
    stages: plan.stages.map(({ size, isPercentage }) => (isPercentage ? (`${size}%` as const) : size)),
    bakeMs: plan.bakeMs,
    timeoutMs: plan.timeoutMs,
    labels: Object.fromEntries(plan.labels.map(([name, value]) => [name, textOfBytes(value)])),
    keys: rollout.keys.map(textOfBytes),
    keyCount,
    author: textOfBytes(rollout.author),
    comment: textOfBytes(rollout.comment),
    startedAtMs,
    phaseSinceMs,
    instanceCount,
    acceptedCount,
    canaryCount,
    appliedCount,
    revision,
    abort:
      abort === null
        ? null
        : wireAbort({ ...abort, detail: detailOf(reader, rollout, abort, may) }, plan.timeoutMs, endedBy),
    endedBy,
  };
}

function detailOf(
  reader: StateReader,
  rollout: Rollout,
  { cause, detail, instance }: RolloutAbort,
  may: Guard['may'],
): string {
  if (cause === 'warning')
    return findingWarnings(rollout)
      .map(({ message }) => message)
      .join('. ');
  if (instance === null || (cause !== 'rejected' && cause !== 'applyFailed' && cause !== 'unhealthy'))
    return textOfBytes(detail);
  return shownReason(reader, { leaseId: instance.leaseId, reason: detail, audience: rollout.audience }, may);
}

export function rolloutStatus(reader: StateReader, rollout: Rollout, nowMs: number, may: Guard['may']): RolloutStatus {
  const running = reader.rollouts.running.get(rollout.prefix);
  const participants = running?.rollout.id === rollout.id ? [...running.participants] : [];
  const listed = LISTED_STATES.flatMap((wanted) => participants.filter(([, { state }]) => state === wanted));
  const instances = listed
    .slice(0, MAX_LISTED_PARTICIPANTS)
    .map(([leaseId, { state }]) => ({ ...describedSession(reader, leaseId), state }));
  return { ...rolloutSummary(reader, rollout, may), nowMs, instances };
}

function wireAbort(
  { cause, detail, instance: stored }: RolloutAbort,
  timeoutMs: number,
  endedBy: string | null,
): WireAbort {
  const instance =
    stored === null
      ? null
      : { lease: stored.leaseId, name: textOfBytes(stored.name), host: textOfBytes(stored.host), pid: stored.pid };
  const who = instance?.name
    ? `${instance.name} (${instance.host}, pid ${instance.pid})`
    : `session ${instance?.lease}`;
  return {
    cause,
    message: abortMessage(cause, {
      who: cause === 'operator' ? (endedBy ?? '') : who,
      detail,
      timeoutMs,
    }),
    instance,
  };
}

function abortMessage(
  cause: RolloutAbort['cause'],
  { who, detail, timeoutMs }: { readonly who: string; readonly detail: string; readonly timeoutMs: number },
): string {
  const because = detail === '' ? '' : `: ${detail}`;
  switch (cause) {
    case 'rejected':
      return `${who} rejected the change${because}`;
    case 'applyFailed':
      return `${who} could not apply the change${because}`;
    case 'unhealthy':
      return `${who} is unhealthy${because}`;
    case 'silent': {
      const missing =
        detail === 'check' ? 'answer the check' : detail === 'stage' ? 'apply the change' : 'report its health';
      return `${who} did not ${missing} within ${timeoutMs / 1_000} s; it may have crashed or stalled`;
    }
    case 'sessionExpired':
      return `${who} crashed or lost the cluster: its session expired`;
    case 'instancesLeft':
      if (detail === '') return 'the instances that could try the change have shut down';
      return detail === '1'
        ? `the canary ${who} shut down, and no instance could replace it`
        : `${detail} canaries of one stage shut down, the last being ${who}; the change may be the cause`;
    case 'overwritten':
      return `${detail} was changed by another write`;
    case 'schemaChanged':
      return `the schema of ${detail === '' ? 'the namespace' : `${detail}*`} was changed`;
    case 'lockLost':
      return `lock ${detail} was no longer held at the promotion`;
    case 'warning':
      return `it is strict, and the check warned: ${detail}`;
    case 'authorRevoked':
      return 'its author may no longer write the namespace';
    case 'operator':
      return `aborted on request${who && ` of ${who}`}${because}`;
  }
}

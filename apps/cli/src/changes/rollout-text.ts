import type { ConfigWarning, RolloutStatus, RolloutSummary } from '@latchkey/sdk';
import { formatDuration, instanceText } from '@latchkey/text';
import { printable } from '../output/printable.js';
import { shellWord } from '../output/shell-word.js';

const MAX_NAMED = 3;
const SECOND_MS = 1_000;

type Address = Pick<RolloutSummary, 'namespace' | 'id'>;

export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** As in "a, b, c and 5 more". */
export function firstOf(names: readonly string[], total: number = names.length): string {
  const named = names.slice(0, MAX_NAMED);
  return named.join(', ') + (total > named.length ? ` and ${total - named.length} more` : '');
}

/** Instances also accept a value that they never see. */
export function acceptedText(count: number, warnings: readonly ConfigWarning[]): string {
  const fleet = counted(count, 'instance');
  const codes = [...new Set(warnings.map(({ code }) => code))];
  if (codes.some((code) => ['SHADOWED', 'UNUSED', 'STILL_REJECTED', 'NO_EFFECT'].includes(code)))
    return `seen by ${fleet}, but not in full effect (${codes.join(', ')})`;
  return `accepted by ${fleet}${codes.length === 0 ? '' : ` with warnings (${codes.join(', ')})`}`;
}

export const rolloutCommand = (action: string, { namespace, id }: Address): string =>
  `latchkey rollout ${action} ${printable(shellWord(namespace))} ${id}`;

export const followAdvice = (address: Address): string =>
  `  follow it: ${rolloutCommand('status', address)} --watch\n  abort it:  ${rolloutCommand('abort', address)}`;

export const titleOf = ({ id, namespace, stages }: RolloutSummary): string =>
  `${stages.length === 0 ? 'check' : 'roll-out'} ${id} of ${namespace}`;

/** What is changed, and by which plan. */
export function headline(rollout: RolloutSummary): string {
  const { keys, keyCount, stages, bakeMs, labels } = rollout;
  const pairs = Object.entries(labels).map(([name, value]) => `${name}=${value}`);
  const first = pairs.length === 0 ? '' : `, first on ${pairs.join(',')}`;
  const plan = stages.length === 0 ? '' : `; stages ${stages.join(',')}, bake ${formatDuration(bakeMs)}${first}`;
  return printable(`${titleOf(rollout)}: ${firstOf(keys, keyCount)}${plan}`);
}

export const positionOf = ({ stage, stages }: RolloutSummary): string =>
  stage === 0 ? 'the check' : `stage ${stage} of ${stages.length}`;

/** @param ageMs how long ago the status was read */
export function phaseText(status: RolloutStatus, ageMs: number = 0): string {
  const { instanceCount, acceptedCount, canaryCount, appliedCount } = status;
  const fleet = counted(instanceCount, 'instance');
  switch (status.phase) {
    case 'check':
      return `check: accepted by ${acceptedCount} of ${fleet}${awaited(status, 'asked', instanceCount - acceptedCount)}`;
    case 'stage':
      if (appliedCount === 0 && canaryCount === 0)
        return `${positionOf(status)}: waiting for an instance to replace a canary that shut down`;
      return `${positionOf(status)}: applied on ${appliedCount} of ${fleet}${awaited(status, 'applying', canaryCount - appliedCount)}`;
    case 'bake':
      return `${positionOf(status)}: baking on ${canaryCount} of ${fleet}, ${bakeLeft(status, ageMs)}`;
    case 'promoted':
      if (instanceCount === 0)
        return `no running instance reads this with live(); stored unchecked as revision ${status.revision}`;
      if (status.endedBy === null)
        return `${acceptedText(instanceCount, status.warnings ?? [])}, and stored as revision ${status.revision}`;
      return printable(
        `promoted by hand${status.endedBy && ` (${status.endedBy})`} before ${positionOf(status)} had finished, ` +
          `when ${appliedCount} of ${fleet} had applied it; stored as revision ${status.revision}`,
      );
    case 'aborted':
      return printable(`aborted during ${positionOf(status)}: ${status.abort?.message}`);
  }
}

/** @param status the last one of a check or stage that has since succeeded */
export const passedText = (status: RolloutStatus): string =>
  status.stage === 0
    ? `check: accepted by ${counted(status.instanceCount, 'instance')}`
    : `${positionOf(status)}: healthy on ${status.canaryCount} of ${counted(status.instanceCount, 'instance')}`;

function awaited({ instances }: RolloutStatus, state: 'asked' | 'applying', count: number): string {
  const names = instances.filter((each) => each.state === state).map(instanceText);
  return names.length === 0 ? '' : printable(`; waiting for ${firstOf(names, count)}`);
}

function bakeLeft({ phaseSinceMs, bakeMs, nowMs }: RolloutStatus, ageMs: number): string {
  const leftMs = phaseSinceMs + bakeMs - nowMs - ageMs;
  if (leftMs > 0) return `${formatDuration(Math.ceil(leftMs / SECOND_MS) * SECOND_MS)} left`;
  return 'waiting for health reports';
}

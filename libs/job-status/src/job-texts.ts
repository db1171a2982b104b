// What the CLI and the dashboard both say about jobs, and the times that both accept.
import { CronKeys, type Requester } from '@latchkey/contracts';
import { instanceText } from '@latchkey/text';
import { ControlError } from './control-store.js';
import type { JobStatus } from './cron/cron-status.js';
import type { JobEvent, JobRun } from './cron/job-events.js';
import { ENDINGS } from './cron/outcomes.js';
import { timeText } from './cron/schedules.js';

const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:(\.\d{1,3})0*)?)? ?(?:Z|([+-]\d\d)(?::?(\d\d))?)$/i;

/**
 * Reads a time in ISO 8601. It needs an offset, because the caller, the replicas and the job can each have another zone.
 * @throws ControlError
 */
export function parseFireTime(text: string): Date {
  const [, day, minute, second = ':00', fraction = '', hours = '+00', minutes = '00'] = TIME.exec(text.trim()) ?? [];
  if (day === undefined)
    throw new ControlError(
      'INVALID_ARGUMENT',
      `the fire time "${text}" must have a date, a time and an offset, as in 2025-03-01T03:00:00Z or 2025-03-01T04:00+01:00`,
    );
  const local = `${day}T${minute}${second}`;
  const time = new Date(`${local}${fraction}${hours}:${minutes}`);
  // `Date` turns 30 February into a day in March.
  if (Number.isNaN(time.getTime()) || timeText(Date.parse(`${local}Z`)) !== `${local}Z`)
    throw new ControlError('INVALID_ARGUMENT', `the fire time "${text}" does not exist`);
  return time;
}

/** As in `by ada: the bank is down`. */
export const requesterText = ({ author, comment }: Requester): string => `by ${author}${comment ? `: ${comment}` : ''}`;

/** The job's problems, and why its state may be incomplete. */
export function warningsOf({ name, problems, lastRun }: JobStatus): readonly string[] {
  const messages = problems.map(({ message }) => message);
  if (lastRun?.outcome !== 'unrecorded') return messages;
  const cause = `its role or yours lacks the key ${new CronKeys(name).records}`;
  return [...messages, `${name} shows only its last fire time: ${cause}`];
}

/** The state as people read it. */
export const stateText = ({ state, retrying }: JobStatus): string =>
  retrying && state === 'running' ? 'retrying' : state;

/** When a replica next calls the job. A retry that waits comes before the next fire time, or holds it up. */
export const nextRunMs = ({ retrying, nextFireTimeMs, paused, replicaCount }: JobStatus): number | null =>
  paused === null && replicaCount > 0 ? (retrying?.atMs ?? nextFireTimeMs) : null;

/** What an entry of the history is called. */
export const eventText = (event: JobEvent): string =>
  event.kind === 'run' ? event.outcome : 'dismissed' in event ? 'dismissed' : event.kind;

function retryText({ name, retrying, paused, lastRun }: JobStatus): string | null {
  if (!retrying) return null;
  const { fireTimeMs, attempt, attempts, atMs } = retrying;
  const when = atMs === null ? 'is running' : paused ? 'waits for the pause to end' : `is due at ${timeText(atMs)}`;
  const cause = lastRun?.retry && lastRun.error ? `, after ${lastRun.error}` : '';
  return `${name} is retrying ${timeText(fireTimeMs)}: attempt ${attempt} of ${attempts} ${when}${cause}`;
}

/** The controls and the retry that are in force. */
export function controlNotesOf(job: JobStatus): readonly string[] {
  const { name, paused, requested, unresolved } = job;
  return [
    retryText(job),
    unresolved?.length ? `${name} needs attention until you rerun or dismiss each failed or missed fire time` : null,
    paused && `${name} was paused at ${timeText(paused.atMs)} ${requesterText(paused)}`,
    requested && `${name} has yet to start a run requested at ${timeText(requested.atMs)} ${requesterText(requested)}`,
  ].filter((note) => note !== null);
}

const OFF_SCHEDULE = 'not one of its fire times';

/** As in `the run of invoices for 2025-03-01T03:00:00Z on billing@web-1[7]`. */
export function runText(name: string, { fireTimeMs, instance, isOffSchedule }: JobRun): string {
  const where = instance ? ` on ${instanceText(instance)}` : '';
  return `the run of ${name} for ${timeText(fireTimeMs)}${isOffSchedule ? ` (${OFF_SCHEDULE})` : ''}${where}`;
}

export function outcomeText(name: string, run: JobRun): string {
  const { outcome, endedAtMs, error } = run;
  const hang = outcome === 'timedOut' && endedAtMs === null ? ', and has not returned' : '';
  return `${runText(name, run)} ${ENDINGS[outcome] ?? outcome}${hang}${error ? `: ${error}` : ''}`;
}

/** What an entry of the history has besides its kind, first time and instance. */
export function detailsOf(event: JobEvent): readonly string[] {
  if ('author' in event) return [requesterText(event)];
  if (event.kind !== 'run')
    return [
      event.lastFireTimeMs > event.fireTimeMs && `and all up to ${timeText(event.lastFireTimeMs)}`,
      event.dismissed && requesterText(event.dismissed),
    ].filter((detail) => typeof detail === 'string');
  const { attempt, interruptedBy, outcome, request, retry, error } = event;
  return [
    retry && (retry.attempt > 1 || outcome === 'failed') && `attempt ${retry.attempt} of ${retry.attempts}`,
    attempt > 1 && (retry ? `after crash ${attempt - 1}` : `attempt ${attempt}`),
    outcome === 'interrupted' && (interruptedBy === 'stop' ? 'its replica stopped' : 'it lost its lock'),
    event.isOffSchedule && OFF_SCHEDULE,
    request && `requested ${requesterText(request)}`,
    error,
  ].filter((detail) => typeof detail === 'string');
}

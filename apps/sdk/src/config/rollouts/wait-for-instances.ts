import { DEFAULT_ROLLOUT_TIMEOUT_MS, type ReaderStatus, type ResultOf } from '@latchkey/contracts';
import { brandError } from '../../errors/error-brand.js';
import { InvalidArgumentError, LatchkeyError } from '../../errors/latchkey-error.js';
import { CHECKED_LATER, optionCheck, SIGNAL, FLAG } from '../../options/option-checks.js';
import { historyChangedError } from '../../watch/history-guard.js';
import type { ConfigParts } from '../config-parts.js';
import { poll } from './poll.js';

/** How many instances an error message names. The error's `instances` has all of them. */
const MAX_NAMED_INSTANCES = 3;

/** `instances` has an entry for each `live` object, so one process may appear several times. */
export type ConfigStatus = { readonly revision: number; readonly instances: readonly ReaderStatus[] };

export type WaitForInstancesOptions = {
  /** Default: 10 seconds. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Succeeds if only instances that are still starting, as during a deploy, are `behind` when the time runs out. */
  readonly allowStarting?: boolean;
  /** A longer limit for instances that have started, whose `apply` hook may still be running. Default: `timeoutMs`. */
  readonly applyTimeoutMs?: number;
  /** Ends that longer wait once an instance's process has not responded for this long. Default: no limit. */
  readonly maxSilenceMs?: number;
};

/**
 * - `rejected`: its validator or its `apply` hook refused the value.
 * - `silent`: it had not accepted the value when the time ran out.
 * - `gone`: its session expired before it accepted the value, which may have crashed it. One that shuts down does not count.
 */
export type NotAcceptedProblem = 'rejected' | 'silent' | 'gone';

const checkOptions = optionCheck<WaitForInstancesOptions>('config.waitForInstances', {
  timeoutMs: CHECKED_LATER,
  signal: SIGNAL,
  allowStarting: FLAG,
  applyTimeoutMs: CHECKED_LATER,
  maxSilenceMs: CHECKED_LATER,
});

/** A write is stored, but the listed instances do not use it. */
export class NotAcceptedError extends LatchkeyError {
  override readonly name = 'NotAcceptedError';

  constructor(
    readonly revision: number,
    readonly problem: NotAcceptedProblem,
    readonly instances: readonly ReaderStatus[],
  ) {
    // Without hosts, because frameworks send a message to the application's callers.
    const message = notAcceptedText({ revision, problem, instances }, ({ name }) => name);
    super('NOT_ACCEPTED', message, { details: { revision, problem } });
  }
}
brandError(NotAcceptedError, 'NotAcceptedError');

export async function waitForInstances(
  parts: ConfigParts,
  write: { readonly namespace: string; readonly revision: number },
  given: WaitForInstancesOptions,
): Promise<ConfigStatus> {
  const options = checkOptions(given);
  const { timeoutMs = DEFAULT_ROLLOUT_TIMEOUT_MS, signal, allowStarting = false, applyTimeoutMs = timeoutMs } = options;
  const { maxSilenceMs = Infinity } = options;
  // Without a revision, the node would list the readers of other writes too.
  if (write.revision === undefined) throw invalid('revision', 'must be the revision of a write');
  for (const [field, ms] of Object.entries({ timeoutMs, applyTimeoutMs, maxSilenceMs }))
    if (typeof ms !== 'number' || !(ms >= 0)) throw invalid(field, 'must be a number from 0');
  const { clock, history } = parts.watches;
  const { epoch } = history;
  const startedAtMs = clock.nowMs();
  const read = (): Promise<ResultOf<'configStatus'>> => parts.requests.call({ op: 'configStatus', ...write });
  const statuses = poll(parts, read, { maxOutageMs: timeoutMs, signal });
  for (let behind: readonly ReaderStatus[] = []; ;) {
    const { expired = [], ...status } = (await statuses.next()).value;
    // A recreated cluster knows neither the write nor the instances, which would pass for a clean stop of them all.
    if (history.epoch !== epoch) throw historyChangedError();
    const rejected = status.instances.filter(({ state }) => state === 'rejected');
    if (rejected.length > 0) throw new NotAcceptedError(write.revision, 'rejected', rejected);
    const gone = behind.filter(({ lease }) => expired.includes(lease));
    if (gone.length > 0) throw new NotAcceptedError(write.revision, 'gone', gone);
    behind = status.instances.filter(({ state }) => state === 'behind');
    if (behind.length === 0) return status;
    if (clock.nowMs() < startedAtMs + timeoutMs) continue;
    const silent = behind.filter(({ revision }) => !allowStarting || revision > 0);
    if (silent.length === 0) return status;
    const hung = silent.filter(({ silentMs = 0 }) => silentMs > maxSilenceMs);
    if (hung.length > 0) throw new NotAcceptedError(write.revision, 'silent', hung);
    if (silent.every(({ revision }) => revision > 0) && clock.nowMs() < startedAtMs + applyTimeoutMs) continue;
    throw new NotAcceptedError(write.revision, 'silent', silent);
  }
}

export function notAcceptedText(
  { revision, problem, instances }: Pick<NotAcceptedError, 'revision' | 'problem' | 'instances'>,
  nameOf: (instance: ReaderStatus) => string,
): string {
  const named = instances.slice(0, MAX_NAMED_INSTANCES).map((each) => `${nameOf(each)} ${describe(each, problem)}`);
  const rest = instances.length > named.length ? [`and ${instances.length - named.length} more`] : [];
  return `revision ${revision} is stored, but ${[...named, ...rest].join('; ')}`;
}

function describe({ reason }: ReaderStatus, problem: NotAcceptedProblem): string {
  const what = {
    rejected: `rejected it: ${reason}`,
    silent: 'did not accept it in time',
    gone: 'disappeared before accepting it',
  };
  return what[problem];
}

const invalid = (field: string, problem: string): InvalidArgumentError =>
  new InvalidArgumentError(`${field} ${problem}`, { details: { field } });

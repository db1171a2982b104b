// One call of a job's function, as a pure state machine. `cron-run.ts` feeds it events and carries out its effects.
import type { RunEnd } from '@latchkey/job-status';
import { UnavailableError } from '../errors/latchkey-error.js';
import { timeOf } from './missed-runs.js';

/** How long a function gets to return after an operator has taken its lock, and after any other loss. */
const GRACE_MS = { unlocked: 1_000, sessionLost: 10_000 };
/** A stop this soon after an uncaught exception is a crash, or a run that causes them would be repeated without end. */
const UNCAUGHT_MS = 30_000;

export type RunState = Readonly<{
  job: Readonly<{ name: string; timeoutMs: number | undefined }>;
  fireTimeMs: number;
  nextFireMs: number;
  /** It has outlasted its session and its grace, and the replica still waits for it. */
  isStray?: boolean;
  stop?: 'stop' | 'crash';
  /** The job itself has been stopped, and not only the application around it. */
  shouldMove?: true;
  uncaughtAtMs?: number;
  timedOutAtMs?: number;
  isHandedOver?: true;
  isSaveRefused?: true;
  /** Other work waits for it. */
  isInTheWay?: true;
  /** Set once the function has settled. */
  end?: RunEnd;
}>;

type Timer = 'timeout' | 'releaseIsOld' | keyof typeof GRACE_MS;
type Settled = 'returned' | 'threw' | 'threwBeforeStop';
type Uncalled = 'startCutShort' | 'givenUp' | 'skippedBySubscriber';
type Notice = 'uncaught' | 'shutdown' | 'stopping' | 'closing' | 'saving' | 'saveRefused' | 'lockEnded' | 'wanted';

/** Each event carries the facts that others own, so the order in which they report a change does not matter. */
export type RunEvent = Readonly<{
  type: 'started' | 'tick' | Notice | Timer | Settled;
  nowMs: number;
  lock: 'held' | 'released' | 'lost';
  /** Whether the lock has ended, but not the session. */
  isUnlocked: boolean;
  /** It uses checkpoints, its signal has not aborted, and its client is open. */
  canMove: boolean;
}>;

export type RunEffect = Readonly<
  | { type: 'timer'; event: Timer; ms: number }
  | { type: 'tickLater' | 'makeWayAtNextFireTime' | 'detach' | 'abandon' }
  | { type: 'warn' | 'error'; message: string }
  | { type: 'abort'; reason: Error }
  | { type: 'note'; note: Omit<RunEnd, 'outcome'> }
  | { type: 'showStuck'; fireTimeMs: number | null }
>;

type Step = readonly [RunState, ...RunEffect[]];

export function step(run: RunState, event: RunEvent): Step {
  switch (event.type) {
    case 'started':
      return [run, ...afterTimeoutMs(run, 'timeout'), { type: 'tickLater' }];
    case 'tick':
      return event.lock === 'lost' ? [run] : [run, overdueCheck(run, event)];
    case 'uncaught':
      return [{ ...run, uncaughtAtMs: event.nowMs }];
    case 'shutdown':
      return stopBegan(run, event);
    case 'stopping':
      return stopBegan({ ...run, shouldMove: true }, event);
    case 'saving':
      return handOver(run, event);
    case 'saveRefused':
      return [event.lock === 'released' ? run : { ...run, isSaveRefused: true }];
    case 'timeout':
      return event.lock === 'lost' || run.isHandedOver ? [run] : timeOut(run, event);
    case 'lockEnded':
      // A function that has released its lock has not been asked to stop.
      if (event.lock === 'released') return [run, ...afterTimeoutMs(run, 'releaseIsOld')];
      return run.job.timeoutMs ? [run, { type: 'makeWayAtNextFireTime' }, grace(event)] : [run, grace(event)];
    case 'releaseIsOld':
      return [run, grace(event)];
    case 'unlocked':
      return abandon(run);
    case 'sessionLost':
      return run.isInTheWay ? abandon(run) : stray({ ...run, isStray: true });
    case 'wanted':
      return run.isStray ? abandon(run) : [{ ...run, isInTheWay: true }];
    case 'closing':
      return detach(run);
    case 'returned':
    case 'threw':
    case 'threwBeforeStop':
      return detach({ ...run, end: endOf(event.type, run, event.lock) });
  }
}

/** Decides every end that a replica stores. */
export function endOf(type: Settled | Uncalled, run: Partial<RunState> = {}, lock?: RunEvent['lock']): RunEnd {
  const { timedOutAtMs, stop, isHandedOver, isSaveRefused } = run;
  if (timedOutAtMs !== undefined) return { outcome: 'failed', timedOutAtMs };
  // A function may return only because its signal aborted, and may throw only because a shutdown has closed its pool.
  if (type === 'startCutShort' || lock === 'lost' || isSaveRefused || isHandedOver || (stop && type === 'threw'))
    return { outcome: 'interrupted', interruptedBy: stop ?? 'lostLock' };
  return { outcome: type === 'returned' ? 'succeeded' : 'failed' };
}

const afterTimeoutMs = ({ job }: RunState, event: Timer): RunEffect[] =>
  job.timeoutMs === undefined ? [] : [{ type: 'timer', event, ms: job.timeoutMs }];

function grace({ isUnlocked }: RunEvent): RunEffect {
  const event = isUnlocked ? 'unlocked' : 'sessionLost';
  return { type: 'timer', event, ms: GRACE_MS[event] };
}

function overdueCheck({ job, fireTimeMs, nextFireMs }: RunState, { nowMs }: RunEvent): RunEffect {
  if (nowMs <= nextFireMs) return { type: 'tickLater' };
  const message = `${job.name} is still running for ${timeOf(fireTimeMs)}, past its fire time ${timeOf(nextFireMs)}`;
  return { type: 'warn', message };
}

function stopBegan(run: RunState, event: RunEvent): Step {
  if (run.stop !== undefined) return handOver(run, event);
  if (event.nowMs - (run.uncaughtAtMs ?? -Infinity) < UNCAUGHT_MS) return handOver({ ...run, stop: 'crash' }, event);
  return handOver({ ...run, stop: 'stop' }, event, { type: 'note', note: { interruptedBy: 'stop' } });
}

/** A run that uses checkpoints loses nothing by moving. Any other may finish here, and its signal does not abort. */
function handOver(run: RunState, { canMove }: RunEvent, ...first: RunEffect[]): Step {
  if (!run.shouldMove || !canMove) return [run, ...first];
  const message = `this replica is stopping, and another will resume ${run.job.name}`;
  return [{ ...run, isHandedOver: true }, ...first, { type: 'abort', reason: new UnavailableError(message) }];
}

function timeOut(run: RunState, { nowMs }: RunEvent): Step {
  const message = `${run.job.name} timed out after ${run.job.timeoutMs} ms`;
  const line = `${message}; its run for ${timeOf(run.fireTimeMs)} keeps the lock until the function returns`;
  const note = { timedOutAtMs: nowMs };
  return [
    { ...run, ...note },
    { type: 'error', message: line },
    { type: 'note', note },
    { type: 'abort', reason: new DOMException(message, 'TimeoutError') },
  ];
}

/** Other replicas go on with the job, and their successes would hide that this one does not. */
function stray(run: RunState): Step {
  const { job, fireTimeMs } = run;
  if (job.timeoutMs !== undefined) return [run];
  const message = `${job.name} does not run on this replica while its run for ${timeOf(fireTimeMs)}, which lost its session, has not returned; restart the process, or set timeoutMs to go on beside such a run`;
  return [run, { type: 'warn', message }, { type: 'showStuck', fireTimeMs }];
}

/** Programs rely on a function not overlapping itself, so only `timeoutMs`, an unlock or a request leads here. */
function abandon(run: RunState): Step {
  const message = `${run.job.name} goes on without its run for ${timeOf(run.fireTimeMs)}, which lost its lock but has not returned`;
  return [...detach(run), { type: 'error', message }, { type: 'abandon' }];
}

function detach(run: RunState): Step {
  const next: Step = [{ ...run, isStray: false }, { type: 'detach' }];
  return run.isStray && !run.job.timeoutMs ? [...next, { type: 'showStuck', fireTimeMs: null }] : next;
}

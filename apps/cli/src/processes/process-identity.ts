import { setTimeout as delay } from 'node:timers/promises';
import { hasProc, powerShell, ps, readProc, startTicksOf } from './process-description.js';

/**
 * Identifies a process by pid and start time. Pids are reused, so a pid alone could lead to signalling an unrelated process.
 */
export type ProcessIdentity = {
  readonly pid: number;
  /** An opaque, system-specific value that is only compared for equality. */
  readonly startTime: string;
};

/** The start time of a live process that the system does not describe, as without both /proc and `ps`. */
const UNKNOWN = 'unknown';
const POLL_MS = 25;

/** Returns the identity of a running process, or null if there is none. A zombie counts as ended. */
export function identityOf(pid: number): ProcessIdentity | null {
  const startTime = hasProc() ? startTimeFromProc(pid) : startTimeWithoutProc(pid);
  return startTime === null ? null : { pid, startTime };
}

/** Returns `unknown` if the pid is in use but the start times cannot be compared. Then neither signal it nor assume that it ended. */
export function stateOf({ pid, startTime }: ProcessIdentity): 'running' | 'ended' | 'unknown' {
  const found = identityOf(pid)?.startTime;
  if (found === undefined) return 'ended';
  if (found === UNKNOWN || startTime === UNKNOWN) return 'unknown';
  if (found === startTime) return 'running';
  // Releases before 0.4 recorded it in the user's language and time zone.
  const usesPs = !hasProc() && process.platform !== 'win32';
  return usesPs && ps(pid, ['lstart'], {})?.replace(/\s+/g, ' ') === startTime ? 'running' : 'ended';
}

export const isRunning = (identity: ProcessIdentity): boolean => stateOf(identity) === 'running';

function startTimeFromProc(pid: number): string | null {
  const ticks = startTicksOf(pid);
  // Ticks count from the boot, so they are unique only together with the boot id.
  return ticks === null ? null : `${readProc('sys/kernel/random/boot_id') ?? ''}/${ticks}`;
}

function startTimeWithoutProc(pid: number): string | null {
  if (process.platform === 'win32') {
    // Checking first saves the slow start of PowerShell.
    if (!canSignal(pid)) return null;
    const startTime = powerShell(`(Get-Process -Id ${pid} -ErrorAction Stop).StartTime.ToFileTimeUtc()`);
    if (startTime !== null) return startTime;
  } else {
    const [state, ...start] = ps(pid, ['state', 'lstart'])?.split(/\s+/) ?? [];
    if (state !== undefined) return state.startsWith('Z') ? null : start.join(' ');
  }
  return canSignal(pid) ? UNKNOWN : null;
}

function canSignal(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Sends a signal; a process that is already gone is no error. */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process has already exited.
  }
}

export type StopSteps = {
  readonly first: NodeJS.Signals;
  readonly graceMs: number;
  /** Sent if the process is still running after `graceMs`. */
  readonly last: NodeJS.Signals;
};

/** Stops a process that is not our child. True when it is gone at the end. */
export async function stopProcess(identity: ProcessIdentity, steps: StopSteps): Promise<boolean> {
  for (const signal of [steps.first, steps.last]) {
    const state = stateOf(identity);
    if (state !== 'running') return state === 'ended';
    signalProcess(identity.pid, signal);
    if (await endedWithin(identity, steps.graceMs)) return true;
  }
  return false;
}

async function endedWithin(identity: ProcessIdentity, limitMs: number): Promise<boolean> {
  const deadline = performance.now() + limitMs;
  while (stateOf(identity) !== 'ended') {
    if (performance.now() >= deadline) return false;
    await delay(POLL_MS);
  }
  return true;
}

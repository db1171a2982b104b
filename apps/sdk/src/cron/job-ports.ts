// What scheduling and running need from a client. `client-adapter.ts` provides it.
import type { CronKeys, JobView, RunEnd } from '@latchkey/job-status';
import type { Mask } from '../jobs/error-text.js';
import type { HeldEntry } from '../locks/held-entry.js';
import type { LockContext } from '../locks/lock-handle.js';
import type { CronDefinition, CronHost } from './cron-definition.js';
import type { Start } from './decision.js';
import type { RunEvent } from './run-machine.js';

export interface JobStorage {
  readonly keys: CronKeys;
  checkAccess(): Promise<void>;
  /** A view that has nothing but the claim. */
  readClaim(): Promise<JobView>;
  /** All records, or only the claim if they are out of reach or if `unlessClaimedMs` is the claimed fire time. */
  read(unlessClaimedMs?: number | null): Promise<JobView>;
  /** Claims the fire time. Resolves to null if the lock was lost or the records have changed. */
  begin(view: JobView, start: Start, entry: HeldEntry): Promise<StoredRun | null>;
}

export interface StoredRun {
  readonly checkpoint?: unknown;
  readonly usesCheckpoints: boolean;
  /** Resolves when no save is in flight. */
  readonly saves?: Promise<unknown> | undefined;
  save(checkpoint: unknown, signal: AbortSignal): Promise<void>;
  /** Stores why the run is about to end, in case its process ends first. Neither this nor `end` rejects. */
  note(note: Omit<RunEnd, 'outcome'>): Promise<void>;
  end(end: RunEnd, error: unknown): Promise<void>;
}

/** The job's lock, during one turn. */
export type Hold = {
  readonly context: LockContext;
  readonly signal: AbortSignal;
  state(): RunEvent['lock'];
  /** Asking ends a session whose time has run out, as after a frozen process, and so aborts the signal. */
  checkSession(): boolean;
  /** Whether the calling code runs under this hold. */
  isCaller(): boolean;
  begin(view: JobView, start: Start): Promise<StoredRun | null>;
};

export type JobScope = {
  readonly host: CronHost;
  readonly job: CronDefinition;
  readonly store: JobStorage;
  readonly presence: { showStuck(fireTimeMs: number | null): void; withdraw(): Promise<void> };
  readonly closing: AbortSignal;
  readonly service?: string | undefined;
  readonly mask?: Mask;
  /** On the client's timers, because a test that steps through fake ones expects only its function's. False if cut short. */
  sleep(ms: number, signal: AbortSignal): Promise<boolean>;
  holdOf(context: LockContext): Hold;
};

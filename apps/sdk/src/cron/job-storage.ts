import type { JobView, RunEnd } from '@latchkey/job-status';
import type { HeldEntry } from '../locks/held-entry.js';
import type { Start } from './decision.js';

export interface JobStorage {
  checkAccess(): Promise<void>;
  /** All records, or only the claim if they are out of reach or if `unlessClaimedMs` is the claimed fire time. */
  read(unlessClaimedMs?: number | null): Promise<JobView>;
  /** Claims the fire time. Resolves to null if the lock was lost or the records have changed. */
  begin(view: JobView, start: Start, entry: HeldEntry): Promise<StoredRun | null>;
}

export interface StoredRun {
  readonly checkpoint?: unknown;
  /** Set by the first save. Resolves when no save is in flight. */
  readonly saves?: Promise<unknown> | undefined;
  save(checkpoint: unknown, signal: AbortSignal): Promise<void>;
  /** Stores why the run is about to end, in case its process ends first. Neither this nor `end` rejects. */
  note(note: Omit<RunEnd, 'outcome'>): Promise<void>;
  end(end: RunEnd, error: unknown): Promise<void>;
}

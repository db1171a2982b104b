// What a node and its thread for the state of jobs send each other.
import type { GroupOptions, KeyRecord, Repair } from '@latchkey/job-status';

export type Subject = { readonly kind: 'job' | 'group'; readonly name: string };

/** A job or group, with what its keys cannot tell. */
export type Observation = Subject & {
  readonly nowMs: number;
  readonly isOverQuota: boolean;
  /** Those of its instances whose main thread is blocked. */
  readonly instances: NonNullable<GroupOptions['instances']>;
  readonly isTooLarge: boolean;
};

/** The records of a subject come first, and may span messages. Its observation ends them. */
export type Item = KeyRecord | Observation;

export type Sample = readonly [metric: string, value: number, label: string];

export type Summary = Subject & {
  readonly needsAttention: boolean;
  /** All of its trouble ends when a replica takes the work over, as in a start or a deploy. */
  readonly lacksOnlyReplica: boolean;
  /** A job that works, but takes longer than its schedule allows. */
  readonly isOnlySlow?: boolean;
  /** Why it needs attention, the most pressing first. Empty if its records cannot be understood. */
  readonly causes: readonly string[];
  /** Absent if it needs no attention, or its records cannot be understood. */
  readonly repair?: Repair;
  readonly samples: readonly Sample[];
};

export type Summarize = (items: readonly Item[]) => Promise<readonly Summary[]>;

// The ordinary keys and locks of a partition group. Members of different releases share them, so fields may only be added.
import type { InstanceInfo } from '../instance.js';
import type { Requester } from './cron-records.js';

/** `count` for partitions that are numbered from '0'; otherwise their `names`. */
export type PartitionSet = { readonly count: number } | { readonly names: readonly string[] };

/** What a member says about itself. Its id is the lease of its session, to which the key is attached. */
export type MemberRecord = {
  readonly instance: InstanceInfo | null;
  /** Whether it has been a member for long enough to take partitions from others. */
  readonly settled: boolean;
  readonly leaving: boolean;
  readonly max: number | null;
  /** Partitions whose handler has thrown. */
  readonly failing: readonly string[];
  /** Partitions whose handler goes on although its signal has aborted. */
  readonly stuck: readonly string[];
  /** Partitions that it owns but has not started, because their last owners crashed. */
  readonly delayed: readonly string[];
  /** The errors of the first failing partitions. */
  readonly errors: readonly { readonly name: string; readonly message: string }[];
  /** Why the cluster refuses this member's requests. */
  readonly refusal: string | null;
  /** Always true. Without it, members of 1.0.0 take this one for one that knows no `FailureRecord` or `MoveRecord`. */
  readonly passesOn?: boolean;
  readonly probation?: ProbationRecord | null;
};

/** A member on which a partition began to fail, and which has not yet shown that it works. */
export type ProbationRecord = {
  /** Balancing gives it partitions only while it has fewer than this. */
  readonly limit: number;
  readonly error: string;
};

/** A partition that keeps failing. An owner writes it to pass the partition on, and sets it to null when it recovers. */
export type FailureRecord = {
  /** How many calls in a row have failed, on any member. */
  readonly failures: number;
  /** The members that have passed it on, the latest last. */
  readonly failedOn: readonly string[];
  /** How long the longest of these calls ran. */
  readonly ranMs: number;
  readonly error: string;
};

/** An operator's move. It keeps balancing away from the partition, and is deleted when that leaves the member `to`. */
export type MoveRecord = Requester & { readonly from: string; readonly to: string };

/** A partition that was running when its owner died. The coordinator writes it; an owner that survives sets it to null. */
export type CrashRecord = {
  /** How many owners in a row have died. */
  readonly deaths: number;
  /** How many partitions, including this one, may have caused all of these deaths. */
  readonly suspects: number;
  /** Its place in the order in which the suspects start. */
  readonly position: number;
  /** How long its next owner waits. The owner sets it to 0 before it starts the handler. */
  readonly delayMs: number;
  /** How often the delay has grown. 0.5.0 derives that from `deaths`. */
  readonly round?: number;
  /** The only suspect has not yet killed an owner while other partitions were safe, so the release may be at fault. */
  readonly isUnproven?: boolean;
};

/** Why a partition is delayed. */
export function describeCrashes({ deaths, suspects, isUnproven }: Omit<CrashRecord, 'position' | 'delayMs'>): string {
  if (suspects !== 1)
    return `it is one of ${suspects} partitions that ran during ${deaths} crashes, hangs or outages, and that now start in turns`;
  return isUnproven === true
    ? `it ran during ${deaths} crashes, hangs or outages, and a late start shows whether they happen without it`
    : `it is the likely cause of ${deaths} crashes or hangs of its owners in a row`;
}

/** The outcome of the coordinator's last evaluation of `names`. */
export type RefreshedRecord = {
  /** The `modRevision` that the key `refresh` had before the evaluation began. */
  readonly revision: number;
  readonly error: string | null;
};

/** The names of a group's locks and keys. All values are JSON. */
export class PartitionKeys {
  readonly coordinatorLock: string;
  /** The start of every key, and of the name of every partition's lock. */
  readonly prefix: string;
  /** Followed by a member's id: the list of names that it should acquire. */
  readonly assigned: string;
  /** The `count` on which all members agree, or null if they use `names`. */
  readonly count: string;
  /** Followed by an escaped name: a `CrashRecord`. */
  readonly crashes: string;
  /** Followed by an escaped name: a `FailureRecord`. */
  readonly failures: string;
  /** Followed by a member's id: a `MemberRecord`. */
  readonly members: string;
  /** Followed by an escaped name: a `MoveRecord`. */
  readonly moves: string;
  /** A `PartitionSet`. */
  readonly names: string;
  /** Writing it asks the coordinator to evaluate `names`. */
  readonly refresh: string;
  /** A `RefreshedRecord`. */
  readonly refreshed: string;
  /** Followed by an escaped name: a checkpoint. It sorts last, so one range has all the other keys. */
  readonly state: string;

  constructor(readonly group: string) {
    this.coordinatorLock = `partitions/${group}`;
    this.prefix = `${this.coordinatorLock}/`;
    this.assigned = `${this.prefix}assigned/`;
    this.count = `${this.prefix}count`;
    this.crashes = `${this.prefix}crashes/`;
    this.failures = `${this.prefix}failures/`;
    this.members = `${this.prefix}members/`;
    this.moves = `${this.prefix}moves/`;
    this.names = `${this.prefix}names`;
    this.refresh = `${this.prefix}refresh`;
    this.refreshed = `${this.prefix}refreshed`;
    this.state = `${this.prefix}state/`;
  }

  lockOf(name: string): string {
    return this.prefix + escapePartitionName(name);
  }

  crashesOf(name: string): string {
    return this.crashes + escapePartitionName(name);
  }

  failuresOf(name: string): string {
    return this.failures + escapePartitionName(name);
  }

  moveOf(name: string): string {
    return this.moves + escapePartitionName(name);
  }

  checkpointOf(name: string): string {
    return this.state + escapePartitionName(name);
  }
}

export const escapePartitionName = (name: string): string => name.replaceAll('%', '%25').replaceAll('/', '%2F');

export const partitionNames = (set: PartitionSet): readonly string[] =>
  'names' in set ? set.names : Array.from({ length: set.count }, (_, index) => String(index));

/**
 * Versions of the rules for decoding and applying a log entry. The first byte of every batch is the behaviour that it
 * was proposed under. Old behaviours stay supported for as long as a log may contain them: a node that replays an old
 * log must reach the same state as the nodes that first applied it.
 *
 * To change the format or the rules, add a number with its reason. Where the code differs, branch on a rule of
 * `rules.ts`.
 *
 * The same numbers are cluster versions. A build treats a batch with an unknown number as malformed and would diverge,
 * so nodes propose under the replicated cluster version, which rises only when every member supports it
 * (docs/operate/upgrading.md).
 */
export const BEHAVIOURS = {
  /**
   * Latchkey 0.1: the semantics of etcd v3, but refuses writes that would make a lock's fencing token repeat or
   * decrease. No release has written a lower number.
   */
  base: 4,
  /** Latchkey 0.2: the replicated cluster version, the quota, and every command with a tag from 24 on. */
  clusterVersion: 5,
  /** Latchkey 0.3: instances, their reports on settings, and roll-outs. */
  fleet: 6,
  /**
   * Latchkey 0.4: plans, instances that join a running roll-out, roll-outs that follow changes of grants, and several
   * batches in one entry.
   */
  plans: 7,
  /** Latchkey 0.6: the record of which source has synced each setting, and syncs of several namespaces at once. */
  sources: 8,
  /** Latchkey 0.7: the revision can jump, and the history before the jump stays readable. */
  jumps: 9,
  /** Also Latchkey 0.7: timed locks, changes of a lease's TTL, and requests for more than 64 locks. */
  timedLocks: 9,
  /** Also Latchkey 0.7: the record of which revisions are steps of one sync. */
  syncSteps: 9,
  /** Latchkey 2.0: logins; locks and elections go on in a margin above the quota, a leader's start is stored, and syncs pass roll-outs. */
  release2: 10,
} as const;

export type Behaviour = (typeof BEHAVIOURS)[keyof typeof BEHAVIOURS];

/** The newest behaviour, and cluster version, that this build supports. */
export const CURRENT_BEHAVIOUR = BEHAVIOURS.release2;

/** The version of a cluster that has never raised it: that of Latchkey 0.1. */
export const BASE_CLUSTER_VERSION = BEHAVIOURS.base;

export const isBehaviour = (number: number | undefined): number is Behaviour =>
  number !== undefined && number >= BEHAVIOURS.base && number <= CURRENT_BEHAVIOUR;

/**
 * Numbers of the ways in which an entry is read and applied. The first byte of every batch is the number it was proposed
 * under, and it is applied as that number says for as long as a log may hold it: a node that starts from an old log must
 * come to the same state as the nodes that applied it when it was new.
 *
 * A change of format or of behaviour adds a number with its reason, and the code asks for it where the ways part.
 *
 * The same numbers are cluster versions. A build takes a batch with an unknown number for malformed and would diverge, so nodes
 * propose under the replicated cluster version, which rises only when every member supports it (docs/operate/upgrading.md).
 */
export const BEHAVIOURS = {
  /** Semantics of etcd v3, and refusals for what would give two holders of a lock the same or a falling token. */
  first: 1,
  /**
   * What one command reads is limited (`read-budget.ts`). A single transaction could read all keys a thousand times, and so take
   * the memory of all nodes, again whenever they started.
   */
  limitedReads: 2,
  /**
   * What the answers kept for all sessions hold is limited (`Sessions.forgetLargest`). A small request can be answered with 16 MiB,
   * and each session may keep as much: a hundred of them made checkpoints of gigabytes, which a node that starts has to hold.
   */
  limitedAnswers: 3,
  /**
   * A lease that is in a queue under both spellings of its key removes both entries at once. Before, it kept the lock
   * through the second one, although it had released it.
   */
  leavesWithBothKeys: 4,
  /** Latchkey 0.2: the replicated cluster version, the quota, and every command with a tag from 24 on. */
  clusterVersion: 5,
  /** Latchkey 0.3: instances, their reports on settings, and roll-outs. */
  fleet: 6,
  /** Latchkey 0.4: plans, instances that join a running roll-out, and roll-outs that follow changes of grants. */
  plans: 7,
} as const;

export type Behaviour = (typeof BEHAVIOURS)[keyof typeof BEHAVIOURS];

/** The newest behaviour, and cluster version, that this build supports. */
export const CURRENT_BEHAVIOUR = BEHAVIOURS.plans;

/** The version of a cluster that has never raised it: that of Latchkey 0.1. */
export const BASE_CLUSTER_VERSION = BEHAVIOURS.leavesWithBothKeys;

export const isBehaviour = (number: number | undefined): number is Behaviour =>
  number !== undefined && number >= BEHAVIOURS.first && number <= CURRENT_BEHAVIOUR;

import { BEHAVIOURS } from './behaviour-flags.js';

/**
 * The behaviour from which `apply` follows each rule. A node replays old entries under the rules of their time, so no
 * number here may ever change.
 *
 * Each branch on a behaviour has its own rule. `stored-log.test.ts` moves every number by one in both directions, and
 * fails unless a recorded log then gives another state than in the release that recorded it.
 */
export const SINCE = {
  /** Writes of settings enter their history. */
  configHistory: BEHAVIOURS.clusterVersion,
  /** A queue entry stores when it was granted. */
  grantTimes: BEHAVIOURS.clusterVersion,
  /** Ended holds enter the lock history. */
  lockHistory: BEHAVIOURS.clusterVersion,
  /** Plain text overwrites a secret only if the write says so. */
  protectedSecrets: BEHAVIOURS.clusterVersion,

  /** An entry may hold several batches. */
  batchGroups: BEHAVIOURS.plans,
  /** A reader stores the identity and credential of its last report. */
  reporters: BEHAVIOURS.plans,
  /** Text that an instance reports stores who may read it. */
  audiences: BEHAVIOURS.plans,
  /** A reader that has lost its grant takes no part in a roll-out. */
  authorizedParticipants: BEHAVIOURS.plans,
  /** A roll-out stores the values that it tried, and whether its author was authenticated. */
  triedValues: BEHAVIOURS.plans,
  /** A reader that opens during a roll-out joins it. */
  lateJoiners: BEHAVIOURS.plans,
  /** An instance that is still starting is not chosen as a canary. */
  readyCanaries: BEHAVIOURS.plans,
  /** A canary that shuts down leaves a vacancy if no instance of its identity can replace it. */
  vacancies: BEHAVIOURS.plans,
  /** The check of a roll-out, and its promotion, compute the fleet's findings. */
  findings: BEHAVIOURS.plans,
  /** The last stage repeats for the identities that have had no canary. */
  canaryPerIdentity: BEHAVIOURS.plans,
  /** A roll-out reacts to the deletion of a key that only it has, and to changes of grants. */
  commandInterruptions: BEHAVIOURS.plans,
  /** An abort names its instance even if that session has ended. */
  endedInstanceNames: BEHAVIOURS.plans,

  /** A hand edit of a synced setting updates the claims on it. */
  syncEdits: BEHAVIOURS.sources,

  /** A request may name `MAX_LOCK_NAMES` locks. */
  manyLocks: BEHAVIOURS.timedLocks,

  /** Some commands are accepted in a margin above the quota. */
  quotaMargin: BEHAVIOURS.release2,
  /** A leader's entry stores when it was elected. */
  electionTimes: BEHAVIOURS.release2,
  /** A sync may write to a namespace that has a running roll-out. */
  syncBesideRollout: BEHAVIOURS.release2,

  // These run once, when the cluster version reaches their number.
  /** The history of settings begins at the current revision. */
  historyStart: BEHAVIOURS.clusterVersion,
  /** The marks that syncs have left in comments become claims. */
  commentClaims: BEHAVIOURS.sources,
} as const;

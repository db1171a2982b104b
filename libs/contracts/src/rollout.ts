import type { InstanceInfo, Labels } from './instance.js';
import type { ConfigWarning } from './plan.js';

/** How many instances use the candidate once the stage has begun: a count, or a percentage that is rounded up. */
export type RolloutStage = number | `${number}%`;

export type RolloutPlan = {
  /** How many instances use the change at each stage: a count or a percentage. Empty: store it once all have accepted it. */
  readonly stages: readonly RolloutStage[];
  /** How long each stage must stay healthy. Default: one minute. */
  readonly bakeMs?: number;
  /** The first stage takes only instances that have all of these labels. */
  readonly labels?: Labels;
  /** How long an instance may take to check or apply the change, and how long a canary may be silent. Default: 10 seconds. */
  readonly timeoutMs?: number;
  /** Stores the change at once if no instance reads its keys, as on a first deploy. */
  readonly ifRunning?: boolean;
};

export type RolloutPhase = 'check' | 'stage' | 'bake' | 'promoted' | 'aborted';

/**
 * - `rejected`, `applyFailed`, `unhealthy`: an instance said so.
 * - `silent`: an instance did not answer in time.
 * - `sessionExpired`: an instance crashed or lost the cluster while it was asked, or while it was a canary.
 * - `instancesLeft`: no canary is left, or too many have shut down.
 * - `overwritten`, `schemaChanged`, `lockLost`: what the change was based on no longer holds.
 * - `operator`: somebody called `abort`.
 * - `warning`: it was strict, and the check found something.
 * - `authorRevoked`: the identity that started it may no longer write the namespace.
 */
export type RolloutAbortCause =
  | 'rejected'
  | 'applyFailed'
  | 'unhealthy'
  | 'silent'
  | 'sessionExpired'
  | 'instancesLeft'
  | 'overwritten'
  | 'schemaChanged'
  | 'lockLost'
  | 'operator'
  | 'warning'
  | 'authorRevoked';

export type RolloutAbort = {
  readonly cause: RolloutAbortCause;
  /** One line for a person. It may contain text from an instance. */
  readonly message: string;
  /** The instance that caused it, if one did. */
  readonly instance: (Pick<InstanceInfo, 'name' | 'host' | 'pid'> & { readonly lease: string }) | null;
};

export type RolloutSummary = Required<Omit<RolloutPlan, 'ifRunning'>> & {
  /** Unique in the cluster, and growing. */
  readonly id: number;
  readonly namespace: string;
  readonly phase: RolloutPhase;
  /** The position in `stages`, from 1; 0 during the check. An ended roll-out keeps its last one. */
  readonly stage: number;
  /** The first of the keys that it changes. */
  readonly keys: readonly string[];
  readonly keyCount: number;
  readonly author: string;
  readonly comment: string;
  /** By the leader's wall clock, like the other times. */
  readonly startedAtMs: number;
  /** When the present phase began, or the roll-out ended. A new leader starts a bake again. */
  readonly phaseSinceMs: number;
  /** The instances that take part. Each count includes those after it. */
  readonly instanceCount: number;
  readonly acceptedCount: number;
  readonly canaryCount: number;
  readonly appliedCount: number;
  /** Of the promotion. */
  readonly revision: number | null;
  readonly abort: RolloutAbort | null;
  /** The identity that called `promote` or `abort`; empty without authentication. Null unless such a call ended it. */
  readonly endedBy: string | null;
};

/** `asked` and `accepted` instances use the stored settings. An `applying` one has been told to use the candidate, and a `canary` does. */
export type ParticipantState = 'asked' | 'accepted' | 'applying' | 'canary';

export type RolloutStatus = RolloutSummary & {
  /** The responding node's wall clock. */
  readonly nowMs: number;
  /** What the check has found, and promoted keys that later writes or layers hide. */
  readonly warnings?: readonly ConfigWarning[];
  /** The first of them: those that the roll-out waits for, then the canaries. Empty once it has ended. */
  readonly instances: readonly (InstanceInfo & { readonly lease: string; readonly state: ParticipantState })[];
};

/** One `live` of one instance. */
export type ReaderStatus = InstanceInfo & {
  readonly lease: string;
  readonly path: string;
  /** Its layers, or just the one namespace. */
  readonly namespaces: readonly string[];
  readonly state: 'current' | 'behind' | 'rejected' | 'canary';
  /** The cluster's revision when it last accepted the stored settings; 0 while it is starting. */
  readonly revision: number;
  /** For a current reader, that of the last write to its settings, whenever it started. */
  readonly writeRevision?: number;
  /** For a reader that is behind while its status is polled: for how long its process has not responded. */
  readonly silentMs?: number;
  /** Why it rejected a newer revision. */
  readonly reason: string | null;
};

/** The revisions that a session's readers have accepted since their last reports. The one with the highest `serial` counts. */
export type AcceptedRevisions = { readonly serial: number; readonly byReader: Readonly<Record<number, number>> };

/** What a running roll-out asks of one instance. */
export type RolloutAssignment = {
  readonly id: number;
  readonly namespace: string;
  readonly role: 'check' | 'canary';
  /** The instance's report for this role has arrived. */
  readonly isAnswered: boolean;
  /** The candidate belongs on settings of this revision or a later one. */
  readonly startRevision: number;
  /** How long the instance has for its answer. Given only by a cluster that takes reports with `readers` and findings. */
  readonly timeoutMs?: number;
  /** The answer should have `declared`. */
  readonly wantsDeclared?: boolean;
  /** The readers that take part. The list grows when one opens. */
  readonly readers: readonly number[];
  /** The changes that touch those readers. Values are as they would be stored; null deletes. */
  readonly changes: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  /** In the plan of a folder: the changes of further namespaces, which are stored together with these. */
  readonly otherLayers?: readonly Pick<RolloutAssignment, 'namespace' | 'changes'>[];
};

import type { ChangeNote, ConfigChangeCommand } from '../config/command-types.js';
import type { LeaseId } from '../ids.js';

// The positions in these lists stand in logs and checkpoints: never reordered. All texts are UTF-8 bytes.
export const ROLLOUT_PHASES = ['check', 'stage', 'bake', 'promoted', 'aborted'] as const;
export const PARTICIPANT_STATES = ['asked', 'accepted', 'applying', 'canary'] as const;
export const ABORT_CAUSES = [
  'rejected',
  'applyFailed',
  'unhealthy',
  'silent',
  'sessionExpired',
  'instancesLeft',
  'overwritten',
  'schemaChanged',
  'lockLost',
  'operator',
] as const;

export type RolloutStage = { readonly size: number; readonly isPercentage: boolean };

export type RolloutPlan = {
  /** Without stages, the change is promoted right after the check. */
  readonly stages: readonly RolloutStage[];
  readonly bakeMs: number;
  readonly timeoutMs: number;
  /** Only instances with all of these are canaries of the first stage. */
  readonly labels: readonly (readonly [name: string, value: string])[];
};

export type RolloutAbort = {
  readonly cause: (typeof ABORT_CAUSES)[number];
  /** The instance's reason, the operator's comment, or the key, schema prefix or lock concerned. */
  readonly detail: string;
  /** A copy, because the instance may be gone by the time somebody asks. */
  readonly instance: {
    readonly leaseId: LeaseId;
    readonly name: string;
    readonly host: string;
    readonly pid: number;
  } | null;
};

/** Each count includes those after it. */
export type ParticipantCounts = {
  readonly instanceCount: number;
  readonly acceptedCount: number;
  readonly canaryCount: number;
  readonly appliedCount: number;
};

/** A roll-out without its candidate and participants, which are kept only while it runs. */
export type Rollout = ChangeNote &
  ParticipantCounts & {
    readonly id: number;
    /** `config/<namespace>/` */
    readonly prefix: string;
    readonly plan: RolloutPlan;
    readonly lock: ConfigChangeCommand['lock'];
    /** The first of the candidate's keys, after `prefix`. */
    readonly keys: readonly string[];
    readonly keyCount: number;
    readonly startRevision: number;
    readonly startedAtMs: number;
    readonly phase: (typeof ROLLOUT_PHASES)[number];
    readonly phaseSinceMs: number;
    /** Grows whenever a phase begins. The leader names it, so that a late decision has no effect. */
    readonly step: number;
    /** From 1; 0 during the check. */
    readonly stage: number;
    /** Canaries of this stage that have shut down cleanly. */
    readonly closedCount: number;
    /** Of the promotion. */
    readonly revision: number | null;
    readonly abort: RolloutAbort | null;
    /** The identity that promoted or aborted it by hand; empty without authentication. */
    readonly endedBy: string | null;
  };

export type ParticipantState = (typeof PARTICIPANT_STATES)[number];

/** A session that had a reader of the changed settings when the roll-out started. */
export type Participant = {
  readonly state: ParticipantState;
  readonly readerIds: readonly number[];
  /** False if the check has shown that the candidate leaves its values as they are, as when a later layer overrides it. */
  readonly isAffected: boolean;
};

export const isCanary = ({ state }: Participant): boolean => state === 'applying' || state === 'canary';

/** The state of the participants that a phase waits for. */
export const AWAITED_STATES: Readonly<Partial<Record<Rollout['phase'], ParticipantState>>> = {
  check: 'asked',
  stage: 'applying',
  bake: 'canary',
};

/** Whether a check or stage has every answer that it needs. Only the leader can tell that of a bake. */
export const hasAllAnswers = (rollout: Rollout): boolean =>
  rollout.acceptedCount === rollout.instanceCount && rollout.appliedCount === rollout.canaryCount;

import type { ChangeNote, ConfigChangeCommand } from '../config/command-types.js';
import type { LeaseId } from '../ids.js';
import type { Audience } from './audience.js';
import type { PendingClaims } from '../sync/claims.js';

// Logs and checkpoints store indexes into these lists, so never reorder them. All strings hold UTF-8 bytes.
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
  'warning',
  'authorRevoked',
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
  /** A copy, because the instance may be gone by the time the abort is read. */
  readonly instance: {
    readonly leaseId: LeaseId;
    readonly name: string;
    readonly host: string;
    readonly pid: number;
  } | null;
};

/** An instance's warnings about a candidate, as paths within the namespace. A path may point inside a value. */
export type Findings = {
  /** Written, but neither declared nor kept by the validator. */
  readonly unused: readonly string[];
  /** Removed, and filled in by the validator. */
  readonly defaulted: readonly string[];
  /** New secrets that the instance does not reveal. */
  readonly masked: readonly string[];
  /** True if `unused` was truncated. */
  readonly isCut: boolean;
};

export type FleetFindings = Findings & { readonly hasNoEffect: boolean };

/** Canaries of one identity that shut down and have not been replaced. `leaseId` identifies the latest. */
export type Vacancy = { readonly identity: string; readonly count: number; readonly leaseId: LeaseId };

/** A setting's stored and candidate values. For a secret, only `SECRET_MARKER` is kept. */
export type TriedValue = {
  readonly name: string;
  readonly before: Uint8Array | null;
  readonly after: Uint8Array | null;
};

/**
 * What cluster version 7 adds to a roll-out. A row omits it while it equals `NO_EXTRAS`, so that 0.3 can read the row.
 */
export type RolloutExtras = {
  readonly isPlan: boolean;
  /** Any finding aborts the roll-out. */
  readonly isStrict: boolean;
  /** `author` is an identity, which must keep its right to write. */
  readonly isAuthenticated: boolean;
  /** How many readers have joined since the start. */
  readonly joinCount: number;
  /**
   * `renewedCount`: canaries of this stage that shut down and were replaced by an instance that joined after the start.
   * `relapseCount`: how many of those replacements shut down too.
   */
  readonly renewedCount: number;
  readonly relapseCount: number;
  readonly vacancies: readonly Vacancy[];
  /** Null before the end of the check. */
  readonly findings: FleetFindings | null;
  /** The old and new values of `keys`, as far as they fit the size limit. */
  readonly tried: readonly TriedValue[];
  /** Who may read the reason that an instance gave for the abort. */
  readonly audience: Audience;
  /** From cluster version 8 on, and only while the roll-out of a sync runs. */
  readonly sync: PendingClaims | null;
};

export const NO_EXTRAS: RolloutExtras = {
  isPlan: false,
  isStrict: false,
  isAuthenticated: false,
  joinCount: 0,
  renewedCount: 0,
  relapseCount: 0,
  vacancies: [],
  findings: null,
  tried: [],
  audience: null,
  sync: null,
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
  ParticipantCounts &
  RolloutExtras & {
    readonly id: number;
    /** `config/<namespace>/`, or `config/` for a plan of several namespaces. */
    readonly prefix: string;
    readonly plan: RolloutPlan;
    readonly lock: ConfigChangeCommand['lock'];
    /** The first few keys of the candidate, relative to `prefix`. */
    readonly keys: readonly string[];
    readonly keyCount: number;
    readonly startRevision: number;
    readonly startedAtMs: number;
    readonly phase: (typeof ROLLOUT_PHASES)[number];
    readonly phaseSinceMs: number;
    /** Incremented whenever a phase begins. `rolloutAdvance` carries it, so that a stale command has no effect. */
    readonly step: number;
    /** From 1; 0 during the check. */
    readonly stage: number;
    /** Canaries of this stage that have shut down cleanly. */
    readonly closedCount: number;
    /** The revision at which the candidate was stored; null unless promoted. */
    readonly revision: number | null;
    readonly abort: RolloutAbort | null;
    /** The identity that promoted or aborted it by hand; empty without authentication. */
    readonly endedBy: string | null;
  };

export type ParticipantState = (typeof PARTICIPANT_STATES)[number];

/** A session that reads the changed settings. */
export type Participant = {
  readonly state: ParticipantState;
  readonly readerIds: readonly number[];
  /**
   * False if the check has shown that the candidate leaves its values as they are, as when a later layer overrides it.
   */
  readonly isAffected: boolean;
  /** The roll-out's `joinCount` when the instance joined; 0 if it took part from the start. */
  readonly joinNumber: number;
  /** Whether it joined after the start and replaced a canary that shut down. */
  readonly isRenewal: boolean;
  /** Null until it answers, and for an SDK that only validates. */
  readonly findings: Findings | null;
  /** Set only in a plan, which collects rejections instead of aborting. The participant's state is then `accepted`. */
  readonly rejection: { readonly reason: string; readonly audience: Audience } | null;
};

export const ASKED: Omit<Participant, 'readerIds'> = {
  state: 'asked',
  isAffected: true,
  joinNumber: 0,
  isRenewal: false,
  findings: null,
  rejection: null,
};

export const isCanary = ({ state }: Participant): boolean => state === 'applying' || state === 'canary';

/** The state of the participants that a phase waits for. */
export const AWAITED_STATES: Readonly<Partial<Record<Rollout['phase'], ParticipantState>>> = {
  check: 'asked',
  stage: 'applying',
  bake: 'canary',
};

/** Whether a check or stage has all the verdicts that it needs. Only the leader knows when a bake is complete. */
export const hasAllAnswers = (rollout: Rollout): boolean =>
  rollout.acceptedCount === rollout.instanceCount && rollout.appliedCount === rollout.canaryCount;

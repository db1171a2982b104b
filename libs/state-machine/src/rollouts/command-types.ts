import type { SettingsChange } from '../config/command-types.js';
import type { LeaseId } from '../ids.js';
import type { ReaderReport } from './reader-view.js';
import type { Findings, RolloutPlan } from './rollout.js';

/** The positions stand in logs: never reordered. */
export const ROLLOUT_VERDICTS = ['accepted', 'applied', 'rejected', 'applyFailed', 'unhealthy', 'unaffected'] as const;

/** A change that becomes a candidate. It is validated, and refused, as the change itself would be. */
export type RolloutStartCommand = SettingsChange & {
  readonly type: 'rolloutStart';
  readonly plan: RolloutPlan;
};

/** A start with options. A plan asks the instances as a check does, and stores nothing. */
export type CheckStartCommand = Omit<RolloutStartCommand, 'type'> & {
  readonly type: 'checkStart';
  readonly isPlan: boolean;
  readonly isStrict: boolean;
  /** Promoted at once if no instance reads the keys. */
  readonly ifRunning: boolean;
};

export type StartCommand = RolloutStartCommand | CheckStartCommand;

type Verdict = {
  readonly leaseId: LeaseId;
  readonly id: number;
  readonly verdict: (typeof ROLLOUT_VERDICTS)[number];
  readonly reason: string;
};

export type RolloutCommand =
  | StartCommand
  /** A null report removes the reader. */
  | {
      readonly type: 'readerReport';
      readonly leaseId: LeaseId;
      readonly readerId: number;
      readonly report: ReaderReport | null;
    }
  | (Verdict & { readonly type: 'rolloutReport' })
  /** The report of an SDK from 0.4 on. It names the readers that it speaks for, because more may have opened meanwhile. */
  | (Verdict & { readonly type: 'rolloutAnswer'; readonly readerIds: readonly number[]; readonly findings: Findings })
  /**
   * The leader of `leaderTerm` ends the phase numbered `step`: by the next one, or by an abort if it names a silent participant. Vacancies that are still open are given up.
   * Without effect in another step or term, because a newer leader has started the phase's time again.
   */
  | {
      readonly type: 'rolloutAdvance';
      readonly id: number;
      readonly step: number;
      readonly leaderTerm: number;
      readonly silentLeaseId: LeaseId | null;
      /** The next phase is the same bake again, so that its status shows from when a new leader counts. */
      readonly restartsBake: boolean;
    }
  /** An operator's decision. */
  | {
      readonly type: 'rolloutEnd';
      readonly prefix: string;
      readonly id: number;
      readonly promotes: boolean;
      readonly comment: string;
    };

import type { SettingsChange } from '../config/command-types.js';
import type { LeaseId } from '../ids.js';
import type { ReaderReport } from './reader-view.js';
import type { RolloutPlan } from './rollout.js';

/** The positions stand in logs: never reordered. */
export const ROLLOUT_VERDICTS = ['accepted', 'applied', 'rejected', 'applyFailed', 'unhealthy', 'unaffected'] as const;

/** A change that becomes a candidate. It is validated, and refused, as the change itself would be. */
export type RolloutStartCommand = SettingsChange & {
  readonly type: 'rolloutStart';
  readonly plan: RolloutPlan;
};

export type RolloutCommand =
  | RolloutStartCommand
  /** A null report removes the reader. */
  | {
      readonly type: 'readerReport';
      readonly leaseId: LeaseId;
      readonly readerId: number;
      readonly report: ReaderReport | null;
    }
  | {
      readonly type: 'rolloutReport';
      readonly leaseId: LeaseId;
      readonly id: number;
      readonly verdict: (typeof ROLLOUT_VERDICTS)[number];
      readonly reason: string;
    }
  /**
   * The leader of `leaderTerm` ends the phase numbered `step`: by the next one, or by an abort if it names a silent participant.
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

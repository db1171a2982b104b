import type { SettingsChange } from '../config/command-types.js';
import type { LeaseId } from '../ids.js';
import type { ReaderReport } from './reader-view.js';
import type { Findings, RolloutPlan } from './rollout.js';

/** Logs store indexes into this list, so never reorder it. */
export const ROLLOUT_VERDICTS = ['accepted', 'applied', 'rejected', 'applyFailed', 'unhealthy', 'unaffected'] as const;

/** Starts a roll-out with this change as its candidate. It is validated, and refused, like a direct change. */
export type RolloutStartCommand = SettingsChange & {
  readonly type: 'rolloutStart';
  readonly plan: RolloutPlan;
};

/** `rolloutStart` with options. A plan (`isPlan`) is a dry run: instances check the change, but it is not stored. */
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
  /** The verdict of an SDK from 0.4 on. It lists the readers that it covers, because more may have opened meanwhile. */
  | (Verdict & { readonly type: 'rolloutAnswer'; readonly readerIds: readonly number[]; readonly findings: Findings })
  /**
   * The leader of `leaderTerm` ends the phase numbered `step`. The roll-out enters its next phase, or aborts if
   * `silentLeaseId` names a participant that did not respond. It stops waiting for replacements of canaries.
   * Has no effect in another step or term, because a new leader restarts the phase's timer.
   */
  | {
      readonly type: 'rolloutAdvance';
      readonly id: number;
      readonly step: number;
      readonly leaderTerm: number;
      readonly silentLeaseId: LeaseId | null;
      /** Restarts the current bake instead, so that the status shows when the new leader's timer started. */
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

import type { SettingsChange, SettingWrite } from '../config/command-types.js';
import type { RolloutPlan } from '../rollouts/rollout.js';
import type { Stamp, SyncStep } from './claims.js';

/**
 * Logs store indexes into this list, so never reorder it.
 * - `inherit`: the claim of `formerSource` passes to the source as it is.
 * - `adopt`: the source claims the key. Its base is the mark's, or else the stored value.
 * - `release`: the source's claim ends.
 */
export const MARK_ACTIONS = ['inherit', 'adopt', 'release'] as const;

/** Changes a claim, and no value. `name` is the key within the namespace. */
export type ClaimMark = {
  readonly name: string;
  readonly action: (typeof MARK_ACTIONS)[number];
  readonly stamp: Stamp;
  readonly base: Uint8Array | null;
};

export type SyncedNamespace = {
  readonly prefix: string;
  readonly fileName: string;
  /** For the history of this namespace's writes. */
  readonly comment: string;
  /** Refused as BASIS_CHANGED unless the namespace's record still has this serial. */
  readonly serial: number;
  readonly marks: readonly ClaimMark[];
};

/** Writes the settings of several namespaces and their claims under one revision, or nothing. */
export type SyncCommitCommand = Omit<SettingsChange, 'writes'> & {
  readonly type: 'syncCommit';
  /** Each must lie in one of `namespaces`. */
  readonly writes: readonly (SettingWrite & { readonly stamp?: Stamp })[];
  readonly source: string;
  readonly formerSource: string;
  readonly namespaces: readonly SyncedNamespace[];
  /** The prefixes of the other namespaces that the proposing node has checked the change against. */
  readonly layers: readonly string[];
  /** Refused as BASIS_CHANGED if any of the namespaces or layers has a later write at, above or below one of its keys. */
  readonly checkedRevision: number;
  /** Starts a roll-out of the only namespace instead, whose promotion makes the claims. */
  readonly rollout: RolloutPlan | null;
  /** The instances have accepted the writes within this time. Each changed namespace then lists a promoted check. */
  readonly checkTimeoutMs?: number;
};

/** One of the commits of a sync that goes file by file. */
export type SyncStepCommand = Omit<SyncCommitCommand, 'type'> & { readonly type: 'syncStep'; readonly step: SyncStep };

/** A plan of a change in several namespaces. Its roll-out has the prefix `config/`. */
export type SyncPlanCommand = SettingsChange & {
  readonly type: 'syncPlan';
  readonly plan: RolloutPlan;
  /** Asks only the readers with exactly these layers. Empty: all readers. */
  readonly stack: readonly string[];
};

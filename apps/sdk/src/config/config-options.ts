import type { ConfigFileFormat, EnvNames, ReviewOptions, RolloutPlan } from '@latchkey/contracts';
import { CHECKED_LATER, FLAG, FUNCTION, NOT_UNDEFINED, NUMBER, optionCheck, SIGNAL } from '../options/option-checks.js';
import { CONSISTENCY_RULES, type ConsistencyOptions } from '../requests/read-consistency.js';
import type {
  ConfigChangeOptions,
  ConfigImportOptions,
  ConfigRollbackOptions,
  ConfigUndoOptions,
} from './config-changes.js';
import type { ConfigWatchOptions } from './config-watch.js';
import type { RevealOptions } from './secrets/reveal.js';
import type { MaskOptions } from './secrets/withheld.js';

export type ConfigWriteOptions = ConfigChangeOptions & {
  /** The entry's revision that must be current; 0 = it must not exist. */
  readonly ifRevision?: number;
};

export type ConfigSetOptions = ConfigWriteOptions & {
  /** True encrypts the value. False lets plain text replace a secret, or follow a deleted one, which is refused otherwise. */
  readonly secret?: boolean | undefined;
  /** Also deletes the keys below, in the same revision. Needs the permission `read` too. */
  readonly replace?: boolean;
};

export type StatusOptions = {
  /** False costs the instances nothing, and shows every rejection, but one that has just accepted a change may show as `behind`. */
  readonly ask?: boolean;
};

export type RollbackOptions = ConfigChangeOptions & Pick<ConfigRollbackOptions, 'toRevision' | 'partial' | 'rollout'>;
export type DiffOptions = RevealOptions & {
  readonly fromRevision: number;
  readonly toRevision?: number;
  readonly prefix?: string;
};
export type ExportOptions = {
  readonly format?: ConfigFileFormat;
  readonly reveal?: boolean;
  readonly prefix?: string;
  readonly names?: EnvNames;
};

const READ = { ...CONSISTENCY_RULES, reveal: FLAG, mask: FLAG };
const CHANGE = { author: CHECKED_LATER, comment: CHECKED_LATER, ifLockHeld: CHECKED_LATER, strict: FLAG, force: FLAG };
const WRITE = { ...CHANGE, ifRevision: CHECKED_LATER };
const PLAN = { ...CHANGE, check: CHECKED_LATER, timeoutMs: CHECKED_LATER };
const REVIEW = { ...PLAN, dryRun: CHECKED_LATER, rollout: CHECKED_LATER };

/** The checks of the options of `ConfigClient`, by method. */
export const CHECK = {
  get: optionCheck<MaskOptions & ConsistencyOptions>('config.get', READ),
  getAll: optionCheck<MaskOptions & ConsistencyOptions>('config.getAll', READ),
  history: optionCheck<RevealOptions>('config.history', { reveal: FLAG }),
  set: optionCheck<ConfigSetOptions>('config.set', { ...WRITE, secret: CHECKED_LATER, replace: FLAG }),
  delete: optionCheck<ConfigWriteOptions>('config.delete', WRITE),
  apply: optionCheck<ConfigChangeOptions>('config.apply', CHANGE),
  plan: optionCheck<ConfigChangeOptions & Omit<ReviewOptions, 'dryRun'>>('config.plan', PLAN),
  rollout: optionCheck<ConfigChangeOptions & RolloutPlan>('config.rollout', {
    ...CHANGE,
    stages: CHECKED_LATER,
    bakeMs: CHECKED_LATER,
    labels: CHECKED_LATER,
    timeoutMs: CHECKED_LATER,
    ifRunning: FLAG,
  }),
  rollback: optionCheck<RollbackOptions>('config.rollback', {
    partial: FLAG,
    toRevision: CHECKED_LATER,
    ...CHANGE,
    rollout: CHECKED_LATER,
  }),
  rollbackAll: optionCheck<ConfigRollbackOptions>('config.rollbackAll', {
    partial: FLAG,
    ...REVIEW,
    toRevision: CHECKED_LATER,
    key: NOT_UNDEFINED,
    prefix: NOT_UNDEFINED,
  }),
  undo: optionCheck<ConfigUndoOptions>('config.undo', {
    ...REVIEW,
    partial: FLAG,
    key: NOT_UNDEFINED,
    revision: NOT_UNDEFINED,
  }),
  diff: optionCheck<DiffOptions>('config.diff', {
    reveal: FLAG,
    fromRevision: CHECKED_LATER,
    toRevision: CHECKED_LATER,
    prefix: CHECKED_LATER,
  }),
  import: optionCheck<ConfigImportOptions>('config.import', {
    ...REVIEW,
    prefix: NOT_UNDEFINED,
    format: CHECKED_LATER,
    fileName: CHECKED_LATER,
    documents: CHECKED_LATER,
    depth: CHECKED_LATER,
    prune: CHECKED_LATER,
    secret: CHECKED_LATER,
  }),
  export: optionCheck<ExportOptions>('config.export', {
    format: CHECKED_LATER,
    reveal: CHECKED_LATER,
    prefix: CHECKED_LATER,
    names: CHECKED_LATER,
  }),
  status: optionCheck<StatusOptions>('config.status', { ask: FLAG }),
  setRetention: optionCheck<{ readonly versions: number }>('config.setRetention', { versions: CHECKED_LATER }),
  watch: optionCheck<ConfigWatchOptions>('config.watch', {
    fromRevision: NUMBER,
    signal: SIGNAL,
    reveal: FLAG,
    mask: FLAG,
    onError: FUNCTION,
  }),
};

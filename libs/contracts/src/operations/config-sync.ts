import {
  MAX_CHANGE_KEYS,
  MAX_CONFIG_FILE_BYTES,
  MAX_SCHEMA_BYTES,
  MAX_SYNC_FILE_NAME_BYTES,
  MAX_SYNC_FILES,
} from '../limits.js';
import type { ReviewOptions } from '../plan.js';
import type { RolloutPlan } from '../rollout.js';
import { checkNamespace, checkSettingKey } from '../validation/check-config.js';
import { checkPlan } from '../validation/check-rollout.js';
import { checkBoolean, checkBytes, checkCount, checkOneOf, checkText } from '../validation/field-checks.js';
import { refuse, refuseTooLarge } from '../validation/invalid-request.js';
import {
  CHANGE_CONTEXT,
  CONFIG_FILE_FORMATS,
  REVIEW,
  type ChangeContext,
  type ConfigDiffResult,
  type ConfigFileFormat,
} from './config.js';
import { optional, sessionWrite, type FieldCheck } from './operation.js';

/** A stored setting that a sync did not write, and that differs from the file. A value is null where the key does not exist. */
export type HandEdit<Value> = {
  readonly key: string;
  /**
   * - `kept`: the file has not changed this key since the last sync.
   * - `conflict`: the file has changed it too, or its base is unknown.
   * - `overwritten`: the request takes the file's value.
   * - `dropped`: a person has deleted it, and now the file drops it too.
   * - `extra`: no file has had this key. Its values are left out.
   */
  readonly state: 'kept' | 'conflict' | 'overwritten' | 'dropped' | 'extra';
  readonly file: Value | null;
  readonly stored: Value | null;
  /** What the last sync wrote or adopted. */
  readonly base: Value | null;
  /** False if the history that would tell has been cut. */
  readonly isBaseKnown: boolean;
  readonly author: string;
  readonly comment: string;
  /** Null if the history no longer has the edit. */
  readonly updatedAtMs: number | null;
};

type SyncRequest = Omit<ReviewOptions, 'strict'> &
  Omit<ChangeContext, 'ifLockHeld'> & {
    readonly namespace: string;
    readonly content: Uint8Array;
    readonly format: ConfigFileFormat;
    readonly fileName: string;
    /** A JSON Schema that the file must match. It is not stored. */
    readonly schema?: Uint8Array;
    /** The namespaces of all files of the folder. Asks for `vanished`. */
    readonly folder?: readonly string[];
    /** The hand edits that give way to the file: all, or those at and below these keys. A secret must be named itself. */
    readonly overwrite?: true | readonly string[];
    /** Changes only these keys. */
    readonly onlyKeys?: readonly string[];
    /** Changes no value, and makes the base of each key that equals the file's value that value. */
    readonly adopt?: boolean;
    /** Changes nothing unless `syncRevision` is still this. */
    readonly ifSyncRevision?: number;
    readonly rollout?: RolloutPlan;
  };

type SyncResult = ConfigDiffResult & {
  readonly edits: readonly HandEdit<Uint8Array>[];
  /** With `folder`: the files that it lacks, as far as the caller may read their namespaces. */
  readonly vanished: readonly {
    readonly namespace: string;
    readonly fileName: string;
    /** Whether settings of that file are stored. */
    readonly hasSettings: boolean;
    /** The running roll-out of that file. */
    readonly rolloutId: number | null;
  }[];
  /** How many settings the file has. */
  readonly keyCount: number;
  /** How much a request with `adopt` has yet to record. */
  readonly adoptionCount: number;
  /** The revision of the last write by a sync; 0 if the history has none. */
  readonly syncRevision: number;
  /** The namespace's roll-out. It is reverted if a sync started it, and this file takes back one of its changes. */
  readonly running: { readonly id: number; readonly isReverted: boolean } | null;
};

const checkKeys: FieldCheck = (list, field, request, limits) => {
  if (!Array.isArray(list)) refuse(field, 'must be a list of keys');
  if (list.length > MAX_CHANGE_KEYS) refuseTooLarge(field, `${list.length} keys; the limit is ${MAX_CHANGE_KEYS}`);
  for (const key of list) checkSettingKey(key, field, request, limits);
};

export const SYNC_OPERATIONS = {
  /** One file of `latchkey config sync`. With a conflict, it writes nothing. Latchkey 0.4 lacks it. */
  configSync: sessionWrite<SyncRequest, SyncResult>({
    namespace: checkNamespace,
    content: (value, field) => checkBytes(value, field, MAX_CONFIG_FILE_BYTES),
    format: (value, field) => checkOneOf(value, field, CONFIG_FILE_FORMATS),
    fileName: (value, field) => checkText(value, field, MAX_SYNC_FILE_NAME_BYTES),
    schema: optional((value, field) => checkBytes(value, field, MAX_SCHEMA_BYTES)),
    folder: optional((list, field) => {
      if (!Array.isArray(list) || list.length > MAX_SYNC_FILES)
        refuse(field, `must be a list of at most ${MAX_SYNC_FILES} namespaces`);
      for (const namespace of list) checkNamespace(namespace, field);
    }),
    overwrite: optional((value, ...rest) => {
      if (value !== true) checkKeys(value, ...rest);
    }),
    onlyKeys: optional(checkKeys),
    adopt: optional((value, field, { dryRun, rollout }) => {
      checkBoolean(value, field);
      if (value === true && (dryRun === true || rollout !== undefined)) refuse(field, 'allows no dry run or roll-out');
    }),
    ifSyncRevision: optional(checkCount),
    author: CHANGE_CONTEXT.author,
    comment: CHANGE_CONTEXT.comment,
    dryRun: REVIEW.dryRun,
    check: REVIEW.check,
    timeoutMs: REVIEW.timeoutMs,
    rollout: optional(checkPlan),
  }),
};

import {
  MAX_CHANGE_KEYS,
  MAX_CONFIG_FILE_BYTES,
  MAX_SCHEMA_BYTES,
  MAX_SYNC_FILE_NAME_BYTES,
  MAX_SYNC_FILES,
  MAX_SYNC_FOLDER_BYTES,
  MAX_SOURCE_BYTES,
  MAX_WRITE_WAIT_MS,
} from '../limits.js';
import type { InstanceVerdict, ReviewOptions } from '../plan.js';
import type { RolloutPlan } from '../rollout.js';
import { checkNamespace, checkSettingKey } from '../validation/check-config.js';
import { checkPlan } from '../validation/check-rollout.js';
import {
  checkBoolean,
  checkBytes,
  checkCount,
  checkNoOthers,
  checkObject,
  checkOneOf,
  checkText,
} from '../validation/field-checks.js';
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
import type { ErrorBody } from '../errors.js';

/** A stored setting that a sync did not write, and that differs from the file. A value is null where the key does not exist. */
export type HandEdit<Value> = {
  readonly key: string;
  /**
   * - `kept`: the file has not changed this key since the last sync.
   * - `conflict`: the file has changed it too, or its base is unknown.
   * - `overwritten`: the request takes the file's value.
   * - `dropped`: a person has deleted it, and now the file drops it too.
   * - `extra`: the key is in no file, and has no base. Its values are left out.
   */
  readonly state: 'kept' | 'conflict' | 'overwritten' | 'dropped' | 'extra';
  readonly file: Value | null;
  readonly stored: Value | null;
  /** What the last sync wrote or adopted. */
  readonly base: Value | null;
  /** False if the history that would tell has been cut. */
  readonly isBaseKnown: boolean;
  /** The key has a base, whose value a purge has erased. */
  readonly isBaseErased?: true;
  /** An `extra` key whose history shows that a sync has deleted it. */
  readonly undoesDeletion?: true;
  /** Another source owns the key, and has another value for it, or a hand edit. Empty for the unnamed source. */
  readonly source?: string;
  readonly author: string;
  readonly comment: string;
  /** Null if the history no longer has the edit. */
  readonly updatedAtMs: number | null;
};

export type SyncFile = {
  readonly namespace: string;
  readonly content: Uint8Array;
  readonly format: ConfigFileFormat;
  readonly fileName: string;
  /** A JSON Schema that the file must match. It is not stored. */
  readonly schema?: Uint8Array;
  /** The hand edits that give way to the file: all, or those at and below these keys. A secret must be named itself. */
  readonly overwrite?: true | readonly string[];
};

export type SyncContext = Omit<ChangeContext, 'ifLockHeld'> &
  Pick<ReviewOptions, 'dryRun' | 'timeoutMs'> & {
    /** Who owns the files' keys. Default: the unnamed source. */
    readonly source?: string;
    /** The source that hands the files' keys over. Empty for the unnamed one. */
    readonly takeOver?: string;
    /** The namespaces of all files of the folder. Asks for `vanished`. */
    readonly folder?: readonly string[];
  };

type SyncRequest = SyncFile &
  SyncContext &
  Pick<ReviewOptions, 'check'> & {
    /** Changes only these keys. */
    readonly onlyKeys?: readonly string[];
    /** Changes no value, and makes the base of each key that equals the file's value that value. */
    readonly adopt?: boolean;
    /** Changes nothing unless `syncRevision` is still this. */
    readonly ifSyncRevision?: number;
    /**
     * Joins the writes of one sync for an undo: a random id of the sync, the number of its earlier writes, and the namespace of the next
     * one.
     */
    readonly step?: { readonly run: string; readonly index: number; readonly next?: string };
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
    /** Who started it, if another author of the unnamed source did. */
    readonly otherAuthor?: string;
  }[];
  /** How many settings the file has. */
  readonly keyCount: number;
  /** How much a request with `adopt` has yet to record. */
  readonly adoptionCount: number;
  /** The revision of the last write by a sync; 0 if there was none. */
  readonly syncRevision: number;
  /** The namespace's roll-out. It is reverted if this source or the one of `takeOver` started it, and this file takes back one of its changes. */
  readonly running: {
    readonly id: number;
    readonly isReverted: boolean;
    readonly otherAuthor?: string;
    /** The file would write or claim a key that the roll-out holds, so even a plain sync must wait. */
    readonly blocksClaims?: true;
  } | null;
};

/** A setting that some services would not see after a sync. It has no value, and no author if the caller may not read it. */
export type HiddenSetting = Pick<HandEdit<unknown>, 'key' | 'author' | 'comment' | 'updatedAtMs' | 'source'> & {
  /** `source`: another source's key. `unsynced`: a plain key of a namespace that no sync has written, which refuses nothing. */
  readonly kind: 'edit' | 'deletion' | 'secret' | 'source' | 'unsynced';
  readonly namespace: string;
  /** As `namespace/key`: the changes that would begin to hide it, and that `overwrite` does not allow. */
  readonly by: readonly string[];
  /** Empty if a change of the same namespace hides it, and so from every reader. */
  readonly services: readonly string[];
};

/** What later layers do to synced values once a folder is stored. Each path is `namespace/key`. */
export type LayerOverrides = {
  /** The keys that are in no file and override a synced one, where the folder has either namespace. */
  readonly byHand: readonly (Pick<HiddenSetting, 'services' | 'author' | 'comment' | 'updatedAtMs'> & {
    readonly path: string;
    readonly overrides: string;
  })[];
  /** The files' keys and fields that no running instance gets, and the layers that replace them. */
  readonly shadowed: readonly { readonly path: string; readonly by: readonly string[]; readonly isChanged: boolean }[];
};

/** `inexact` is always empty. The CLI of 1.0 reads it. */
export type JointAnswers = { readonly instances: readonly InstanceVerdict[]; readonly inexact: readonly string[] };

/** Digests of what a plan has found, and of the settings and live objects that the instances' answers rest on. */
type PlanBasis = { readonly changes: string; readonly scene: string };

type FolderRequest = Omit<SyncContext, 'dryRun'> & {
  readonly files: readonly SyncFile[];
  /** For a plain sync, in place of `timeoutMs`. The instances are asked once for the plan, and by the check of every write. */
  readonly waitMs?: number;
};

type FolderPlanResult = {
  /** `isRecorded`: the file changes no claim apart from those of its changes. */
  readonly files: readonly ((SyncResult & { readonly isRecorded: boolean }) | { readonly error: ErrorBody })[];
  readonly hidden: readonly HiddenSetting[];
  readonly overrides: LayerOverrides;
  readonly basis: PlanBasis;
  /** This and `recordsSteps` are always true. Without them, the CLI of 1.0 takes the node for an older one. */
  readonly hasRecords: boolean;
  readonly recordsSteps?: boolean;
  /** `configFolderSync` can store these changes. */
  readonly isAtomic: boolean;
  /** With `check`, if the changes are atomic and no file has an error. */
  readonly answers: JointAnswers | null;
};

/** `revision` is 0 if nothing was stored. `objections` are from instances that had to be asked again. */
type FolderSyncResult = { readonly revision: number; readonly objections: readonly InstanceVerdict[] };

const DIGEST_BYTES = 64;

const checkKeys: FieldCheck = (list, field, request, limits) => {
  if (!Array.isArray(list)) refuse(field, 'must be a list of keys');
  if (list.length > MAX_CHANGE_KEYS) refuseTooLarge(field, `${list.length} keys; the limit is ${MAX_CHANGE_KEYS}`);
  for (const key of list) checkSettingKey(key, field, request, limits);
};

const FILE: Readonly<Record<keyof SyncFile, FieldCheck>> = {
  namespace: checkNamespace,
  content: (value, field) => checkBytes(value, field, MAX_CONFIG_FILE_BYTES),
  format: (value, field) => checkOneOf(value, field, CONFIG_FILE_FORMATS),
  fileName: (value, field) => checkText(value, field, MAX_SYNC_FILE_NAME_BYTES),
  schema: optional((value, field) => checkBytes(value, field, MAX_SCHEMA_BYTES)),
  overwrite: optional((value, ...rest) => {
    if (value !== true) checkKeys(value, ...rest);
  }),
};

const CONTEXT = {
  author: CHANGE_CONTEXT.author,
  comment: CHANGE_CONTEXT.comment,
  force: CHANGE_CONTEXT.force,
  source: optional((value, field) => {
    checkText(value, field, MAX_SOURCE_BYTES);
    if (value === '') refuse(field, 'must not be empty');
  }),
  takeOver: optional((value, field) => checkText(value, field, MAX_SOURCE_BYTES)),
};

const checkFolder = optional((list, field) => {
  if (!Array.isArray(list) || list.length > MAX_SYNC_FILES)
    refuse(field, `must be a list of at most ${MAX_SYNC_FILES} namespaces`);
  for (const namespace of list) checkNamespace(namespace, field);
});

const checkFiles: FieldCheck = (list, field, _request, limits) => {
  if (!Array.isArray(list) || list.length === 0 || list.length > MAX_SYNC_FILES)
    refuse(field, `must be a list of 1 to ${MAX_SYNC_FILES} files`);
  const namespaces = new Set<unknown>();
  let byteCount = 0;
  for (const [index, each] of list.entries()) {
    const path = `${field}[${index}]`;
    const file = checkObject(each, path);
    checkNoOthers(file, new Set(Object.keys(FILE)), `${path}.`);
    for (const [name, check] of Object.entries(FILE)) check(file[name], `${path}.${name}`, file, limits);
    if (namespaces.size === namespaces.add(file['namespace']).size) refuse(`${path}.namespace`, 'is given twice');
    for (const bytes of [file['content'], file['schema']]) if (bytes instanceof Uint8Array) byteCount += bytes.length;
  }
  if (byteCount > MAX_SYNC_FOLDER_BYTES)
    refuseTooLarge(field, `${byteCount} bytes; the limit is ${MAX_SYNC_FOLDER_BYTES}`);
};

const FOLDER = {
  ...CONTEXT,
  files: checkFiles,
  waitMs: optional((value, field) => {
    checkCount(value, field);
    if (Number(value) > MAX_WRITE_WAIT_MS) refuse(field, `must be at most ${MAX_WRITE_WAIT_MS}`);
  }),
  timeoutMs: optional((timeoutMs, field, _request, limits) =>
    REVIEW.timeoutMs(timeoutMs, field, { check: true, dryRun: true }, limits),
  ),
};

export const SYNC_OPERATIONS = {
  /** One file of `latchkey config sync`. With a conflict, it writes nothing. */
  configSync: sessionWrite<SyncRequest, SyncResult>({
    ...FILE,
    ...CONTEXT,
    folder: checkFolder,
    onlyKeys: optional(checkKeys),
    adopt: optional((value, field, { dryRun, rollout }) => {
      checkBoolean(value, field);
      if (value === true && (dryRun === true || rollout !== undefined)) refuse(field, 'allows no dry run or roll-out');
    }),
    ifSyncRevision: optional((value, field, { step }) => {
      checkCount(value, field);
      // The CLI of 0.5 sends none, and would hide the hand edits in the layers of other folders.
      if (step === undefined) refuse(field, 'needs a step; upgrade the CLI to 1.0 or later');
    }),
    step: optional((value, field) => {
      const step = checkObject(value, field);
      checkNoOthers(step, new Set(['run', 'index', 'next']), `${field}.`);
      checkText(step['run'], `${field}.run`, DIGEST_BYTES);
      checkCount(step['index'], `${field}.index`);
      if (step['next'] !== undefined) checkNamespace(step['next'], `${field}.next`);
    }),
    dryRun: REVIEW.dryRun,
    check: REVIEW.check,
    timeoutMs: REVIEW.timeoutMs,
    rollout: optional(checkPlan),
  }),
  /** What a sync of several files would do. It stores nothing. */
  configFolderPlan: sessionWrite<FolderRequest & Pick<ReviewOptions, 'check'>, FolderPlanResult>({
    ...FOLDER,
    folder: checkFolder,
    check: optional(checkBoolean),
  }),
  /** Stores what `configFolderPlan` has shown, under one revision. */
  configFolderSync: sessionWrite<Omit<FolderRequest, 'folder'> & { readonly basis: PlanBasis }, FolderSyncResult>({
    ...FOLDER,
    basis: (value, field) => {
      for (const name of ['changes', 'scene'])
        checkText(checkObject(value, field)[name], `${field}.${name}`, DIGEST_BYTES);
    },
  }),
};

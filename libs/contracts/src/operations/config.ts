import type { ErrorBody } from '../errors.js';
import {
  MAX_AUTHOR_BYTES,
  MAX_COMMENT_BYTES,
  MAX_CONFIG_FILE_BYTES,
  MAX_FILE_NAME_BYTES,
  MAX_KEPT_VERSIONS,
  MAX_PLAN_TIMEOUT_MS,
  MIN_ROLLOUT_TIMEOUT_MS,
} from '../limits.js';
import type { ConfigWarning, InstanceVerdict, ReviewOptions, Warned } from '../plan.js';
import type { Precondition } from '../precondition.js';
import {
  checkChanges,
  checkDocuments,
  checkHeldLock,
  checkNamespace,
  checkPrecondition,
  checkPrefix,
  checkSchema,
  checkSecrets,
  checkSettingKey,
  checkStoredValue,
} from '../validation/check-config.js';
import {
  checkBoolean,
  checkBytes,
  checkInteger,
  checkOneOf,
  checkPositive,
  checkText,
} from '../validation/field-checks.js';
import { refuse } from '../validation/invalid-request.js';
import { optional, read, sessionWrite, type FieldCheck, type NoFields } from './operation.js';
import type { RolloutPlan } from '../rollout.js';
import { checkPlan } from '../validation/check-rollout.js';

export type ConfigFormat = 'json' | 'yaml' | 'env' | 'properties' | 'toml';
export const CONFIG_FORMATS: readonly ConfigFormat[] = ['json', 'yaml', 'env', 'properties', 'toml'];
/** `flagd` is flagd's file of feature flags, in JSON or YAML. No file name implies it. */
export type ConfigFileFormat = ConfigFormat | 'flagd';
export const CONFIG_FILE_FORMATS: readonly ConfigFileFormat[] = [...CONFIG_FORMATS, 'flagd'];
/** The names in an env export: those that `config exec` sets (`APIKEY`), or the keys wherever they are valid names (`apiKey`). */
export type EnvNames = 'variable' | 'stored';
export const ENV_NAMES: readonly EnvNames[] = ['variable', 'stored'];

/** What every change of settings may carry. */
export type ChangeContext = {
  readonly author?: string;
  readonly comment?: string;
  /** Writes even if a reader rejects the change, none would see it, or its text is altered. The history records it. */
  readonly force?: boolean;
  /** Refused with LOCK_NOT_HELD unless this grant holds the lock when the change is applied. */
  readonly ifLockHeld?: { readonly name: string; readonly fencingToken: number };
};

/** `value` is JSON text; null deletes the setting. */
export type WireSettingWrite = {
  readonly key: string;
  readonly value: Uint8Array | null;
  readonly ifRevision?: number;
  /** True encrypts the value. False lets plain text replace a secret, which is refused otherwise. */
  readonly secret?: boolean;
};
/** Null where the setting does not exist. */
export type WireDifference = {
  readonly key: string;
  readonly before: Uint8Array | null;
  readonly after: Uint8Array | null;
  /** Neither side is encrypted, but a side is masked in whole or in part. */
  readonly storedPlain?: true;
};
export type ConfigDiffResult = Warned & {
  readonly revision: number;
  readonly changes: readonly WireDifference[];
  /** Of the roll-out that was started for the changes. Absent if there is nothing to change. */
  readonly rolloutId?: number;
  /** Only with `check`: every instance that reads the namespace. */
  readonly instances?: readonly InstanceVerdict[];
  /** Only with `check`: no instance rejects the change or stays silent and, with `strict`, there is no warning. */
  readonly accepted?: boolean;
};

/** An entry of `details.violations` of a SCHEMA_VIOLATION. */
export type SchemaViolation = {
  readonly key: string;
  /** Of the schema that the value breaks. */
  readonly prefix: string;
  /** A JSON Pointer into the value; empty for the value itself. */
  readonly path: string;
  /** The schema keyword that failed. */
  readonly rule: string;
  readonly message: string;
};

type EncryptionKeyUse = {
  readonly id: string;
  /** Whether the responding node has the key. */
  readonly loaded: boolean;
  /** Settings whose current value is encrypted with it. */
  readonly current: number;
  /** Past versions that are encrypted with it. */
  readonly history: number;
};

type InNamespace = { readonly namespace: string };
type HistoryCut = Pick<Warned, 'notes'> & {
  readonly revision: number;
  /** The number of versions removed. */
  readonly purged: number;
};

/** Sets or deletes one setting. */
type SetRequest = InNamespace &
  ChangeContext &
  Omit<WireSettingWrite, 'ifRevision'> & { readonly precondition?: Precondition };

/** `replace` also deletes the keys below. */
type ApplyRequest = InNamespace &
  ReviewOptions &
  ChangeContext & {
    readonly changes: readonly (WireSettingWrite & { readonly replace?: boolean })[];
    readonly rollout?: RolloutPlan;
  };

/** `warnings` has been a list of sentences since 0.2, so the same warnings with their codes need another name. */
type ImportResult = Omit<ConfigDiffResult, 'warnings'> & {
  readonly warnings: readonly string[];
  readonly warningDetails?: readonly ConfigWarning[];
};

/** Of one `key`, of the keys under `prefix`, or of the whole namespace. */
type RollbackRequest = InNamespace &
  ReviewOptions &
  ChangeContext & {
    readonly key?: string;
    readonly prefix?: string;
    readonly toRevision: number;
    /** Refuses with KEY_NOT_FOUND instead of deleting `key`. */
    readonly mustExist?: boolean;
    /** Allows it to leave a part of a commit, or a changed key below or above `key`. */
    readonly partial?: boolean;
    readonly precondition?: Precondition;
    /** Starts a roll-out instead of writing. */
    readonly rollout?: RolloutPlan;
  };

/** Of one `key`, or of the whole namespace. */
type UndoRequest = InNamespace &
  ReviewOptions &
  ChangeContext & {
    readonly key?: string;
    /** Undoes it in every namespace and every step of its sync, and gives each key as `namespace/key`. */
    readonly all?: boolean;
    /** Allows it to leave what the same commit changed elsewhere. */
    readonly partial?: boolean;
    /** Of the change. A dry run may omit it, to find the last one. */
    readonly revision?: number;
    readonly rollout?: RolloutPlan;
  };

/** A change of settings, as their history has it. */
export type RecordedChange = {
  readonly revision: number;
  readonly updatedAtMs: number;
  readonly author: string;
  readonly comment: string;
};

type ImportRequest = InNamespace &
  ReviewOptions &
  ChangeContext & {
    readonly content: Uint8Array;
    /** Default: the one that `fileName` suggests. */
    readonly format?: ConfigFileFormat;
    readonly fileName?: string;
    readonly documents?: readonly number[];
    /** A map whose key has this many segments is one setting. */
    readonly depth?: number;
    readonly prune?: boolean;
    /** Encrypts every setting of the file. Without it, a file that would change a secret is refused, and `prune` leaves secrets. */
    readonly secret?: boolean;
    /** Starts a roll-out instead of writing. */
    readonly rollout?: RolloutPlan;
    /** Reads and prunes only the settings under it. Every key of the file must start with it. */
    readonly prefix?: string;
  };

const flag = optional(checkBoolean);
const checkFormat: FieldCheck = (value, field) => checkOneOf(value, field, CONFIG_FILE_FORMATS);
const ofKeyRollback = (check: FieldCheck): FieldCheck =>
  optional((value, field, request, limits) => {
    if (request['key'] === undefined || request['dryRun'] === true) refuse(field, 'needs a key, and no dry run');
    check(value, field, request, limits);
  });
export const REVIEW: Readonly<Record<keyof ReviewOptions, FieldCheck>> = {
  dryRun: flag,
  strict: flag,
  check: optional((value, field, { dryRun }) => {
    checkBoolean(value, field);
    if (value === true && dryRun !== true)
      refuse(field, 'needs dryRun; to check and then write, give a rollout without stages');
  }),
  timeoutMs: optional((value, field, { check }) => {
    if (check !== true) refuse(field, 'needs check');
    checkInteger(value, field, { min: MIN_ROLLOUT_TIMEOUT_MS, max: MAX_PLAN_TIMEOUT_MS });
  }),
};
export const CHANGE_CONTEXT = {
  author: optional((value, field) => checkText(value, field, MAX_AUTHOR_BYTES)),
  comment: optional((value, field) => checkText(value, field, MAX_COMMENT_BYTES)),
  force: flag,
  ifLockHeld: optional(checkHeldLock),
};

/** Keys and prefixes are relative to the namespace. */
export const CONFIG_OPERATIONS = {
  /** `deleted` is present for a deletion. */
  configSet: sessionWrite<SetRequest, Warned & { readonly revision: number; readonly deleted?: number }>({
    namespace: checkNamespace,
    key: checkSettingKey,
    value: (value, field, { secret }, limits) => checkStoredValue(value, field, secret, limits),
    secret: flag,
    ...CHANGE_CONTEXT,
    precondition: optional(checkPrecondition),
  }),
  configChange: sessionWrite<
    InNamespace & ChangeContext & { readonly changes: readonly WireSettingWrite[] },
    Warned & { readonly revision: number; readonly changed: number }
  >({ namespace: checkNamespace, changes: checkChanges, ...CHANGE_CONTEXT }),
  /** A change or the start of a roll-out, with the options that need a look at the settings first. */
  configApply: sessionWrite<ApplyRequest, ConfigDiffResult & { readonly changed: number }>({
    namespace: checkNamespace,
    changes: checkChanges,
    ...CHANGE_CONTEXT,
    ...REVIEW,
    rollout: optional(checkPlan),
  }),
  configDiff: read<
    InNamespace & { readonly prefix?: string; readonly fromRevision: number; readonly toRevision?: number },
    ConfigDiffResult & {
      /** Replacements for some of `changes`, to show unless the caller reveals secrets. */
      readonly masked?: readonly WireDifference[];
    }
  >({
    namespace: checkNamespace,
    fromRevision: checkPositive,
    prefix: optional(checkPrefix),
    toRevision: optional(checkPositive),
  }),
  configRollback: sessionWrite<RollbackRequest, ConfigDiffResult>({
    namespace: (value, field, { key, prefix }) => {
      checkNamespace(value, field);
      if (key !== undefined && prefix !== undefined) refuse('prefix', 'cannot be combined with key');
    },
    toRevision: checkPositive,
    ...CHANGE_CONTEXT,
    key: optional(checkSettingKey),
    prefix: optional(checkPrefix),
    ...REVIEW,
    mustExist: ofKeyRollback(checkBoolean),
    precondition: ofKeyRollback(checkPrecondition),
    rollout: optional(checkPlan),
    partial: optional(checkBoolean),
  }),
  /** Restores what one change replaced. REVISION_MISMATCH if one of those settings has changed since. */
  configUndo: sessionWrite<UndoRequest, ConfigDiffResult & { readonly undone: RecordedChange }>({
    namespace: checkNamespace,
    key: optional(checkSettingKey),
    all: optional((value, field, { rollout, check, strict }) => {
      checkBoolean(value, field);
      if (value === true && (rollout !== undefined || check === true || strict === true))
        refuse(field, 'allows no check, roll-out or strict write');
    }),
    // Otherwise a repeated request would find its own first attempt.
    revision: (value, field, { dryRun }) => {
      if (value !== undefined || dryRun !== true) checkPositive(value, field);
    },
    ...CHANGE_CONTEXT,
    ...REVIEW,
    rollout: optional(checkPlan),
    partial: optional(checkBoolean),
  }),
  configImport: sessionWrite<ImportRequest, ImportResult>({
    namespace: checkNamespace,
    content: (value, field) => checkBytes(value, field, MAX_CONFIG_FILE_BYTES),
    ...CHANGE_CONTEXT,
    format: optional(checkFormat),
    fileName: optional((value, field) => checkText(value, field, MAX_FILE_NAME_BYTES)),
    documents: optional(checkDocuments),
    depth: optional(checkPositive),
    prune: flag,
    secret: flag,
    ...REVIEW,
    rollout: optional(checkPlan),
    prefix: optional(checkPrefix),
  }),
  configExport: read<
    InNamespace & {
      readonly format: ConfigFileFormat;
      readonly reveal?: boolean;
      readonly prefix?: string;
      readonly names?: EnvNames;
    },
    { readonly revision: number; readonly text: string }
  >({
    namespace: checkNamespace,
    format: checkFormat,
    reveal: flag,
    prefix: optional(checkPrefix),
    names: optional((value, field) => checkOneOf(value, field, ENV_NAMES)),
  }),
  /** `schema` is JSON text; null removes the schema. */
  configSetSchema: sessionWrite<
    InNamespace & { readonly prefix: string; readonly schema: Uint8Array | null },
    { readonly revision: number }
  >({ namespace: checkNamespace, prefix: checkPrefix, schema: checkSchema }),
  configSchemas: read<
    InNamespace,
    { readonly revision: number; readonly schemas: readonly { readonly prefix: string; readonly schema: Uint8Array }[] }
  >({ namespace: checkNamespace }),
  configPurge: sessionWrite<InNamespace & { readonly key?: string }, HistoryCut>({
    namespace: checkNamespace,
    key: optional(checkSettingKey),
  }),
  configRetention: sessionWrite<InNamespace & { readonly versions: number }, HistoryCut>({
    namespace: checkNamespace,
    versions: (value, field) => checkInteger(value, field, { min: 1, max: MAX_KEPT_VERSIONS }),
  }),
  /** Decrypts stored values that the caller has read. There is one result for each, in order. */
  configReveal: read<
    InNamespace & { readonly secrets: readonly { readonly key: string; readonly value: Uint8Array }[] },
    { readonly secrets: readonly ({ readonly value: Uint8Array } | { readonly error: ErrorBody })[] }
  >({ namespace: checkNamespace, secrets: checkSecrets }),
  secretKeys: read<
    NoFields,
    {
      readonly nodeId: string;
      readonly activeKeyId: string | null;
      readonly encryptionKeys: readonly EncryptionKeyUse[];
    }
  >({}),
  /**
   * Encrypts a batch of current secrets with the node's active key. Repeat it while `more` is true.
   * `skipped`: why secrets were left as they are; at most 100 messages.
   */
  secretReencrypt: sessionWrite<
    NoFields,
    {
      readonly reencrypted: number;
      /** Secrets are left: repeat the request. */
      readonly more: boolean;
      readonly skipped: readonly string[];
    }
  >({}),
};

import type {
  ChangeContext,
  ConfigDiffResult,
  ConfigFileFormat,
  ConfigNote,
  ConfigWarning,
  InstanceVerdict,
  RequestOf,
  ReviewOptions,
  RolloutPlan,
} from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { checkConditions } from '../kv/operation.js';
import { toJsonBytes } from '../kv/text-codec.js';
import { checked, CHECKED_LATER, FLAG, optionCheck, REQUIRED_LIST } from '../options/option-checks.js';
import { settingValue } from './config-entry.js';
import type { Revealable } from './secrets/reveal.js';
import { secretField } from './secrets/secret-value.js';

export type ConfigChangeOptions = {
  /** The author of the change. It is kept in the history, as is `comment`. */
  readonly author?: string;
  readonly comment?: string;
  /** A lock of the caller. The change fails with LockNotHeldError unless it is still held when the change is applied. */
  readonly ifLockHeld?: { readonly name: string; readonly fencingToken: number };
  /** Stores nothing if there is a warning, and fails with the code STRICT_REFUSED. Needs the permission `read` too. */
  readonly strict?: boolean;
  /**
   * Writes even if a running reader rejects the change, no reader would see it, or its text is altered. Each of these fails with the
   * code STRICT_REFUSED otherwise. The history and the audit log record it.
   */
  readonly force?: boolean;
};

/** One write of an atomic change. `ifRevision`: the entry's revision that must be current; 0 if it must not exist. `replace` also deletes the keys below. */
export type ConfigWrite = { readonly key: string; readonly ifRevision?: number; readonly replace?: boolean } & (
  | { readonly value: unknown; readonly secret?: boolean }
  | { readonly delete: true }
);

export type ConfigDifference = {
  readonly key: string;
  readonly type: 'added' | 'changed' | 'removed';
  /** Undefined where the setting does not exist. */
  readonly before: unknown;
  readonly after: unknown;
  /** Set if the value is a secret before or after the change, or if any part of it is masked. */
  readonly secret?: true;
  /** Set with `secret` if the setting is not encrypted, and is masked as a possible copy of a secret. `get` returns its value. */
  readonly storedPlain?: true;
};

/** `changes` are in key order. */
export type ConfigDiff = { readonly revision: number; readonly changes: readonly ConfigDifference[] };

/**
 * A diff with the results of its review. `instances` and `accepted` are those of a plan, and need the options `dryRun`
 * and `check`. `warnings` is absent if there are none.
 */
export type ReviewedDiff = ConfigDiff & Partial<ConfigPlan>;

/** What a change would do. */
export type ConfigPlan = ConfigDiff & {
  readonly warnings: readonly ConfigWarning[];
  /** Absent if there are none. `strict` ignores them. */
  readonly notes?: readonly ConfigNote[];
  /** Every running instance that reads the namespace. */
  readonly instances: readonly InstanceVerdict[];
  /** No instance rejects the change or stays silent and, with `strict`, there is no warning. */
  readonly accepted: boolean;
};

export type ConfigRollbackOptions = ConfigChangeOptions &
  ReviewOptions & {
    readonly toRevision: number;
    /** Allows it to leave the rest of a synced commit, or a changed key below or above `key`. */
    readonly partial?: boolean;
    /** Restores only this key. */
    readonly key?: string;
    /** Restores only the keys that start with this prefix. */
    readonly prefix?: string;
    /** Starts a roll-out of the changes instead of writing them. */
    readonly rollout?: RolloutPlan;
  };

export type ConfigUndoOptions = ConfigChangeOptions &
  ReviewOptions & {
    /** Allows it to leave what the same synced commit changed in other namespaces. */
    readonly partial?: boolean;
    /** Undoes the change only for this key. */
    readonly key?: string;
    /** The revision of the change to undo. Default: the last one that changed a value, unless that took back another. */
    readonly revision?: number;
    /** Starts a roll-out of the changes instead of storing them. */
    readonly rollout?: RolloutPlan;
  };

export type ConfigImportOptions = ConfigChangeOptions &
  ReviewOptions & {
    /** Reads and prunes only the settings under it. Every key of the file must start with it. */
    readonly prefix?: string;
    /** The file's format. Default: the one that `fileName` suggests. */
    readonly format?: ConfigFileFormat;
    /** The file's name, which errors and warnings show. */
    readonly fileName?: string;
    /** The YAML documents to merge, counted from 1. Required if the file has several. */
    readonly documents?: readonly number[];
    /** A map whose key has this many segments is one setting, and replaces the settings below it. */
    readonly depth?: number;
    /** Deletes the settings that the file lacks. Secrets stay, unless the import has `secret`. */
    readonly prune?: boolean;
    /** Encrypts every setting of the file. Without it, a file that would change a secret is refused. */
    readonly secret?: boolean;
    /** Starts a roll-out of the changes instead of writing them. */
    readonly rollout?: RolloutPlan;
  };

/** Whether any change option is set. If none is, a write is a plain put or delete. */
export const hasChangeOptions = (options: ConfigChangeOptions): boolean =>
  Boolean(options.strict) ||
  Boolean(options.force) ||
  Object.keys(options).some((name) => ['author', 'comment', 'ifLockHeld'].includes(name));

/** Reduces a lock to the fields that are sent. A flag that is false is left out, because a plain put or delete has no such field. */
export function wireOptions<Options extends ConfigChangeOptions>(given: Options): Options & ChangeContext {
  const options = { ...given };
  if (!options.strict) Reflect.deleteProperty(options, 'strict');
  if (!options.force) Reflect.deleteProperty(options, 'force');
  if (!Object.hasOwn(options, 'ifLockHeld')) return options;
  // `tryAcquire` gives null, which must not pass for "no condition".
  if (!options.ifLockHeld)
    throw new InvalidArgumentError('ifLockHeld must be a lock', { details: { field: 'ifLockHeld' } });
  const { name, fencingToken } = options.ifLockHeld;
  return { ...options, ifLockHeld: { name, fencingToken } };
}

const checkWrite = optionCheck<Partial<Record<KeyOfAny<ConfigWrite>, unknown>>>('a write of config.apply', {
  key: CHECKED_LATER,
  value: CHECKED_LATER,
  delete: FLAG,
  secret: CHECKED_LATER,
  replace: FLAG,
  ifRevision: CHECKED_LATER,
});
type KeyOfAny<Union> = Union extends unknown ? keyof Union : never;

export function wireWrites(writes: readonly ConfigWrite[]): RequestOf<'configApply'>['changes'] {
  return checked('config.apply', 'writes', REQUIRED_LIST, writes).map(wireWrite);
}

function wireWrite(given: ConfigWrite): RequestOf<'configApply'>['changes'][number] {
  checkConditions(given);
  given = checkWrite(given);
  const { replace = false, ...plain } = given;
  const write = replace ? given : plain;
  if ('value' in write) return { ...write, value: toJsonBytes(write.value) };
  const { delete: isDeletion, ...rest } = write;
  if (isDeletion) return { ...rest, value: null };
  throw new InvalidArgumentError(`${write.key}: give a value, or delete: true`, { details: { field: 'value' } });
}

export function configDiff(result: ConfigDiffResult, revealed: readonly Revealable[] = []): ConfigDiff {
  const sides = new Map(revealed.map((side) => [side.value, side]));
  const changes = result.changes.map(({ key, storedPlain, ...stored }): ConfigDifference => {
    const [before, after] = [stored.before, stored.after].map((value) =>
      value === null ? null : settingValue(sides.get(value) ?? { value }),
    );
    const type = before === null ? 'added' : after === null ? 'removed' : 'changed';
    const marks = storedPlain ? { secret: storedPlain, storedPlain } : secretField(before?.secret ?? after?.secret);
    return { key, type, before: before?.value, after: after?.value, ...marks };
  });
  return { revision: result.revision, changes };
}

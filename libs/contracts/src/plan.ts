import type { InstanceInfo } from './instance.js';

/**
 * - `SHADOWED`: part of a written value stays hidden, by keys below it or by a later layer of every instance that reads it.
 * - `ROLLOUT_RUNNING`: the namespace has a roll-out, which this write may have aborted.
 * - `STILL_REJECTED`: an instance rejects stored settings that the request names and leaves as they are.
 * - `UNUSED`: no instance's validator declares or keeps the key.
 * - `DEFAULTED`: after a deletion, or for an invalid value, an instance falls back to a default.
 * - `NO_EFFECT`: no instance's value changes.
 * - `FILE`: an imported file has valid text that is probably a mistake.
 */
export const WARNING_CODES = [
  'SHADOWED',
  'ROLLOUT_RUNNING',
  'STILL_REJECTED',
  'UNUSED',
  'DEFAULTED',
  'NO_EFFECT',
  'FILE',
] as const;

/** Why a write may not do what its author expects. */
export type ConfigWarning = {
  readonly code: (typeof WARNING_CODES)[number];
  /** The first of the keys concerned. One may lead into an object. */
  readonly keys: readonly string[];
  readonly message: string;
};

/**
 * What a write did that is worth knowing, and is no mistake. `strict` ignores notes, and later releases may add codes.
 * - `REPLACED`: an import replaces the value of another author.
 * - `SECRET_KEPT`: a new key is encrypted because it is named like a secret, or a secret that the write covers stays as it is.
 * - `PLAIN_COPY`: a setting, or a past version of it, has a plain value that is named like a secret.
 * - `EDIT_BREAKS_SCHEMA`: a sync keeps a hand edit that the file's schema refuses.
 * - `SHARED`: another source's file has a key that a sync adopts or drops.
 * - `OTHER_SOURCE`: another source's key overrides a file's value, or is not taken over.
 * - `PART_OF_COMMIT`: an undo of all has nothing left to do, or another sync may have been of the same commit.
 * - `HIDES_EDIT`: an undo hides a hand edit of another layer.
 * - `BASE_ERASED`: after a purge, a sync cannot tell whether the file has changed a key that was edited by hand.
 */
export type ConfigNote = { readonly code: string; readonly keys: readonly string[]; readonly message: string };

/** Each is absent if there are none. */
export type Warned = {
  readonly warnings?: readonly ConfigWarning[];
  /** What a write of settings did that is worth knowing. `strict` ignores notes. */
  readonly notes?: readonly ConfigNote[];
};

export const warned = (warnings: readonly ConfigWarning[] = [], notes: readonly ConfigNote[] = []): Warned => ({
  ...(warnings.length > 0 && { warnings }),
  ...(notes.length > 0 && { notes }),
});

/** What one instance makes of a planned change. */
export type InstanceVerdict = Pick<InstanceInfo, 'name' | 'host' | 'pid'> & {
  readonly lease: string;
  /** `unaffected`: its values stay as they are. `validated`: the validator passed, but it is too slow, or the SDK too old, to tell more. */
  readonly verdict: 'accepted' | 'unaffected' | 'validated' | 'rejected' | 'silent';
  /** Why it rejected the change. */
  readonly reason: string | null;
  /** Written paths that its validator neither declares nor keeps. */
  readonly unused: readonly string[];
  /** Paths for which it falls back to a default, because they are removed or invalid. */
  readonly defaulted: readonly string[];
  /** Empty. The CLI of 1.0 reads it. */
  readonly masked: readonly string[];
};

export type ReviewOptions = {
  /** Stores nothing if there is a warning. */
  readonly strict?: boolean;
  /** Reports the changes and their warnings, and checks the schemas, but writes nothing. */
  readonly dryRun?: boolean;
  /** With `dryRun`: also asks the running instances. Needs the permission `plan`. */
  readonly check?: boolean;
  /** With `check`: how long an instance may take to answer. Default: 10 seconds. */
  readonly timeoutMs?: number;
};

/** Whether a list of writes needs the operation `configApply`. The plainer operations work without `read`. */
export const needsReview = ({ strict, dryRun, check }: ReviewOptions, writes: readonly unknown[]): boolean =>
  Boolean(strict) ||
  Boolean(dryRun) ||
  Boolean(check) ||
  writes.some((write) => typeof write === 'object' && write !== null && 'replace' in write);

import type { Revision } from '../ids.js';

/** Settings are the keys `config/<namespace>/<name>`. */
export const CONFIG_PREFIX = 'config/';
export const NAMESPACE_PREFIX = /^config\/[^/]+\/$/;

/** `config/<namespace>/` of a setting's key; empty if it has none. */
export const namespacePrefixOf = (key: string): string => key.slice(0, key.indexOf('/', CONFIG_PREFIX.length) + 1);

export type SettingWrite = {
  /** The key after the change's `prefix`. */
  readonly name: string;
  /** Null deletes the setting. */
  readonly value: Uint8Array | null;
  readonly expectedModRevision: Revision | null;
  /** Plain text may replace a secret. */
  readonly replacesSecret?: true;
};

/** Who made a change and why, as UTF-8 bytes; empty when not given. */
export type ChangeNote = { readonly author: string; readonly comment: string };

/** The note of a revision. `comments` replaces `comment` in some namespaces, by their prefixes. */
export type RevisionNote = ChangeNote & { readonly comments?: ReadonlyMap<string, string> | undefined };

/** Writes many settings under one revision, or none. */
export type ConfigChangeCommand = ChangeNote & {
  readonly type: 'configChange';
  readonly prefix: string;
  readonly writes: readonly SettingWrite[];
  /** Refused as LOCK_NOT_HELD unless this grant still holds the lock. */
  readonly lock: { readonly name: string; readonly fencingToken: number } | null;
  /**
   * The state that the writes were computed from. Refused as BASIS_CHANGED unless `prefix` has exactly `count` other
   * keys without a lease, none of them modified after `revision`.
   */
  readonly basis: { readonly revision: number; readonly count: number } | null;
  /**
   * Hash of the request from which a node computed the writes, or empty. It identifies a retry, whose computed writes
   * may differ.
   */
  readonly requestHash: string;
};

export type SettingsChange = Omit<ConfigChangeCommand, 'type'>;

/** `breaksCandidate`: valid under the active schemas, but not under one that is about to become active. */
export const SCHEMA_VERDICTS = ['valid', 'breaksCandidate', 'invalid'] as const;
export type SchemaVerdict = (typeof SCHEMA_VERDICTS)[number];

export const SCHEMA_STEPS = ['announce', 'activate', 'withdraw', 'remove'] as const;

/**
 * A schema is announced as a candidate, checked against the present values, and then activated. A write that breaks the
 * candidate withdraws it, so no such value slips in, and valid writes never delay it.
 */
export type ConfigSchemaCommand = {
  readonly type: 'configSchema';
  readonly step: (typeof SCHEMA_STEPS)[number];
  readonly prefix: string;
  /** JSON text, as UTF-8 bytes. */
  readonly schema: string;
  /** For `activate` and `withdraw`: the revision of the candidate that was checked. */
  readonly candidateRevision: number;
};

export type ConfigCommand =
  | ConfigChangeCommand
  | ConfigSchemaCommand
  /** Drops the past versions of one setting, or of the whole namespace if `name` is empty. */
  | { readonly type: 'configPurge'; readonly prefix: string; readonly name: string }
  | { readonly type: 'configRetention'; readonly prefix: string; readonly keptVersions: number };

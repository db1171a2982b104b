import type { SecretOperations } from './secret-requests.js';

export type ConfigFormat = 'json' | 'yaml' | 'env' | 'properties' | 'toml';

/** What every change of settings may carry. */
export type ChangeContext = {
  readonly author?: string;
  readonly comment?: string;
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
};
export type ConfigDiffResult = { readonly revision: number; readonly changes: readonly WireDifference[] };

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

type InNamespace = { readonly namespace: string };
type HistoryCut = { readonly revision: number; readonly purged: number };

/** Keys and prefixes are relative to the namespace. */
export interface ConfigOperations extends SecretOperations {
  configChange: {
    request: InNamespace & ChangeContext & { readonly changes: readonly WireSettingWrite[] };
    result: { readonly revision: number; readonly changed: number };
  };
  configDiff: {
    request: InNamespace & { readonly prefix?: string; readonly fromRevision: number; readonly toRevision?: number };
    result: ConfigDiffResult;
  };
  /** Of one `key`, of the keys under `prefix`, or of the whole namespace. */
  configRollback: {
    request: InNamespace &
      ChangeContext & {
        readonly key?: string;
        readonly prefix?: string;
        readonly toRevision: number;
        readonly dryRun?: boolean;
      };
    result: ConfigDiffResult;
  };
  /** `format` defaults to the one that `fileName` suggests. */
  configImport: {
    request: InNamespace &
      ChangeContext & {
        readonly content: Uint8Array;
        readonly format?: ConfigFormat;
        readonly fileName?: string;
        readonly documents?: readonly number[];
        readonly prune?: boolean;
        /** Encrypts every setting of the file. A setting that is secret stays so in any case. */
        readonly secret?: boolean;
        readonly dryRun?: boolean;
      };
    result: ConfigDiffResult & { readonly warnings: readonly string[] };
  };
  configExport: {
    request: InNamespace & { readonly format: ConfigFormat; readonly reveal?: boolean };
    result: { readonly revision: number; readonly text: string };
  };
  /** `schema` is JSON text; null removes the schema. */
  configSetSchema: {
    request: InNamespace & { readonly prefix: string; readonly schema: Uint8Array | null };
    result: { readonly revision: number };
  };
  configSchemas: {
    request: InNamespace;
    result: {
      readonly revision: number;
      readonly schemas: readonly { readonly prefix: string; readonly schema: Uint8Array }[];
    };
  };
  configPurge: { request: InNamespace & { readonly key?: string }; result: HistoryCut };
  configRetention: { request: InNamespace & { readonly versions: number }; result: HistoryCut };
}

// Settings are bytes in `@latchkey/contracts`, and JSON values over HTTP.
import type { ChangeContext, ConfigDiffResult, ConfigWarning, InstanceVerdict, ResultOf } from '@latchkey/contracts';
import type { JsonValueFields, VersionFields, Written } from './shared.schemas.js';

type Secrecy = {
  /** Stored encrypted, and masked unless it is revealed. */
  readonly secret?: boolean;
};
type Updated = {
  /** @format date-time */
  readonly updatedAt: string;
};
type AnyJson<Field extends string> = { readonly [Name in Field]: unknown };
type SettingValue = JsonValueFields & Secrecy;
type Key = { readonly key: string };
type Revision = { readonly revision: number };
type PageInNamespace = { readonly namespace: string; readonly revision: number; readonly more: boolean };

type SettingEntry = Key &
  SettingValue & {
    /** That of the last write. */
    readonly revision: number;
  } & VersionFields &
  Updated;
type Setting = SettingEntry & { readonly namespace: string };

type SettingVersion = Partial<SettingValue & Updated> &
  Revision & {
    readonly type: 'set' | 'delete';
    readonly version?: number;
    /** Why this version of a secret could not be decrypted. */
    readonly revealError?: string;
    readonly author?: string;
    readonly comment?: string;
  };

export type Difference = Key & { readonly type: 'added' | 'removed' | 'changed' } & Partial<
    AnyJson<'before' | 'after'>
  > &
  Secrecy & {
    /** With `secret`: the setting is not encrypted, and is masked as a possible copy of a secret. */
    readonly storedPlain?: true;
  };
type Diff = Omit<ConfigDiffResult, 'changes'> & { readonly changes: readonly Difference[] };

export type ConfigSchemas = {
  /** Applies the change only while this grant holds the lock. */
  LockGuard: NonNullable<ChangeContext['ifLockHeld']>;
  /** Has either a `value` or `delete: true`. */
  SettingWrite: Key &
    Partial<AnyJson<'value'>> &
    Secrecy & {
      readonly delete?: boolean;
      readonly ifRevision?: number;
      /** Also deletes the keys below. */
      readonly replace?: boolean;
    };
  SettingEntry: SettingEntry;
  Setting: Setting;
  ListSettingsResponse: PageInNamespace & { readonly entries: readonly SettingEntry[] };
  LayeredView: Revision & { readonly entries: readonly Setting[] };
  SettingVersion: SettingVersion;
  GetSettingHistoryResponse: PageInNamespace & Key & { readonly versions: readonly SettingVersion[] };
  SettingEvent:
    | ({ readonly type: 'set'; readonly version: number } & Key &
        SettingValue &
        AnyJson<'previous'> &
        Revision &
        Updated)
    | ({ readonly type: 'delete' } & Key & AnyJson<'previous'> & Revision)
    | ({ readonly type: 'reset'; readonly entries: readonly SettingEntry[] } & Revision);
  Difference: Difference;
  InstanceVerdict: InstanceVerdict;
  Diff: Diff;
  Plan: Required<Omit<Diff, 'notes' | 'rolloutId'>> & Pick<Diff, 'notes'>;
  ImportNamespaceResponse: Omit<Diff, 'warnings'> & {
    readonly warnings: readonly string[];
    /** The same warnings, with their codes and keys. */
    readonly warningDetails?: readonly ConfigWarning[];
  };
  RollBackSettingResponse: Written & Pick<Diff, 'rolloutId'>;
  ChangeSettingsResponse: ResultOf<'configChange'>;
  Purged: ResultOf<'configPurge'>;
  ExportNamespaceResponse: ResultOf<'configExport'>;
  ListSchemasResponse: Revision & { readonly schemas: readonly ({ readonly prefix: string } & AnyJson<'schema'>)[] };
  ListEncryptionKeysResponse: ResultOf<'secretKeys'>;
  ReencryptSecretsResponse: ResultOf<'secretReencrypt'>;
};

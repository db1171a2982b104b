import * as z from 'zod';
import {
  anyJson,
  fencingToken,
  JSON_VALUE_FIELDS,
  leaseId,
  more,
  revision,
  SettingWarning,
  VERSION_FIELDS,
  Written,
} from './shared-schemas.js';

const key = z.string();
const namespace = z.string();
const secret = z.boolean().optional().describe('Stored encrypted, and masked unless it is revealed.');
const timestamp = z.string().meta({ format: 'date-time' });
const SettingValue = z.object({ ...JSON_VALUE_FIELDS, secret });

export const LockGuard = z
  .object({ name: z.string(), fencingToken })
  .describe('Applies the change only while this grant holds the lock.');
export const SettingWrite = z
  .object({
    key,
    value: anyJson.optional(),
    secret,
    delete: z.boolean().optional(),
    ifRevision: z.int().optional(),
    replace: z.boolean().optional().describe('Also deletes the keys below.'),
  })
  .describe('Has either a `value` or `delete: true`.');

export const SettingEntry = z.object({
  key,
  ...SettingValue.shape,
  revision: z.int(),
  ...VERSION_FIELDS,
  updatedAt: timestamp,
});
export const Setting = SettingEntry.extend({ namespace });
export const ListSettingsResponse = z.object({ namespace, revision, more, entries: z.array(SettingEntry) });
export const LayeredView = z.object({ revision, entries: z.array(Setting) });

export const SettingVersion = SettingValue.partial().extend({
  type: z.enum(['set', 'delete']),
  revision,
  version: z.int().optional(),
  updatedAt: timestamp.optional(),
  revealError: z.string().optional().describe('Why this version of a secret could not be decrypted.'),
  author: z.string().optional(),
  comment: z.string().optional(),
});
export const GetSettingHistoryResponse = z.object({
  namespace,
  key,
  revision,
  more,
  versions: z.array(SettingVersion),
});

export const SettingEvent = z.discriminatedUnion('type', [
  SettingValue.extend({
    type: z.literal('set'),
    key,
    previous: anyJson,
    revision,
    version: z.int(),
    updatedAt: timestamp,
  }),
  z.object({ type: z.literal('delete'), key, previous: anyJson, revision }),
  z.object({ type: z.literal('reset'), revision, entries: z.array(SettingEntry) }),
]);

export const Difference = z.object({
  key,
  type: z.enum(['added', 'removed', 'changed']),
  before: anyJson.optional(),
  after: anyJson.optional(),
  secret,
  storedPlain: z
    .literal(true)
    .optional()
    .describe('With `secret`: the setting is not encrypted, and is masked as a possible copy of a secret.'),
});
const rolloutId = z
  .int()
  .optional()
  .describe('Of the roll-out that the request started. Absent if there is nothing to change.');
export const InstanceVerdict = z.object({
  name: z.string(),
  host: z.string(),
  pid: z.int(),
  lease: leaseId,
  verdict: z
    .enum(['accepted', 'unaffected', 'validated', 'rejected', 'silent'])
    .describe('`validated`: the instance tells only that its validator passed.'),
  reason: z.string().nullable(),
  unused: z.array(key).describe('Written, but neither declared nor kept by its validator.'),
  defaulted: z.array(key).describe('Removed or invalid, and replaced by a default.'),
  masked: z.array(key).describe('Always empty.'),
});
const warnings = z.array(SettingWarning);
const instances = z.array(InstanceVerdict).describe('Of a plan: every instance that reads the namespace.');
const accepted = z
  .boolean()
  .describe('Of a plan: none rejects it or stays silent and, with `strict`, there is no warning.');
const changes = z.array(Difference);
export const Plan = z.object({ revision, changes, warnings, notes: Written.shape.notes, instances, accepted });
export const Diff = Plan.partial({ warnings: true, instances: true, accepted: true }).extend({ rolloutId });
export const RollBackSettingResponse = Written.extend({ rolloutId });
export const Purged = z.object({
  revision,
  purged: z.int().describe('The number of versions removed.'),
  notes: Written.shape.notes,
});
export const ChangeSettingsResponse = Written.extend({ changed: z.int() });
export const ImportNamespaceResponse = Diff.extend({
  warnings: z.array(z.string()),
  warningDetails: warnings.optional().describe('The same warnings, with their codes and keys.'),
});
export const ExportNamespaceResponse = z.object({ revision, text: z.string() });
export const ListSchemasResponse = z.object({
  revision,
  schemas: z.array(z.object({ prefix: z.string(), schema: anyJson })),
});

const EncryptionKey = z.object({
  id: z.string(),
  loaded: z.boolean().describe('Whether the responding node has the key.'),
  current: z.int().describe('Current values that are encrypted with it.'),
  history: z.int().describe('Past versions that are encrypted with it.'),
});
export const ListEncryptionKeysResponse = z.object({
  nodeId: z.string(),
  activeKeyId: z.string().nullable(),
  encryptionKeys: z.array(EncryptionKey),
});
export const ReencryptSecretsResponse = z.object({
  reencrypted: z.int(),
  more: z.boolean(),
  skipped: z.array(z.string()),
});

import * as z from 'zod';
import { named, type OperationGroup } from './operation.js';
import {
  anyJson,
  Deleted,
  fencingToken,
  JSON_VALUE_FIELDS,
  more,
  revision,
  timestamp,
  VERSION_FIELDS,
  Written,
} from './shared-schemas.js';

const key = z.string();
const namespace = z.string();
const secret = z.boolean().optional().describe('Stored encrypted, and masked unless it is revealed.');
const CHANGE_ERRORS = ['SECRET_UNAVAILABLE', 'LOCK_NOT_HELD', 'SCHEMA_VIOLATION', 'QUOTA_EXCEEDED'] as const;
const REVISION_ERRORS = ['COMPACTED', 'FUTURE_REVISION'] as const;

named(
  'LockGuard',
  z.object({ name: z.string(), fencingToken }).describe('Applies the change only while this grant holds the lock.'),
);
named(
  'SettingWrite',
  z
    .object({ key, value: anyJson.optional(), secret, delete: z.boolean().optional(), ifRevision: z.int().optional() })
    .describe('Has either a `value` or `delete: true`.'),
);

const SettingValue = z.object({ ...JSON_VALUE_FIELDS, secret });
const SettingEntry = named(
  'SettingEntry',
  z.object({ key, ...SettingValue.shape, revision: z.int(), ...VERSION_FIELDS, updatedAt: timestamp }),
);
const Setting = named('Setting', SettingEntry.extend({ namespace }));
const LayeredView = named('LayeredView', z.object({ revision, entries: z.array(Setting) }));
const Purged = named('Purged', z.object({ revision, purged: z.int().describe('The number of versions removed.') }));

const SettingVersion = named(
  'SettingVersion',
  SettingValue.partial().extend({
    type: z.enum(['set', 'delete']),
    revision,
    version: z.int().optional(),
    updatedAt: timestamp.optional(),
    revealError: z.string().optional().describe('Why this version of a secret could not be decrypted.'),
    author: z.string().optional(),
    comment: z.string().optional(),
  }),
);

const Difference = named(
  'Difference',
  z.object({
    key,
    type: z.enum(['added', 'removed', 'changed']),
    before: anyJson.optional(),
    after: anyJson.optional(),
    secret,
  }),
);
const Diff = named('Diff', z.object({ revision, changes: z.array(Difference) }));

const SettingEvent = named(
  'SettingEvent',
  z.discriminatedUnion('type', [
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
  ]),
);

export const SETTINGS_GROUP: OperationGroup = {
  tag: 'Settings',
  description: 'JSON values in namespaces, with their history.',
  operations: {
    'GET /v1/config/{namespace}': {
      id: 'listSettings',
      summary: 'List settings',
      response: z.object({ namespace, revision, more, entries: z.array(SettingEntry) }),
    },
    'GET /v1/config/{namespace}/{key}': {
      id: 'getSetting',
      summary: 'Read a setting',
      response: Setting,
      errors: ['KEY_NOT_FOUND', ...REVISION_ERRORS],
    },
    'PUT /v1/config/{namespace}/{key}': {
      id: 'setSetting',
      summary: 'Store a JSON value',
      response: Written,
      errors: CHANGE_ERRORS,
    },
    'DELETE /v1/config/{namespace}/{key}': {
      id: 'deleteSetting',
      summary: 'Delete a setting',
      response: Deleted,
      errors: ['SCHEMA_VIOLATION'],
    },
    'GET /v1/config/{namespace}/{key}/history': {
      id: 'getSettingHistory',
      summary: 'List the retained versions of a setting, oldest first',
      response: z.object({ namespace, key, revision, more, versions: z.array(SettingVersion) }),
    },
    'POST /v1/config/{namespace}/{key}/rollback': {
      id: 'rollBackSetting',
      summary: 'Write an old value as a new version',
      response: Written,
      errors: ['KEY_NOT_FOUND', ...REVISION_ERRORS, ...CHANGE_ERRORS],
    },
    'GET /v1/config/{namespace}/watch': {
      id: 'watchSettings',
      summary: 'Stream changes of settings',
      description: 'If the requested history is gone, one `reset` event carries all settings and the stream continues.',
      events: SettingEvent,
    },
    'GET /v1/layers': { id: 'getLayers', summary: 'Read several namespaces as one view', response: LayeredView },
    'GET /v1/layers/watch': {
      id: 'watchLayers',
      summary: 'Stream the whole view after each change',
      events: LayeredView,
    },
  },
};

export const NAMESPACES: OperationGroup = {
  tag: 'Namespaces',
  description: 'Atomic changes, diffs, files and schemas of a whole namespace.',
  operations: {
    'POST /v1/config/{namespace}/-/changes': {
      id: 'changeSettings',
      summary: 'Change several settings in one revision',
      response: z.object({ revision, changed: z.int() }),
      errors: ['REVISION_MISMATCH', 'DUPLICATE_KEY', ...CHANGE_ERRORS],
    },
    'GET /v1/config/{namespace}/-/diff': {
      id: 'diffNamespace',
      summary: 'Compare two revisions',
      response: Diff,
      errors: REVISION_ERRORS,
    },
    'POST /v1/config/{namespace}/rollback': {
      id: 'rollBackNamespace',
      summary: 'Restore the settings of an earlier revision',
      response: Diff,
      errors: [...REVISION_ERRORS, ...CHANGE_ERRORS],
    },
    'POST /v1/config/{namespace}/-/import': {
      id: 'importNamespace',
      summary: 'Import a configuration file',
      response: Diff.extend({ warnings: z.array(z.string()) }),
      errors: CHANGE_ERRORS,
    },
    'GET /v1/config/{namespace}/-/export': {
      id: 'exportNamespace',
      summary: 'Export the settings as a file',
      response: z.object({ revision, text: z.string() }),
    },
    'PUT /v1/config/{namespace}/schema': {
      id: 'setSchema',
      summary: 'Set or remove the JSON Schema of a prefix',
      response: Written,
      errors: ['SCHEMA_VIOLATION', 'SECRET_UNAVAILABLE', 'QUOTA_EXCEEDED'],
    },
    'GET /v1/config/{namespace}/-/schemas': {
      id: 'listSchemas',
      summary: 'List schemas',
      response: z.object({ revision, schemas: z.array(z.object({ prefix: z.string(), schema: anyJson })) }),
    },
    'POST /v1/config/{namespace}/-/purge': {
      id: 'purgeHistory',
      summary: 'Remove the old versions of one setting, or of all',
      response: Purged,
    },
    'PUT /v1/config/{namespace}/-/retention': {
      id: 'setRetention',
      summary: 'Set how many versions of each setting are retained',
      response: Purged,
      errors: ['QUOTA_EXCEEDED'],
    },
  },
};

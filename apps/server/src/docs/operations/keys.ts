import * as z from 'zod';
import { named, type OperationGroup } from './operation.js';
import { Deleted, leaseId, more, revision, VERSION_FIELDS, Written } from './shared-schemas.js';

const text = z.string().optional();
const BYTES_FIELDS = { value: text, valueBase64: text.describe('In place of `value`, for bytes that are not UTF-8.') };
const RANGE_FIELDS = { key: text, prefix: text, from: text, to: text.describe('Exclusive.') };
const KeyRange = named('KeyRange', z.object(RANGE_FIELDS).describe('A `key`, a `prefix`, or `from` and `to`.'));
const IN_RANGE = { ...RANGE_FIELDS, range: KeyRange.optional() };
const WRITE_OPTIONS = { ifRevision: z.int().optional(), previous: z.boolean().optional() };

const KeyRecord = named('KeyRecord', z.object({ key: z.string(), ...BYTES_FIELDS, ...VERSION_FIELDS }));
const KeyList = named('KeyList', z.object({ revision, count: z.int(), more, records: z.array(KeyRecord) }));

const TxnComparison = named(
  'TxnComparison',
  z.object({
    ...IN_RANGE,
    target: z.enum(['version', 'createRevision', 'modRevision', 'value', 'lease']),
    result: z.enum(['equal', 'notEqual', 'greater', 'less']),
    operand: z.union([z.int(), z.string().nullable()]).optional(),
    operandBase64: text,
  }),
);

const branch = z.lazy(() => z.array(TxnOperation)).optional();
const TxnOperation: z.ZodType = named(
  'TxnOperation',
  z.discriminatedUnion('op', [
    z.object({ op: z.literal('put'), key: z.string(), ...BYTES_FIELDS, lease: leaseId.optional(), ...WRITE_OPTIONS }),
    z.object({ op: z.literal('delete'), ...IN_RANGE, ...WRITE_OPTIONS }),
    z.object({ op: z.literal('range'), ...IN_RANGE, limit: z.int().optional(), keysOnly: z.boolean().optional() }),
    z.object({ op: z.literal('txn'), compare: z.array(TxnComparison).optional(), success: branch, failure: branch }),
  ]),
);

/** A new schema for each use: one that is shared within a cycle would need a name. */
const responses = (): z.ZodType => z.lazy(() => z.array(TxnResponse));
const TxnResult = named('TxnResult', z.object({ revision, succeeded: z.boolean(), responses: responses() }));
const TxnResponse: z.ZodType = named(
  'TxnResponse',
  z.discriminatedUnion('op', [
    Written.extend({ op: z.literal('put'), previous: z.object(KeyRecord.shape).nullish() }),
    Deleted.extend({ op: z.literal('delete'), previous: z.array(KeyRecord).optional() }),
    KeyList.extend({ op: z.literal('range') }),
    TxnResult.extend({ op: z.literal('txn'), responses: responses() }),
  ]),
);

const KeyEvent = named(
  'KeyEvent',
  z.discriminatedUnion('type', [
    KeyRecord.extend({ type: z.literal('put'), revision }),
    z.object({ type: z.literal('delete'), revision, key: z.string() }),
  ]),
);

export const KEYS: OperationGroup = {
  tag: 'Keys',
  description: 'The versioned key space on which settings and locks are built.',
  operations: {
    'GET /v1/kv': { id: 'listKeys', summary: 'List keys', response: KeyList, errors: ['COMPACTED', 'FUTURE_REVISION'] },
    'GET /v1/kv/{key}': {
      id: 'getKey',
      summary: 'Read a key',
      response: KeyRecord,
      errors: ['KEY_NOT_FOUND', 'COMPACTED', 'FUTURE_REVISION'],
    },
    'PUT /v1/kv/{key}': {
      id: 'putKey',
      summary: 'Store text or bytes',
      description: 'Give either `value` or `valueBase64`.',
      response: Written,
      errors: ['LEASE_NOT_FOUND', 'SCHEMA_VIOLATION', 'QUOTA_EXCEEDED'],
    },
    'DELETE /v1/kv/{key}': {
      id: 'deleteKey',
      summary: 'Delete a key',
      response: Deleted,
      errors: ['SCHEMA_VIOLATION'],
    },
    'POST /v1/txn': {
      id: 'runTransaction',
      summary: 'Run a transaction',
      description: 'Evaluates `compare`, then runs `success` or `failure` in one revision.',
      response: TxnResult,
      errors: ['DUPLICATE_KEY', 'LEASE_NOT_FOUND', 'REVISION_MISMATCH', 'SCHEMA_VIOLATION', 'QUOTA_EXCEEDED'],
    },
    'POST /v1/compact': {
      id: 'compact',
      summary: 'Discard the history before a revision',
      response: z.object({ revision, compactRevision: z.int() }),
      errors: ['COMPACTED', 'FUTURE_REVISION'],
    },
    'GET /v1/watch': { id: 'watchKeys', summary: 'Stream changes of keys', events: KeyEvent, errors: ['COMPACTED'] },
  },
};

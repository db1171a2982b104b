import * as z from 'zod';
import { Deleted, leaseId, more, revision, VERSION_FIELDS, Written } from './shared-schemas.js';

const text = z.string().optional();
const BYTES_FIELDS = { value: text, valueBase64: text.describe('In place of `value`, for bytes that are not UTF-8.') };
const RANGE_FIELDS = { key: text, prefix: text, from: text, to: text.describe('Exclusive.') };
export const KeyRange = z.object(RANGE_FIELDS).describe('A `key`, a `prefix`, or `from` and `to`.');
const IN_RANGE = { ...RANGE_FIELDS, range: KeyRange.optional() };
const WRITE_OPTIONS = { ifRevision: z.int().optional(), previous: z.boolean().optional() };

export const KeyRecord = z.object({ key: z.string(), ...BYTES_FIELDS, ...VERSION_FIELDS });
export const KeyList = z.object({ revision, count: z.int(), more, records: z.array(KeyRecord) });
export const CompactResponse = z.object({ revision, compactRevision: z.int() });

export const KeyEvent = z.discriminatedUnion('type', [
  KeyRecord.extend({ type: z.literal('put'), revision }),
  z.object({ type: z.literal('delete'), revision, key: z.string() }),
]);

export const TxnComparison = z.object({
  ...IN_RANGE,
  target: z.enum(['version', 'createRevision', 'modRevision', 'value', 'lease']),
  result: z.enum(['equal', 'notEqual', 'greater', 'less']),
  operand: z.union([z.int(), z.string().nullable()]).optional(),
  operandBase64: text,
});

const branch = z.lazy(() => z.array(TxnOperation)).optional();
export const TxnOperation: z.ZodType = z.discriminatedUnion('op', [
  z.object({ op: z.literal('put'), key: z.string(), ...BYTES_FIELDS, lease: leaseId.optional(), ...WRITE_OPTIONS }),
  z.object({ op: z.literal('delete'), ...IN_RANGE, ...WRITE_OPTIONS }),
  z.object({ op: z.literal('range'), ...IN_RANGE, limit: z.int().optional(), keysOnly: z.boolean().optional() }),
  z.object({ op: z.literal('txn'), compare: z.array(TxnComparison).optional(), success: branch, failure: branch }),
]);

const FLAT_RESPONSES = [
  Written.extend({ op: z.literal('put'), previous: z.object(KeyRecord.shape).nullish() }),
  Deleted.extend({ op: z.literal('delete'), previous: z.array(KeyRecord).optional() }),
  KeyList.extend({ op: z.literal('range') }),
] as const;
type Response =
  | z.output<(typeof FLAT_RESPONSES)[number]>
  | { op: 'txn'; revision: number; succeeded: boolean; responses: Response[] };

/** A new schema for each use: one that is shared within a cycle would need a name. */
const responses = (): z.ZodType<Response[]> => z.lazy(() => z.array(TxnResponse));
export const TxnResult = z.object({ revision, succeeded: z.boolean(), responses: responses() });
export const TxnResponse: z.ZodType<Response> = z.discriminatedUnion('op', [
  ...FLAT_RESPONSES,
  TxnResult.extend({ op: z.literal('txn'), responses: responses() }),
]);

import * as z from 'zod';
import { ERROR_TRAITS, WARNING_CODES } from '@latchkey/contracts';

export const revision = z.int().describe('The revision of the cluster after the operation.');
export const more = z.boolean().describe('The response was truncated.');
export const leaseId = z.string().regex(/^[0-9a-f]{16}$/);
export const fencingToken = z.int().describe('Grows with each grant. Pass it to the resource that the lock protects.');
export const remainingMs = z.int().describe('The lease lives at least this long without a renewal.');
export const anyJson = z.unknown().describe('Any JSON value.');

export const JSON_VALUE_FIELDS = {
  value: anyJson,
  raw: z.boolean().optional().describe('The stored bytes are not JSON, and `value` is their text.'),
  valueBase64: z.string().optional().describe('The stored bytes, if they are not UTF-8.'),
};

export const VERSION_FIELDS = {
  createRevision: z.int(),
  modRevision: z.int().describe('The revision of the last write, and the ETag.'),
  version: z.int().describe('The number of writes since the key was created.'),
  lease: leaseId.nullable(),
};

export const INSTANCE_FIELDS = {
  name: z.string(),
  host: z.string(),
  pid: z.int(),
  version: z.string().describe('Of the SDK.'),
  labels: z.record(z.string(), z.string()),
};
export const instance = z
  .object(INSTANCE_FIELDS)
  .nullable()
  .describe('The process behind the lease, as its SDK client describes it. None of this is verified.');

export const HOLDING_FIELDS = { sinceMs: z.int().describe('How long it has been held.') };
export const WAITING_FIELDS = { position: z.int(), waitedMs: z.int() };

export const SettingWarning = z
  .object({ code: z.enum(WARNING_CODES), keys: z.array(z.string()), message: z.string() })
  .describe('Why a write of settings may not do what its author expects.');
const notes = z
  .array(z.object({ code: z.string(), keys: z.array(z.string()), message: z.string() }))
  .optional()
  .describe('What a write of settings did that is worth knowing. `strict` ignores notes.');
export const Written = z.object({ revision, warnings: z.array(SettingWarning).optional(), notes });
export const Deleted = Written.extend({ deleted: z.int() });

export const ApiError = z.object({
  code: z.string().describe(`Stable, but releases may add codes: ${Object.keys(ERROR_TRAITS).join(', ')}.`),
  message: z.string(),
  retry: z
    .enum(['safe', 'onlyIfIdempotent', 'never'])
    .describe('safe: not executed. onlyIfIdempotent: may have been executed. never: would fail again.'),
  details: z.record(z.string(), z.unknown()).describe('Depends on the code: `field`, `holder`, `currentRevision`, …'),
});
export const TIMED_FIELDS = {
  ttlMs: z.int().optional().describe('Set for a timed lock.'),
  holdId: leaseId.optional().describe('The lease of a running timed hold. `lease` is the session that acquired it.'),
  remainingMs: z.int().optional().describe('The time that a running timed hold has left.'),
};

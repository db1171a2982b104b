import * as z from 'zod';
import { fencingToken, instance, leaseId, TIMED_FIELDS } from './shared-schemas.js';

const pageOf = <Item extends z.ZodType>(item: Item): z.ZodObject<{ total: z.ZodInt; items: z.ZodArray<Item> }> =>
  z.object({ total: z.int().describe('The matches that the caller may read.'), items: z.array(item) });

const owner = z.string().nullable().describe("The first 512 bytes of the owner's JSON, or of a candidate's value.");
const identity = z.string().nullable().describe('The identity that granted the lease.');
const path = z.string().describe('`<namespace>/<key>`');
const latencyMs = z.number().nullable();

export const QueueEntrySummary = z.object({
  lease: leaseId,
  instance,
  owner,
  identity,
  mode: z.enum(['exclusive', 'shared', 'semaphore']),
  weight: z.int(),
  fencingToken,
  elapsedMs: z.int().describe('How long it has held or waited.'),
  delayed: z.boolean().describe('The lease has expired, and the entry serves its lock delay.'),
  ...TIMED_FIELDS,
});
export const QueueSummary = z.object({
  name: z.string(),
  partitionCount: z.int().optional().describe('With `grouped`: the locks of partitions that this one stands for.'),
  holderCount: z.int(),
  waiterCount: z.int(),
  holders: z.array(QueueEntrySummary),
  waiters: z.array(QueueEntrySummary),
});
export const HoldSummary = z.object({
  lease: leaseId,
  instance,
  owner,
  fencingToken,
  ttlMs: TIMED_FIELDS.ttlMs,
  acquiredAtMs: z.number(),
  endedAtMs: z.number(),
  endReason: z.enum(['released', 'forced', 'expired', 'revoked', 'maxHoldMs']),
});
export const SettingSummary = z.object({
  path,
  preview: z.string().nullable().describe('The first 512 bytes of the value, masked for a secret. Null if deleted.'),
  secret: z.boolean(),
  revision: z.int(),
  updatedAtMs: z.number(),
  author: z.string(),
  comment: z.string(),
  lease: leaseId.nullable(),
  canWrite: z.boolean(),
  canReveal: z.boolean(),
});
export const ActivitySample = z.object({
  atMs: z.int(),
  writesPerSecond: z.number(),
  grantsPerSecond: z.number(),
  commitMeanMs: latencyMs,
  commitMaxMs: latencyMs,
  diskMeanMs: latencyMs,
  commitCount: z.int().optional().describe('The measurements in `commitMeanMs`.'),
  diskCount: z.int().optional().describe('The measurements in `diskMeanMs`.'),
});

export const BrowseLocksResponse = pageOf(QueueSummary);
export const BrowseElectionsResponse = pageOf(QueueSummary);
export const BrowseQueueResponse = QueueSummary.extend({
  nowMs: z.int(),
  history: z.array(HoldSummary),
  canRelease: z.boolean(),
});
export const BrowseSettingsResponse = pageOf(
  z.object({ path, count: z.int().nullable().describe('The settings in a folder; null for a setting.') }),
);
export const BrowseSettingResponse = z.object({ setting: z.object(SettingSummary.shape).nullable() });
export const BrowseChangesResponse = pageOf(SettingSummary);
export const BrowseSessionsResponse = pageOf(
  z.object({ id: leaseId, instance, identity, ttlMs: z.int(), keyCount: z.int(), keys: z.array(z.string()) }),
);
export const GetActivityResponse = z.object({
  nodeId: z.string(),
  nowMs: z.number(),
  samples: z.array(ActivitySample),
});
export const BrowseSyncedResponse = pageOf(
  z.object({
    key: z.string(),
    fileName: z.string(),
    state: z.enum(['synced', 'edited', 'deleted']),
    filePreview: z
      .string()
      .nullable()
      .describe("The first 512 bytes of the file's value, with masks for secrets. Null if it is the stored one."),
    fileRevision: z
      .int()
      .nullable()
      .describe(
        "The version of this key that has the file's value. Null if it is the stored one, or a field of another key.",
      ),
    handEdit: z
      .object({ author: z.string(), comment: z.string(), updatedAtMs: z.int() })
      .nullable()
      .describe("The key's latest change, unless it has the file's value or no history."),
  }),
);

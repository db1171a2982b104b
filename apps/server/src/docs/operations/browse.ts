import * as z from 'zod';
import { named, type OperationGroup } from './operation.js';
import { fencingToken, leaseId } from './shared-schemas.js';

const pageOf = (item: z.ZodType): z.ZodType =>
  z.object({ total: z.int().describe('The matches that the caller may read.'), items: z.array(item) });

const owner = z.string().nullable().describe("The first 512 bytes of the owner's JSON, or of a candidate's value.");
const identity = z.string().nullable().describe('The identity that granted the lease.');
const path = z.string().describe('`<namespace>/<key>`');
const latencyMs = z.number().nullable();

const Entry = named(
  'QueueEntrySummary',
  z.object({
    lease: leaseId,
    owner,
    identity,
    mode: z.enum(['exclusive', 'shared', 'semaphore']),
    weight: z.int(),
    fencingToken,
    elapsedMs: z.int().describe('How long it has held or waited.'),
    delayed: z.boolean().describe('The lease has expired, and the entry serves its lock delay.'),
  }),
);
const Queue = named(
  'QueueSummary',
  z.object({
    name: z.string(),
    holderCount: z.int(),
    waiterCount: z.int(),
    holders: z.array(Entry),
    waiters: z.array(Entry),
  }),
);
const Hold = named(
  'HoldSummary',
  z.object({
    lease: leaseId,
    owner,
    fencingToken,
    acquiredAtMs: z.number(),
    endedAtMs: z.number(),
    endReason: z.enum(['released', 'forced', 'expired', 'revoked']),
  }),
);
const Setting = named(
  'SettingSummary',
  z.object({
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
  }),
);
const Sample = named(
  'ActivitySample',
  z.object({
    atMs: z.int(),
    writesPerSecond: z.number(),
    grantsPerSecond: z.number(),
    commitMeanMs: latencyMs,
    commitMaxMs: latencyMs,
    diskMeanMs: latencyMs,
  }),
);

export const BROWSE: OperationGroup = {
  tag: 'Browse',
  description:
    "Paged listings of what the caller may read. They come from one node's state, need no leader and may be stale.",
  operations: {
    'GET /v1/browse/locks': {
      id: 'browseLocks',
      summary: 'List locks with their first holder and waiter, longest queue first',
      response: pageOf(Queue),
    },
    'GET /v1/browse/elections': {
      id: 'browseElections',
      summary: 'List elections with their leader and next candidate',
      response: pageOf(Queue),
    },
    'GET /v1/browse/queue': {
      id: 'browseQueue',
      summary: 'Show the holders, waiters and history of a lock or election',
      response: Queue.extend({ nowMs: z.int(), history: z.array(Hold), canRelease: z.boolean() }),
    },
    'GET /v1/browse/settings': {
      id: 'browseSettings',
      summary: 'List namespaces or the children of a folder, or search settings by path',
      response: pageOf(
        z.object({ path, count: z.int().nullable().describe('The settings in a folder; null for a setting.') }),
      ),
    },
    'GET /v1/browse/setting': {
      id: 'browseSetting',
      summary: 'Summarize the latest version of a setting',
      response: z.object({ setting: z.object(Setting.shape).nullable() }),
    },
    'GET /v1/browse/changes': {
      id: 'browseChanges',
      summary: 'List the latest change of each setting, newest first',
      response: pageOf(Setting),
    },
    'GET /v1/browse/sessions': {
      id: 'browseSessions',
      summary: 'List leases with their first keys',
      response: pageOf(
        z.object({ id: leaseId, identity, ttlMs: z.int(), keyCount: z.int(), keys: z.array(z.string()) }),
      ),
    },
    'GET /v1/browse/activity': {
      id: 'getActivity',
      summary: 'Read throughput and latency of the last five minutes',
      response: z.object({ nodeId: z.string(), samples: z.array(Sample) }),
    },
  },
};

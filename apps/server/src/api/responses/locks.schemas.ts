import * as z from 'zod';
import {
  anyJson,
  fencingToken,
  HOLDING_FIELDS,
  instance,
  leaseId,
  more,
  remainingMs,
  revision,
  TIMED_FIELDS,
  WAITING_FIELDS,
} from './shared-schemas.js';

const name = z.string();
const QueueEntry = z.object({
  lease: leaseId,
  instance: instance.optional(),
  owner: anyJson,
  mode: z.enum(['exclusive', 'shared', 'semaphore']),
  caller: z.string().optional(),
  weight: z.int().optional(),
  lockDelayMs: z.int().optional(),
  ...TIMED_FIELDS,
  fencingToken,
});

export const LockHolder = QueueEntry.extend({
  ...HOLDING_FIELDS,
  delayed: z.boolean().optional().describe('The lease has expired, and `lockDelayMs` has not passed yet.'),
});
export const LockWaiter = QueueEntry.extend(WAITING_FIELDS);
export const Lock = z.object({
  name,
  limit: z.int().describe('The permits of a semaphore; otherwise 1.'),
  holders: z.array(LockHolder),
  queue: z.array(LockWaiter),
  more: more.optional(),
});
export const LockHold = QueueEntry.extend({
  acquiredAtMs: z.int().describe('Milliseconds since 1970.'),
  endedAtMs: z.int().nullable(),
  endReason: z.enum(['released', 'forced', 'expired', 'revoked', 'maxHoldMs']).nullable(),
});

export const Grant = z.object({ revision, fencingToken, remainingMs });
export const ListLocksResponse = z.object({ locks: z.array(Lock), more: more.optional() });
export const GetLockHistoryResponse = z.object({ name, holds: z.array(LockHold) });
export const ForceReleaseLockResponse = z.object({ revision, released: z.boolean() });

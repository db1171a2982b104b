import * as z from 'zod';
import { instance, leaseId, remainingMs, revision } from './shared-schemas.js';

export const Lease = z.object({ revision, id: leaseId, ttlMs: z.int(), remainingMs });
export const ListLeasesResponse = z.object({
  leases: z.array(Lease.pick({ id: true, ttlMs: true }).extend({ instance: instance.optional() })),
});
export const GetLeaseResponse = Lease.extend({ instance: instance.optional(), keys: z.array(z.string()) });
export const KeepLeaseAliveResponse = Lease.extend({
  lost: z.array(z.int()).optional().describe('The tokens of `holding` that the lease no longer holds.'),
});

import type { ActivityResult } from '@latchkey/contracts';
import { queryClient } from '../api/queries.js';
import { request } from '../api/request.js';

const KEPT_MS = 10_000;

/** The leader's clock, which the jobs follow. A browser's own would invent missed runs, and controls would store them. */
export async function clusterClock(maxAgeMs: number = KEPT_MS): Promise<() => number> {
  const offsetMs = await queryClient.fetchQuery({
    queryKey: ['clock'],
    queryFn: async () => (await request<ActivityResult>('browse/activity')).nowMs - performance.now(),
    staleTime: maxAgeMs,
    gcTime: KEPT_MS,
  });
  return () => Math.floor(performance.now() + offsetMs);
}

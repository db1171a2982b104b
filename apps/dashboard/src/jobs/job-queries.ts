import type { QueueDetail } from '@latchkey/contracts';
import {
  CRON_CLAIMS,
  CRON_RECORDS,
  readablePrefixes,
  readGroups,
  readJobs,
  type GroupStatus,
  type JobStatus,
  type RangeReader,
} from '@latchkey/job-status';
import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import { LIVE, pollMsOfList, useAuth } from '../api/queries.js';
import { request } from '../api/request.js';

const read: RangeReader = (query) => request('kv', { query });
const inspectLock = (name: string): Promise<QueueDetail> =>
  request('browse/queue', { query: { space: 'locks', name } });

const usePrefixes = (root: string): readonly string[] => readablePrefixes(useAuth().data ?? { enabled: false }, root);

export function useGroups(): UseQueryResult<readonly GroupStatus[]> {
  const prefixes = usePrefixes('partitions/');
  return useQuery({
    queryKey: [LIVE, 'groups', prefixes],
    queryFn: () => readGroups(read, prefixes),
    refetchInterval: ({ state }) => pollMsOfList(state.data?.flatMap(({ partitions }) => partitions)),
  });
}

export function useJobs(): UseQueryResult<readonly JobStatus[]> {
  const prefixes = [...usePrefixes(CRON_CLAIMS), ...usePrefixes(CRON_RECORDS)];
  return useQuery({
    queryKey: [LIVE, 'jobs', prefixes],
    queryFn: () => readJobs({ read, inspectLock }, prefixes, { nowMs: Date.now() }),
    refetchInterval: ({ state }) => pollMsOfList(state.data),
  });
}

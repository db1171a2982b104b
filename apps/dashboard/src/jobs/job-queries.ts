import type { QueueDetail } from '@latchkey/contracts';
import {
  CRON_CLAIMS,
  CRON_RECORDS,
  defaultFireMs,
  isJob,
  readablePrefixes,
  readGroups,
  readJobHistory,
  readJobs,
  readJobStatus,
  readJobView,
  type ControlStore,
  type GroupOptions,
  type GroupStatus,
  type JobEvent,
  type JobStatus,
} from '@latchkey/job-status';
import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import { LIVE, ownMember, POLL_MS, pollMsOfList, queryClient, useAuth, useCluster } from '../api/queries.js';
import { request } from '../api/request.js';
import { fetchInstances } from '../instances/instances-page.js';
import { clusterClock } from './cluster-clock.js';
import { read, withControlStore } from './control-store.js';

const INSTANCES_KEPT_MS = 30_000;

const inspectLock = (name: string): Promise<QueueDetail> =>
  request('browse/queue', { query: { space: 'locks', name } });

const usePrefixes = (root: string): readonly string[] => readablePrefixes(useAuth().data ?? { enabled: false }, root);

export const useIsOverQuota = (): boolean => ownMember(useCluster().data)?.report?.status.quota?.state === 'exceeded';

export function useGroups(): UseQueryResult<readonly GroupStatus[]> {
  const prefixes = usePrefixes('partitions/');
  const isOverQuota = useIsOverQuota();
  return useQuery({
    queryKey: [LIVE, 'groups', prefixes, isOverQuota],
    queryFn: async () => readGroups(read, prefixes, { isOverQuota, instances: await recentInstances() }),
    refetchInterval: ({ state }) => pollMsOfList(state.data?.flatMap(({ partitions }) => partitions)),
  });
}

/** A large fleet is read as seldom as its own page reads it. */
const recentInstances = (): Promise<NonNullable<GroupOptions['instances']>> =>
  queryClient.fetchQuery({
    queryKey: [LIVE, 'group-instances'],
    queryFn: async () => (await fetchInstances()).instances,
    staleTime: ({ state }) => pollMsOfList(state.data),
    gcTime: INSTANCES_KEPT_MS,
  });

export function useJobs(): UseQueryResult<readonly JobStatus[]> {
  const prefixes = [...usePrefixes(CRON_CLAIMS), ...usePrefixes(CRON_RECORDS)];
  return useQuery({
    queryKey: [LIVE, 'jobs', prefixes],
    queryFn: async () => readJobs({ read, inspectLock }, prefixes, { nowMs: (await clusterClock())() }),
    refetchInterval: ({ state }) => pollMsOfList(state.data),
  });
}

type JobDetail = {
  /** Null after a removal, which leaves a history. */
  readonly job: JobStatus | null;
  readonly fireTimeMs: number;
  readonly history: readonly JobEvent[];
};

export function useJob(name: string): UseQueryResult<JobDetail> {
  const control = useControl();
  const readDetail = async (store: ControlStore): Promise<JobDetail> => {
    const [view, history] = await Promise.all([readJobView(read, name), readJobHistory(store, name)]);
    const job = isJob(view) ? await readJobStatus({ read, inspectLock }, view, store.nowMs()) : null;
    return { job, fireTimeMs: defaultFireMs(view, store.nowMs()) ?? store.nowMs(), history };
  };
  return useQuery({ queryKey: [LIVE, 'job', name], queryFn: () => control(readDetail), refetchInterval: POLL_MS });
}

/** Runs controls in the name of the signed-in identity. */
export function useControl(): <Result>(control: (store: ControlStore) => Promise<Result>) => Promise<Result> {
  const author = useAuth().data?.identity ?? 'dashboard';
  return (control) => withControlStore(author, control);
}

/** Decides what the page offers. The node decides what is allowed. */
export function useMayWrite(prefix: string): boolean {
  const { admin = true, grants = [] } = useAuth().data ?? {};
  return (
    admin ||
    grants.some(
      (grant) =>
        grant.permission === 'write' && grant.resource === 'key' && prefix.startsWith(grant.name.replace(/\*$/, '')),
    )
  );
}

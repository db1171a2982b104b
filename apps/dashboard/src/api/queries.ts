import type { AuthInfo, ClusterHealthResult, MemberHealth } from '@latchkey/contracts';
import {
  keepPreviousData,
  MutationCache,
  QueryCache,
  QueryClient,
  useQuery,
  type UseQueryResult,
} from '@tanstack/react-query';
import { hasCode, request, type Query } from './request.js';

/** Polling costs the same however busy the cluster is, which a stream of every lock event would not. */
export const POLL_MS = 2_000;
const ITEMS_PER_POLL = 1_000;
const AUTH_POLL_MS = 30_000;
/** Starts the key of each query that is read again after a change. */
export const LIVE = 'live';

export const queryClient: QueryClient = new QueryClient({
  defaultOptions: {
    // `always`: a cluster on this machine is reachable even when the browser reports being offline.
    queries: { retry: false, networkMode: 'always', gcTime: 0 },
    mutations: { networkMode: 'always', gcTime: 0 },
  },
  queryCache: new QueryCache({
    onError: (error, { queryKey }) => {
      if (hasCode(error, 'UNAUTHENTICATED') && queryKey[0] !== 'auth')
        void queryClient.invalidateQueries({ queryKey: ['auth'] });
    },
  }),
  mutationCache: new MutationCache({ onSettled: () => void queryClient.invalidateQueries({ queryKey: [LIVE] }) }),
});

/** A long list is polled less often, in proportion. */
export const pollMsOfList = (items: readonly unknown[] = []): number =>
  POLL_MS * Math.max(1, Math.ceil(items.length / ITEMS_PER_POLL));

type LiveOptions<Result> = { readonly enabled?: boolean; readonly pollMs?: (data: Result | undefined) => number };

/** Polls a route while the tab is visible. */
export function useLive<Result>(
  path: string,
  query: Query = {},
  { enabled = true, pollMs = () => POLL_MS }: LiveOptions<Result> = {},
): UseQueryResult<Result> {
  return useQuery({
    queryKey: [LIVE, path, query],
    queryFn: () => request<Result>(path, { query }),
    enabled,
    refetchInterval: ({ state }) => pollMs(state.data),
    staleTime: POLL_MS / 2,
    placeholderData: keepPreviousData,
  });
}

export function useAuth(): UseQueryResult<AuthInfo> {
  return useQuery({
    queryKey: ['auth'],
    queryFn: () => request<AuthInfo>('auth'),
    staleTime: Infinity,
    // A refetch would forget a refusal, and so hide the sign-in form for a moment.
    refetchOnWindowFocus: false,
    refetchOnReconnect: false,
    refetchInterval: ({ state: { error } }) =>
      !hasCode(error, 'UNAUTHENTICATED') && (error === null ? AUTH_POLL_MS : POLL_MS),
  });
}

export const useCluster = (): UseQueryResult<ClusterHealthResult> => useLive('cluster');

/** The node that serves this page. Undefined while it is not a member. */
export const ownMember = (cluster: ClusterHealthResult | undefined): MemberHealth | undefined =>
  cluster?.members.find(({ id }) => id === cluster.nodeId);

import type { ReaderStatus, ResultOf, RolloutSummary } from '@latchkey/contracts';
import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import type { RolloutSchemas } from '../../../server/src/api/responses/rollouts.schemas.js';
import { POLL_MS, pollMsOfList, useLive } from '../api/queries.js';
import { request } from '../api/request.js';
import { namespaceRoute } from '../config/settings-api.js';
import { hrefOf } from '../shell/route.js';

export const RUNNING_POLL_MS = 500;

export type Rollouts = Pick<ResultOf<'rolloutList'>, 'rollouts'>;
export type Readers = ResultOf<'configStatus'>;

export const isRunning = ({ phase }: RolloutSummary): boolean => phase !== 'promoted' && phase !== 'aborted';

/** Without stages, the change is saved as soon as all instances accept it. */
export const nameOf = ({ id, stages }: RolloutSummary): string => `${stages.length === 0 ? 'Check' : 'Roll-out'} ${id}`;

export const rolloutRoute = ({ namespace, id }: RolloutSummary): string =>
  `${namespaceRoute(namespace)}/-/rollouts/${id}`;

export const rolloutHref = ({ namespace, id }: RolloutSummary): string =>
  hrefOf('config', namespace, { tab: 'rollouts', rollout: String(id) });

/** Newest first; of all namespaces if none is given. */
export function useRollouts(namespace?: string): UseQueryResult<Rollouts> {
  const pollMs = (data: Rollouts | undefined): number =>
    namespace !== undefined && data?.rollouts.some(isRunning) === true ? RUNNING_POLL_MS : POLL_MS;
  return useLive('rollouts', { namespace }, { pollMs });
}

type Status = RolloutSchemas['RolloutStatus'];

/** Read once: a write to one of its keys would end the roll-out. */
export function useCandidate(
  rollout: RolloutSummary | undefined,
): UseQueryResult<NonNullable<Status['candidate']> | null> {
  return useQuery({
    queryKey: ['candidate', rollout?.id, rollout?.startedAtMs],
    queryFn: async () =>
      (rollout && (await request<Status>(rolloutRoute(rollout), { query: { candidate: true } })).candidate) ?? null,
    enabled: rollout !== undefined,
    staleTime: Infinity,
    refetchInterval: ({ state }) => state.status === 'error' && POLL_MS,
  });
}

export type Running = { readonly rollout: RolloutSummary; readonly keys: ReadonlySet<string> };

/** The running roll-out of a namespace, with all of its keys. */
export function useRunning(namespace: string): Running | null {
  const rollout = useRollouts(namespace).data?.rollouts.find(isRunning);
  const candidate = useCandidate(rollout && rollout.keyCount > rollout.keys.length ? rollout : undefined).data;
  if (rollout === undefined) return null;
  const keys = candidate ? [...candidate.changes.map(({ key }) => key), ...candidate.omittedKeys] : rollout.keys;
  return { rollout, keys: new Set(keys) };
}

/** With `revision`, only the readers that it concerns, and their state with respect to it. */
export function useReaders(namespace: string, revision?: number): UseQueryResult<Readers> {
  const pollMs = (data: Readers | undefined): number => pollMsOfList(data?.instances);
  return useLive(`${namespaceRoute(namespace)}/-/status`, { revision }, { pollMs });
}

/** A reader of layers also sees the settings above its path. */
export function readsKey({ path, namespaces }: ReaderStatus, key: string): boolean {
  const folder = path === '' || path.endsWith('/') ? path : `${path}/`;
  return key === path || key.startsWith(folder) || (namespaces.length > 1 && folder.startsWith(`${key}/`));
}

export function readersOfKeys(readers: readonly ReaderStatus[], keys: readonly string[]): readonly ReaderStatus[] {
  // Many instances share few paths.
  const isTouched = new Map<string, boolean>();
  return readers.filter((reader) => {
    const view = `${reader.namespaces.length}/${reader.path}`;
    if (!isTouched.has(view))
      isTouched.set(
        view,
        keys.some((key) => readsKey(reader, key)),
      );
    return isTouched.get(view);
  });
}

/** One instance may have several readers. */
export const instanceCountOf = (readers: readonly ReaderStatus[]): number =>
  new Set(readers.map(({ lease }) => lease)).size;

import type { ReaderStatus, ResultOf, RolloutSummary } from '@latchkey/contracts';
import type { UseQueryResult } from '@tanstack/react-query';
import { POLL_MS, pollMsOfList, useLive } from '../api/queries.js';
import { namespaceRoute } from '../config/settings-api.js';
import { useHasFleet } from '../instances/fleet-gate.js';

export const RUNNING_POLL_MS = 500;

export type Rollouts = Pick<ResultOf<'rolloutList'>, 'rollouts'>;
export type Readers = ResultOf<'configStatus'>;

export const isRunning = ({ phase }: RolloutSummary): boolean => phase !== 'promoted' && phase !== 'aborted';

/** Without stages, the change is saved as soon as all instances accept it. */
export const nameOf = ({ id, stages }: RolloutSummary): string => `${stages.length === 0 ? 'Check' : 'Roll-out'} ${id}`;

export const rolloutRoute = ({ namespace, id }: RolloutSummary): string =>
  `${namespaceRoute(namespace)}/-/rollouts/${id}`;

/** Newest first; of all namespaces if none is given. */
export function useRollouts(namespace?: string): UseQueryResult<Rollouts> {
  const pollMs = (data: Rollouts | undefined): number =>
    namespace !== undefined && data?.rollouts.some(isRunning) === true ? RUNNING_POLL_MS : POLL_MS;
  return useLive('rollouts', { namespace }, { enabled: useHasFleet(), pollMs });
}

export function useReaders(namespace: string): UseQueryResult<Readers> {
  const pollMs = (data: Readers | undefined): number => pollMsOfList(data?.instances);
  return useLive(`${namespaceRoute(namespace)}/-/status`, {}, { enabled: useHasFleet(), pollMs });
}

/** A reader of layers also sees the settings above its path. */
export function readsKey({ path, namespaces }: ReaderStatus, key: string): boolean {
  const folder = path === '' || path.endsWith('/') ? path : `${path}/`;
  return key === path || key.startsWith(folder) || (namespaces.length > 1 && folder.startsWith(`${key}/`));
}

/** One instance may have several readers. */
export const instanceCountOf = (readers: readonly ReaderStatus[]): number =>
  new Set(readers.map(({ lease }) => lease)).size;

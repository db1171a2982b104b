import type { ChangeContext, ConfigNote, ConfigWarning } from '@latchkey/contracts';
import { keepPreviousData, useQuery, type UseQueryResult } from '@tanstack/react-query';
import type { ConfigSchemas } from '../../../server/src/api/responses/config.schemas.js';
import { POLL_MS, useAuth } from '../api/queries.js';
import { request } from '../api/request.js';

/** A deletion has no `value`. */
export type Version = ConfigSchemas['SettingVersion'];
/** Oldest first. */
export type History = ConfigSchemas['GetSettingHistoryResponse'];

export type Written = {
  readonly revision: number;
  readonly warnings?: readonly ConfigWarning[] | undefined;
  readonly notes?: readonly ConfigNote[] | undefined;
};
type Note = Pick<ChangeContext, 'author' | 'comment'>;
/** `current` is the version that the user saw. The node refuses the change if it is no longer the latest. */
type Change = { readonly path: string; readonly current: Version | undefined; readonly note: Note };

export const namespaceOf = (path: string): string => path.slice(0, path.indexOf('/'));
export const keyOf = (path: string): string => path.slice(path.indexOf('/') + 1);
const tagOf = (version: Version | undefined): number => (version?.type === 'set' ? version.revision : 0);

/** Null if the namespace can be part of a URL. A browser would resolve `.` and `..` to another route. */
export function namespaceProblem(namespace: string): string | null {
  if (namespace.includes('/')) return 'A namespace has no slash.';
  if (!/^\.{1,2}$/.test(namespace)) return null;
  return `A browser cannot address the namespace "${namespace}". Use latchkey config instead.`;
}

/** @throws Error */
export function namespaceRoute(namespace: string): string {
  const problem = namespaceProblem(namespace);
  if (problem !== null) throw new Error(problem);
  return `config/${encodeURIComponent(namespace)}`;
}

export const routeOf = (path: string): string => namespaceRoute(namespaceOf(path));

export function textOf({ value, raw }: Pick<Version, 'value' | 'raw'> = {}): string {
  if (value === undefined) return '';
  return raw === true && typeof value === 'string' ? value : JSON.stringify(value, null, 2);
}

export const fetchHistory = (path: string, revision: number, reveal?: true): Promise<History> =>
  request(`${routeOf(path)}/-/history`, { query: { key: keyOf(path), before: revision + 1, reveal } });

/** The versions up to `revision`. They may be megabytes, so they are not polled. */
export function useHistory(path: string, revision: number): UseQueryResult<History> {
  return useQuery({
    queryKey: ['history', path, revision],
    queryFn: () => fetchHistory(path, revision),
    staleTime: Infinity,
    placeholderData: keepPreviousData,
    refetchInterval: ({ state }) => state.status === 'error' && POLL_MS,
  });
}

export function useNote(comment: string): Note {
  const author = useAuth().data?.identity ?? 'dashboard';
  return comment === '' ? { author } : { author, comment };
}

/** Deletes the setting if `target` has no value. */
export function restoreSetting(
  { path, current, note }: Change,
  target: Pick<Version, 'type' | 'revision'> | undefined,
  partial: boolean,
): Promise<Written> {
  const query = { key: keyOf(path) };
  const ifMatch = tagOf(current);
  if (target?.type !== 'set')
    return request(`${routeOf(path)}/-`, { method: 'DELETE', query: { ...query, ...note }, ifMatch });
  return request(`${routeOf(path)}/-/rollback`, {
    method: 'POST',
    query,
    body: JSON.stringify({ ...note, revision: target.revision, partial }),
    ifMatch,
  });
}

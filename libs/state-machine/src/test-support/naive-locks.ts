import type { LockEnterCommand } from '../locks/command-types.js';

export type NaiveRequest = Pick<LockEnterCommand, 'names' | 'leaseId' | 'terms' | 'chain'> & {
  /** Null for a plain key. */
  readonly caller: string | null;
  readonly token: number;
  isDelayed: boolean;
};

/**
 * The specification: a request holds if, for each of its locks, it is compatible with all earlier requests together.
 */
export function holds(request: NaiveRequest, all: readonly NaiveRequest[]): boolean {
  return request.names.every((name) => {
    const upTo = all
      .filter(({ names, token }) => names.includes(name) && token <= request.token)
      .map(({ terms }) => terms);
    if (upTo.length === 1 || upTo.every(({ mode }) => mode === 'shared')) return true;
    return (
      upTo.every(({ mode }) => mode === 'semaphore') &&
      upTo.reduce((sum, { weight }) => sum + weight, 0) <= request.terms.permits
    );
  });
}

/** Whether all requests are served in the end, if each holder releases once the requests of its call chain have. */
export function drains(all: readonly NaiveRequest[]): boolean {
  const next = all.find(
    (request) =>
      holds(request, all) && !all.some(({ chain, isDelayed }) => !isDelayed && chain.includes(request.token)),
  );
  return next === undefined ? all.length === 0 : drains(all.filter((request) => request !== next));
}

import type { HttpOptions } from '../client/http-client.js';
import { listProblems } from '../client/list-problems.js';
import type { Evidence } from './evidence.js';

/**
 * How many entries `latchkey problems` has; null if no node can tell. They are not findings, because scripts gate
 * restarts on `doctor`, and a restart of a node neither causes nor ends them.
 */
export async function countProblems({ visits }: Evidence, options: HttpOptions): Promise<number | null> {
  const endpoints = visits.filter(({ status }) => status.leaderId !== null).map(({ endpoint }) => endpoint);
  const list = endpoints.length === 0 ? null : await listProblems({ ...options, endpoints }).catch(() => null);
  return list && list.problems.length + list.hiddenCount;
}

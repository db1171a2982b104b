import type { ProblemList } from '@latchkey/contracts';
import { requestJson, type HttpOptions } from './http-client.js';

/**
 * The first complete list that an endpoint has, or else the fullest: a node that has just started cannot tell yet.
 * @throws ServiceError
 */
export async function listProblems(options: HttpOptions): Promise<ProblemList> {
  let best: ProblemList | null = null;
  const asked = new Set<string>();
  const admit = async (endpoint: string): Promise<void> => void asked.add(endpoint);
  do {
    const endpoints = options.endpoints.filter((endpoint) => !asked.has(endpoint));
    try {
      const body = await requestJson({ ...options, endpoints, admit }, { method: 'GET', path: '/v1/problems' });
      // The wire contract of the route.
      const list = body as ProblemList;
      if (list.complete) return list;
      if (best === null || list.problems.length > best.problems.length) best = list;
    } catch (error) {
      if (best === null) throw error;
      break;
    }
  } while (asked.size < new Set(options.endpoints).size);
  return best;
}

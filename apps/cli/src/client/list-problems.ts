import { errorBody, type ProblemList } from '@latchkey/contracts';
import { requestJson, type HttpOptions } from './http-client.js';
import { ServiceError } from './service-error.js';

/**
 * The first complete list that an endpoint has, or else the fullest. In an upgrade only some nodes have the route, and
 * a node that has just started cannot tell yet. @throws ServiceError
 */
export async function listProblems(options: HttpOptions): Promise<ProblemList> {
  let best: ProblemList | null = null;
  const asked = new Set<string>();
  for (;;) {
    const endpoints = options.endpoints.filter((endpoint) => !asked.has(endpoint));
    const admit = async (endpoint: string): Promise<void> => void asked.add(endpoint);
    const askedCount = asked.size;
    let failure: unknown = null;
    try {
      const body = await requestJson({ ...options, endpoints, admit }, { method: 'GET', path: '/v1/problems' });
      // The wire contract of the route.
      const list = body as ProblemList;
      if (list.complete) return list;
      if (best === null || list.problems.length > best.problems.length) best = list;
    } catch (error) {
      failure = error;
    }
    const code = failure instanceof ServiceError ? failure.code : null;
    const isOld = code === 'NOT_FOUND';
    if ((failure === null || isOld) && asked.size < new Set(options.endpoints).size) continue;
    if (best !== null) return best;
    if (!isOld && (askedCount === 0 || code !== 'UNAVAILABLE')) throw failure;
    const message = 'listing problems needs a node of Latchkey 1.0; the endpoints that responded are older';
    throw new ServiceError(errorBody('UPGRADE_REQUIRED', message));
  }
}

import { errorBody } from '@latchkey/contracts';
import type { Output } from '../output/output.js';
import { requestJson, type HttpOptions } from './http-client.js';
import { ServiceError } from './service-error.js';

/** For a command of several requests: they all go to the cluster that responded first, also if the endpoints name another one too. */
export function withOneCluster<Options extends HttpOptions>(options: Options, output: Pick<Output, 'note'>): Options {
  if (options.endpoints.length === 1) return options;
  const admitted = new Set<string>();
  const warned = new Set<string>();
  let ownHistoryId: string | null = null;

  const skip = (endpoint: string, reason: string): ServiceError => {
    const message = `skipping ${endpoint}: ${reason}`;
    if (!warned.has(endpoint)) output.note(`latchkey: ${message}`);
    warned.add(endpoint);
    return new ServiceError(errorBody('UNAVAILABLE', message));
  };

  const historyAt = async (endpoint: string): Promise<string | null> => {
    try {
      const { historyId, phase } = await requestJson(
        { ...options, endpoints: [endpoint] },
        { method: 'GET', path: '/v1/status' },
      );
      // Such a process has not read its store, so it could belong to any cluster.
      if (phase === 'starting' && historyId === null) throw skip(endpoint, 'it does not serve yet');
      return typeof historyId === 'string' ? historyId : null;
    } catch (error) {
      // Another cluster does not know the token, which is no reason to give up on one's own.
      if (ownHistoryId === null || !(error instanceof ServiceError) || error.retry !== 'never') throw error;
      throw skip(endpoint, error.message);
    }
  };

  const admit = async (endpoint: string): Promise<void> => {
    if (admitted.has(endpoint)) return;
    const historyId = await historyAt(endpoint);
    ownHistoryId ??= historyId;
    if (historyId === ownHistoryId) return void admitted.add(endpoint);
    throw skip(endpoint, historyId === null ? 'it does not say which cluster it serves' : 'it serves another cluster');
  };
  return { ...options, admit };
}

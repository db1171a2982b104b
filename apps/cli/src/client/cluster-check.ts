import { differentClusters, SURVEY_PATIENCE_MS, type Credentials } from '@latchkey/sdk-core';
import { fetchWithCredentials } from './fetch-with-credentials.js';

/**
 * Does for the commands that use HTTP what the SDK does when it connects. After the first response, the other endpoints
 * get as long again, and a moment more.
 * @throws InvalidArgumentError if the endpoints that respond serve different clusters
 */
export async function refuseDifferentClusters(
  endpoints: readonly string[],
  credentials: Credentials,
  timeoutMs: number,
): Promise<void> {
  const over = new AbortController();
  const startMs = performance.now();
  let timer = setTimeout(() => over.abort(), timeoutMs);
  let hasResponse = false;
  const histories = new Map<string, string>();
  const ask = async (endpoint: string): Promise<void> => {
    const response = await fetchWithCredentials(`${endpoint}/v1/status`, credentials, { signal: over.signal });
    if (!hasResponse) {
      hasResponse = true;
      clearTimeout(timer);
      timer = setTimeout(() => over.abort(), performance.now() - startMs + SURVEY_PATIENCE_MS);
    }
    const { historyId } = Object(await response.json());
    if (typeof historyId === 'string') histories.set(endpoint, historyId);
  };
  await Promise.allSettled(endpoints.map(ask));
  clearTimeout(timer);
  if (new Set(histories.values()).size > 1) throw differentClusters(histories);
}

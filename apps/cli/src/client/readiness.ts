import type { StatusResult } from '@latchkey/contracts';
import { fetchWithCredentials, type FetchOptions } from './fetch-with-credentials.js';
import type { HttpOptions } from './http-client.js';

/** `notReady` is the node's own reason, or null if it is ready. */
export type Readiness = {
  readonly notReady: string | null;
  /** It is a process with `LATCHKEY_STANDBY` that has no node to ask. */
  readonly isStandby?: boolean;
};

/** Asks `/readyz`, which works even while a node cannot check tokens. Null if no Latchkey node responds. */
export async function readinessOf(
  endpoint: string,
  { credentials, timeoutMs }: HttpOptions,
  observers: Pick<FetchOptions, 'onSteps'> = {},
): Promise<Readiness | null> {
  const options = { ...observers, signal: AbortSignal.timeout(timeoutMs) };
  const body: unknown = await fetchWithCredentials(`${endpoint}/readyz`, credentials?.() ?? {}, options)
    .then((response) => response.json())
    .catch(() => null);
  if (typeof body !== 'object' || body === null) return null;
  if ('status' in body && body.status === 'ready') return { notReady: null };
  if (!('code' in body && body.code === 'UNAVAILABLE' && 'message' in body)) return null;
  const isStandby = 'details' in body && body.details instanceof Object && 'standby' in body.details;
  return { notReady: String(body.message), ...(isStandby && { isStandby }) };
}

/** Whether a reason of `/readyz` is a store that fails. */
export const blamesStore = (notReady: string | null): boolean => notReady?.includes('cannot use its database') === true;

/** Whether a reason of `/readyz` is that the node has lost its data. */
export const hasLostData = (notReady: string | null): boolean =>
  notReady?.includes('rejoin with an empty store') === true;

export function hasFailingStore({
  storeTrouble,
  warnings = [],
}: StatusResult & { readonly storeTrouble?: string | null }): boolean {
  return typeof storeTrouble === 'string' || warnings.some(({ code }) => code === 'STORE_FAILING');
}

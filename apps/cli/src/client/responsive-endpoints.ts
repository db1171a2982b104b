import { setTimeout as delay } from 'node:timers/promises';
import type { ConnectSteps } from '@latchkey/network';
import type { Credentials } from '@latchkey/sdk-core';
import { fetchWithCredentials, type FetchOptions } from './fetch-with-credentials.js';

/** How long an endpoint may be silent before the next one is probed as well. */
const HEAD_START_MS = 1_000;

export type EndpointSearch = {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  readonly credentials: Credentials;
  readonly isWrite: boolean;
  /** Ends the search, which then throws the signal's reason. */
  readonly signal?: AbortSignal;
  /** Receives each endpoint that failed its probe, or was overtaken by a later one. */
  readonly onSkipped: (endpoint: string, reason: unknown) => void;
};

/** `doubtful`: a stopping or full node, or a proxy without its node. A working proxy may respond alike, so it is a last resort. */
type Probe =
  | { readonly state: 'silent'; readonly steps: ConnectSteps }
  | { readonly state: 'ready' | 'doubtful' }
  | { readonly state: 'failed'; readonly reason: unknown };

/**
 * Yields each endpoint at most once, just after it has responded to `GET /healthz`. A connection alone proves nothing, because the
 * kernel or a proxy accepts one for a node that is gone, and a write that is sent there has an unknown outcome.
 */
export async function* responsiveEndpoints(search: EndpointSearch): AsyncGenerator<string> {
  const { endpoints, timeoutMs } = search;
  // A read is its own probe if there is no other endpoint to choose.
  if (endpoints.length === 1 && !search.isWrite) return yield* endpoints;
  const deadlineMs = performance.now() + timeoutMs;
  const headStartMs = Math.min(HEAD_START_MS, timeoutMs / endpoints.length);
  let left = [...new Set(endpoints)];
  let probeMs = 0;
  while (left.length > 0) {
    // The caller's last request may have used up the timeout. The other endpoints still get their turn, which is
    // longer on a network that made the last probe slow.
    const patienceMs = Math.max(deadlineMs - performance.now(), headStartMs * left.length + probeMs);
    const startMs = performance.now();
    const probes = await probeInTurn(left, search, { headStartMs, patienceMs });
    probeMs = performance.now() - startMs;
    search.signal?.throwIfAborted();
    const having = (state?: Probe['state']): string[] => left.filter((each) => probes.get(each)?.state === state);
    const [chosen, ...others] = [...having('ready'), ...having('doubtful')];
    for (const [endpoint, probe] of probes) {
      if (probe.state === 'failed') search.onSkipped(endpoint, probe.reason);
      if (probe.state === 'silent') search.onSkipped(endpoint, `no response in time (${probe.steps.describe()})`);
    }
    if (chosen === undefined) return;
    left = [...others, ...having(undefined), ...having('silent')];
    yield chosen;
  }
}

/** Ends when an endpoint is ready. Earlier probes keep running meanwhile, so a slow node is still found if the others are down. */
async function probeInTurn(
  endpoints: readonly string[],
  search: EndpointSearch,
  { headStartMs, patienceMs }: { readonly headStartMs: number; readonly patienceMs: number },
): Promise<ReadonlyMap<string, Probe>> {
  const probes = new Map<string, Probe>();
  const over = new AbortController();
  const signal = search.signal === undefined ? over.signal : AbortSignal.any([over.signal, search.signal]);
  const pause = (ms: number): Promise<void> => delay(ms, undefined, { signal }).catch(() => undefined);
  const timer = setTimeout(() => over.abort(), patienceMs);
  const running: Promise<void>[] = [];
  for (const endpoint of endpoints) {
    if (signal.aborted) break;
    const onSteps = (steps: ConnectSteps): void => void probes.set(endpoint, { state: 'silent', steps });
    const probed = probe(endpoint, search.credentials, { signal, onSteps }).then((result) => {
      if (!signal.aborted) probes.set(endpoint, result);
      if (result.state === 'ready') over.abort();
    });
    running.push(probed);
    await Promise.race([probed, pause(headStartMs)]);
  }
  if (![...probes.values()].some(({ state }) => state === 'doubtful')) await Promise.all(running);
  clearTimeout(timer);
  over.abort();
  return probes;
}

async function probe(endpoint: string, credentials: Credentials, options: FetchOptions): Promise<Probe> {
  try {
    const response = await fetchWithCredentials(`${endpoint}/healthz`, credentials, options);
    // Frees the connection for the request that follows, which thus reaches the same node behind a load balancer.
    await response.text();
    return { state: response.status >= 500 || response.headers.connection === 'close' ? 'doubtful' : 'ready' };
  } catch (reason) {
    return { state: 'failed', reason };
  }
}

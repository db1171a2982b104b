import { setTimeout as delay } from 'node:timers/promises';
import type { Credentials } from '@latchkey/sdk-core';
import { fetchWithCredentials, type Fetched } from '../client/fetch-with-credentials.js';

/** What one node says of itself and of the leader; null when it does not answer. */
export type NodeView = { readonly role: string; readonly term: number; readonly leaderId: string | null } | null;

export type ClusterView = { readonly leaderId: string | null; readonly nodes: ReadonlyMap<string, NodeView> };

/** The view of a node that wants a token which `up` does not have. Only its readiness is public. */
const REFUSED: NodeView = { role: 'unknown', term: 0, leaderId: null };

export const needsToken = ({ nodes }: ClusterView): boolean => [...nodes.values()].includes(REFUSED);

const REQUEST_TIMEOUT_MS = 1_000;
const POLL_MS = 60;
const TELL_AGAIN_MS = 15_000;

type Endpoint = { readonly id: string; readonly url: string };
type Target = Pick<AwaitedCluster, 'clusterId' | 'credentials'>;

/** Queries every node once. Of the nodes that claim to lead, the one with the highest term is taken as the leader. */
export async function viewCluster(cluster: Target, endpoints: readonly Endpoint[]): Promise<ClusterView> {
  const views = await Promise.all(
    endpoints.map(async (endpoint) => [endpoint.id, await viewNode(cluster, endpoint)] as const),
  );
  let leaderId: string | null = null;
  let newestTerm = -1;
  for (const [id, view] of views) {
    if (view === null || view.role !== 'leader' || view.term <= newestTerm) continue;
    newestTerm = view.term;
    leaderId = id;
  }
  return { leaderId, nodes: new Map(views) };
}

export type AwaitedCluster = {
  readonly clusterId: string;
  readonly credentials?: Credentials;
  /** Returns the nodes to wait for. Called at each poll, because the cluster may have removed one. */
  readonly endpoints: () => readonly Endpoint[];
  /** How long to wait for the remaining nodes once a majority is ready. */
  readonly patienceMs: number;
  /** Called again and again with the nodes that are not ready. */
  readonly onWaiting: (ids: readonly string[]) => void;
};

/**
 * Waits until a leader is known and the nodes are ready. The wait for a majority has no timeout, because a large store loads slowly.
 * @returns null if `signal` aborted. In `nodes`, a node that was still not ready after `patienceMs` is null
 */
export async function waitForCluster(cluster: AwaitedCluster, signal: AbortSignal): Promise<ClusterView | null> {
  let servesSinceMs: number | null = null;
  let toldAtMs = performance.now();
  while (!signal.aborted) {
    const endpoints = cluster.endpoints();
    // Readiness first: only a node that has caught up knows whether the token is still valid.
    const ready = await Promise.all(endpoints.map(({ url }) => isReady(cluster, url)));
    const view = await viewCluster(cluster, endpoints);
    const missing = endpoints
      .filter(({ id }, at) => ready[at] !== true || view.nodes.get(id) === null)
      .map(({ id }) => id);
    const nowMs = performance.now();
    const serves = (view.leaderId !== null || needsToken(view)) && missing.length * 2 < endpoints.length;
    servesSinceMs = serves ? (servesSinceMs ?? nowMs) : null;
    if (servesSinceMs !== null && (missing.length === 0 || nowMs - servesSinceMs >= cluster.patienceMs)) {
      return { ...view, nodes: new Map([...view.nodes].map(([id, node]) => [id, missing.includes(id) ? null : node])) };
    }
    if (nowMs - toldAtMs >= TELL_AGAIN_MS) {
      toldAtMs = nowMs;
      cluster.onWaiting(missing);
    }
    await delay(POLL_MS);
  }
  return null;
}

function get({ credentials = {} }: Target, url: string): Promise<Fetched> {
  return fetchWithCredentials(url, credentials, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
}

async function isReady(cluster: Target, url: string): Promise<boolean> {
  try {
    const response = await get(cluster, `${url}/readyz`);
    await response.text();
    return response.ok;
  } catch {
    return false;
  }
}

/** Reads a node's status. Null if it does not respond, or if a node with another node or cluster id has its port. */
async function viewNode(cluster: Target, { id, url }: Endpoint): Promise<NodeView> {
  try {
    const response = await get(cluster, `${url}/v1/status`);
    const status: unknown = await response.json();
    if (response.status === 401) return REFUSED;
    if (!response.ok || typeof status !== 'object' || status === null) return null;
    if (!('clusterId' in status) || status.clusterId !== cluster.clusterId) return null;
    if (!('nodeId' in status) || status.nodeId !== id) return null;
    const role = 'role' in status && typeof status.role === 'string' ? status.role : 'unknown';
    const term = 'term' in status && typeof status.term === 'number' ? status.term : 0;
    const leaderId = 'leaderId' in status && typeof status.leaderId === 'string' ? status.leaderId : null;
    return { role, term, leaderId };
  } catch {
    return null;
  }
}

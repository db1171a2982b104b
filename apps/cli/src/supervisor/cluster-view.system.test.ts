import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { waitForCluster, type AwaitedCluster } from './cluster-view.js';

const CLUSTER = 'shop';
const LIMIT_MS = 60_000;
const PATIENCE_MS = 100;

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

/** Answers what `up` asks of a node. */
async function node(id: string, isReady: boolean): Promise<{ readonly id: string; readonly url: string }> {
  const server = createServer((request, response) => {
    response.statusCode = request.url === '/readyz' && !isReady ? 503 : 200;
    const role = id === 'n1' ? 'leader' : 'follower';
    response.end(JSON.stringify({ clusterId: CLUSTER, nodeId: id, role, term: 1, leaderId: 'n1' }));
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  // It listens on TCP.
  return { id, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function clusterOf(...ready: readonly boolean[]): Promise<AwaitedCluster> {
  const endpoints = await Promise.all(ready.map((isReady, at) => node(`n${at + 1}`, isReady)));
  return { clusterId: CLUSTER, endpoints: () => endpoints, patienceMs: PATIENCE_MS, onWaiting: () => undefined };
}

describe('a cluster that starts', () => {
  it('does not wait for ever for one node when the others serve, and says which it is', async () => {
    const view = await waitForCluster(await clusterOf(true, true, false), AbortSignal.timeout(LIMIT_MS));
    expect(view?.leaderId).toBe('n1');
    expect([...(view?.nodes ?? [])].map(([id, seen]) => [id, seen?.role])).toEqual([
      ['n1', 'leader'],
      ['n2', 'follower'],
      ['n3', undefined],
    ]);
  });

  it('is waited for as long as only a minority is ready', async () => {
    const waiting = waitForCluster(await clusterOf(true, false, false), AbortSignal.timeout(5 * PATIENCE_MS));
    expect(await waiting).toBeNull();
  });
});

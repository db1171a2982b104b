// Runs Latchkey's conformance suites against the two plug-ins.
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import {
  checkpointStoreChecks,
  identityStoreChecks,
  logStoreChecks,
  peerTransportChecks,
  registerConformance,
  type IdentityStorePlace,
  type TransportCluster,
} from 'latchkey/conformance';
import { nodeId, type NodeId } from 'latchkey/replica';
import { createStores } from './file-store.js';
import { createTransport } from './tls-transport.js';

const runner = { describe, it };

registerConformance(runner, 'file store: log', logStoreChecks, async () => {
  const place = await emptyPlace();
  return { ...place, open: async () => (await place.open()).logStore };
});
registerConformance(runner, 'file store: checkpoints', checkpointStoreChecks, emptyPlace);
registerConformance(runner, 'file store: identity', identityStoreChecks, emptyPlace);
registerConformance(runner, 'TLS transport', peerTransportChecks, localCluster);

/** Each `open` stands for a new process on the same data. */
async function emptyPlace(): Promise<IdentityStorePlace> {
  const directory = await mkdtemp(join(tmpdir(), 'file-store-'));
  return {
    open: async () => createStores({ clusterId: 'test', nodeId: nodeId('n1'), options: { directory } }),
    dispose: () => rm(directory, { recursive: true }),
  };
}

async function localCluster(nodes: readonly NodeId[]): Promise<TransportCluster> {
  const servers = nodes.map(() => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  const addressOf = (node: NodeId): string => `http://127.0.0.1:${ports[nodes.indexOf(node)]}`;
  return {
    addressOf,
    create: async (node, configured) =>
      createTransport({
        nodeId: node,
        clusterId: 'test',
        peers: new Map(configured.map((peer) => [peer, addressOf(peer)])),
        listenHost: '127.0.0.1',
        listenPort: ports[nodes.indexOf(node)],
        secret: 'the secret of this test',
        options: { redialMs: 10 },
      }),
    dispose: async () => undefined,
  };
}

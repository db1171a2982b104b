import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { newEncryptionKey } from '../../../../apps/cli/src/cluster/encryption-keys.js';
import { launchNode, nodeIds, peerList, placeNode } from '../../../support/launcher/nodes.js';
import { waitFor } from '../../../support/wait-for.js';
import { keyValueSettings } from '../build-stores.js';
import { isReady, START_TIMEOUT_MS, type Files, type RunningNode } from './capture-data.js';

/** Runs three nodes on the key-value plug-in, which `latchkey up` cannot. Adds what they need to start again to the files of `capture`. */
export async function withKeyValueCluster(
  release: string,
  capture: (nodes: readonly RunningNode[]) => Promise<Files>,
): Promise<Files> {
  const data = mkdtempSync(join(tmpdir(), 'latchkey-capture-'));
  const [clusterId, key] = ['key-value', newEncryptionKey()];
  const places = await Promise.all(nodeIds(3).map(placeNode));
  const shared = {
    ...keyValueSettings(release),
    LATCHKEY_CLUSTER_ID: clusterId,
    LATCHKEY_ENCRYPTION_KEYS: key,
    LATCHKEY_PEERS: peerList(places),
    LATCHKEY_PEER_SECRET: 'a secret of the capture',
  };
  const nodes = places.map(({ id, clientUrl: url, settings }) => {
    const directory = join(data, id);
    mkdirSync(directory);
    const entry = join(release, 'dist/server/bundle/main.js');
    const program = launchNode({ ...settings, ...shared, LATCHKEY_DATA_DIR: directory }, { entry });
    return { id, url, databaseUrl: undefined, directory, pid: program.child.pid ?? Number.NaN, program };
  });
  try {
    for (const { id, url } of nodes) await waitFor(id, async () => (await isReady(url)) || null, START_TIMEOUT_MS);
    return { ...(await capture(nodes)), 'cluster.json': { clusterId }, 'encryption-keys': key };
  } finally {
    await Promise.all(nodes.map(({ program }) => program.stop('SIGKILL')));
    rmSync(data, { recursive: true, force: true });
  }
}

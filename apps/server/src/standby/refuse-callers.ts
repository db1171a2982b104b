import type { PartLogger, Stores } from '@latchkey/node-service';
import type { NodeId } from '@latchkey/raft';
import { ADMISSION_CALLERS_MS, LogStoreError, type StoreIdentity } from '@latchkey/replica';
import { createPeerTransport } from '../adapters/adapters.js';
import type { NodeSettings } from '../settings/settings.js';

const ignore = (): void => undefined;

/**
 * Keeps a node that has lost its store from creating a second cluster beside the members that it had gained. With
 * standbys it has no peer port, so it opens one before it creates a cluster, for as long as a node without them waits.
 */
export function refusingCallers(stores: Stores, settings: NodeSettings, logger: PartLogger): Stores {
  // Without the secret, a member cannot be told from a stranger.
  if (settings.peerSecret === '') return stores;
  const { identity } = stores;
  const identify = async (): Promise<StoreIdentity> => {
    const found = await identity.identify();
    const caller = found.founders === null ? await firstCaller(settings, logger) : null;
    if (caller === null) return found;
    throw new LogStoreError(
      'foreign',
      `LATCHKEY_STANDBY is for a cluster of one node, but this one also has ${caller}; start the node without it, so that it rejoins`,
    );
  };
  return {
    ...stores,
    identity: {
      identify,
      keepClaim: identity.keepClaim.bind(identity),
      rememberFounders: identity.rememberFounders.bind(identity),
      rememberJoined: identity.rememberJoined.bind(identity),
      rememberPeers: identity.rememberPeers.bind(identity),
      forgetPeers: identity.forgetPeers.bind(identity),
      markLost: identity.markLost.bind(identity),
      wantVoteBack: identity.wantVoteBack.bind(identity),
      startAnew: identity.startAnew.bind(identity),
      ...(identity.testWrite && { testWrite: identity.testWrite.bind(identity) }),
    },
  };
}

/** A node that dials in time, and proves the secret and the cluster id. */
async function firstCaller(settings: NodeSettings, logger: PartLogger): Promise<NodeId | null> {
  const transport = await createPeerTransport({ ...settings, standby: false }, logger);
  const { promise, resolve } = Promise.withResolvers<NodeId | null>();
  try {
    await transport.start({ onCaller: resolve, onMessage: ignore, onPeerUp: ignore, onPeerDown: ignore });
    const timer = setTimeout(resolve, ADMISSION_CALLERS_MS, null);
    return await promise.finally(() => clearTimeout(timer));
  } finally {
    await transport.close();
  }
}

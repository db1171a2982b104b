import type { Stores } from '@latchkey/node-service';
import type { NodeId } from '@latchkey/raft';
import { proposedAtMsOfEnvelope, type DurableState, type LogStore } from '@latchkey/replica';
import type { NodeSettings } from '../settings/settings.js';
import type { RepairParts } from './store-repairs.js';

type Parts = Pick<RepairParts, 'logger' | 'clock'> & {
  readonly settings: Pick<NodeSettings, 'nodeId' | 'peers' | 'join'>;
};

/** Keeps the only member of a cluster from issuing a token twice on a copy of its store, in a process without standbys. */
export function guardAlone(stores: Stores, parts: Parts): Stores {
  const { logStore, origin } = stores;
  if (origin === undefined) return stores;
  let isReload = false;
  const load = async (): Promise<DurableState> => {
    let durable = await logStore.load();
    if (isAlone(durable, parts.settings)) {
      const last = durable.entries.findLast((entry) => entry.type === 'command');
      let wasRenewed = false;
      await origin.settle({
        isReload,
        lastWriteAtMs: last === undefined ? null : proposedAtMsOfEnvelope(last.data),
        renew: async (copy) => {
          wasRenewed = true;
          return (await import('./store-repairs.js')).renewCopy(stores, parts, copy);
        },
      });
      if (wasRenewed) durable = await logStore.load();
    }
    isReload = true;
    return durable;
  };
  const guarded: LogStore = {
    load,
    persist: logStore.persist.bind(logStore),
    close: logStore.close.bind(logStore),
    overlapsConfirmations: logStore.overlapsConfirmations === true,
    ...(logStore.confirmClaim && { confirmClaim: logStore.confirmClaim.bind(logStore) }),
    ...(logStore.requireClusterVersion && { requireClusterVersion: logStore.requireClusterVersion.bind(logStore) }),
  };
  return { ...stores, logStore: guarded };
}

function isAlone({ entries, checkpoint }: DurableState, { nodeId, peers, join }: Parts['settings']): boolean {
  const stored = entries.findLast((entry) => entry.type === 'membership')?.membership ?? checkpoint?.membership;
  if (stored === undefined) return !join && peers.size === 1;
  const members: readonly NodeId[] = [...stored.voters, ...stored.votersOutgoing, ...stored.learners];
  return members.length > 0 && members.every((member) => member === nodeId);
}

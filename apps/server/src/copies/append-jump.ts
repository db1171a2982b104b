import { logIndex, term, type LogEntry, type NodeId } from '@latchkey/raft';
import { envelopeOfStoppedNode, type DurableState, type LogStore } from '@latchkey/replica';
import { BEHAVIOURS, encodeCommandBatch, type Behaviour, type Command, type Revision } from '@latchkey/state-machine';

export type Jump = {
  readonly nodeId: NodeId;
  readonly cluster: { readonly clusterVersion: number; readonly quotaBytes: number };
  readonly to: Revision;
  readonly wallTimeMs: number;
};

/**
 * Appends a jump of the revision to the log of a sole voter, in a term of its own. The next node commits it before any
 * other write. An older store is raised to `BEHAVIOURS.jumps` first.
 * @returns the log's last index
 */
export async function appendJump(
  logStore: LogStore,
  { hardState, base, entries }: DurableState,
  { nodeId, cluster, to, wallTimeMs }: Jump,
): Promise<number> {
  const currentTerm = term(hardState.currentTerm + 1);
  const { index: lastIndex } = entries.at(-1) ?? base;
  const added: LogEntry[] = [];
  const add = (command: Command, behaviour: Behaviour): void => {
    const batch = encodeCommandBatch({ origin: { type: 'none' }, commands: [command] }, behaviour);
    const data = envelopeOfStoppedNode(batch, currentTerm, wallTimeMs);
    added.push({ type: 'command', index: logIndex(lastIndex + added.length + 1), term: currentTerm, data });
  };
  if (cluster.clusterVersion < BEHAVIOURS.jumps)
    add(
      { type: 'clusterUpdate', version: BEHAVIOURS.jumps, quotaBytes: cluster.quotaBytes },
      BEHAVIOURS.clusterVersion,
    );
  add({ type: 'revisionJump', to }, BEHAVIOURS.jumps);
  await logStore.requireClusterVersion?.(BEHAVIOURS.jumps);
  await logStore.persist({ hardState: { currentTerm, votedFor: nodeId }, truncateFrom: null, entries: added });
  return lastIndex + added.length;
}

import { MAX_FRAME_ROW_BYTES } from '@latchkey/backup';
import type { Stores } from '@latchkey/node-service';
import { invariant, logIndex, term, type NodeId, type SnapshotMeta } from '@latchkey/raft';
import { LogStoreError, type CheckpointStore, type DurableState, type StateRow } from '@latchkey/replica';
import {
  AttachedKeys,
  decodeMeta,
  metaRow,
  NewClusterRows,
  RESTORE_REVISION_STEP,
  revision,
  StateMachine,
  type StateMeta,
} from '@latchkey/state-machine';
import { replayStore } from '../../backup/store-backup.js';

export type Renewal = {
  readonly nodeId: NodeId;
  readonly keepsLeases: boolean;
  /** Chooses the new revision, given the highest that the store has issued. */
  readonly revisionAbove: (issued: number) => number;
};

type Pages = AsyncIterable<readonly StateRow[]>;

/**
 * Does in place what a backup and its restore would do. The result is installed as a snapshot, in one step.
 * @throws LogStoreError, CorruptStateRows
 */
export async function renewStore(
  { logStore, checkpoints }: Stores,
  { nodeId, keepsLeases, revisionAbove }: Renewal,
): Promise<StateMeta> {
  const durable = await logStore.load();
  const { pages, membership } = await replayStore({ durable, checkpointPages: () => pagesOf(checkpoints) });
  const others = [...membership.voters, ...membership.votersOutgoing, ...membership.learners].filter(
    (member) => member !== nodeId,
  );
  if (others.length > 0)
    throw new LogStoreError('foreign', `the database is a copy from a cluster that also has ${others.join(', ')}`);
  const { meta, attached } = await scan(pages());
  const first = revision(revisionAbove(highestIssued(meta, durable)));
  const position = { index: logIndex(meta.position.index + 1), term: term(durable.hardState.currentTerm + 1) };
  const raised = { ...meta, position, revision: first, compactRevision: first, readableFrom: first };
  const snapshot: SnapshotMeta = { ...position, membership: { voters: [nodeId], votersOutgoing: [], learners: [] } };
  const staging = await checkpoints.stageSnapshot(snapshot);
  // Rows that the node would refuse must not replace the only state.
  const trial = new StateMachine().beginRestore();
  const converted = keepsLeases
    ? withMeta(pages(), raised)
    : withoutLeases(pages(), new NewClusterRows(raised, attached));
  for await (const rows of converted) {
    trial.add(rows);
    if (rows.length > 0) await staging.append(rows);
  }
  trial.finish(position);
  const hardState = { currentTerm: position.term, votedFor: nodeId };
  await checkpoints.installSnapshot({ staging, hardState, keepsTail: false });
  return raised;
}

/** Until a node runs on it, a restored backup has issued nothing of its jump, which could put it ahead of the clock. */
function highestIssued(meta: StateMeta, { hardState, entries }: DurableState): number {
  const isUnusedRestore = hardState.votedFor === null && entries.length === 0 && meta.revision === meta.compactRevision;
  return isUnusedRestore ? meta.revision - RESTORE_REVISION_STEP : meta.revision;
}

async function* pagesOf(checkpoints: CheckpointStore): Pages {
  const view = await checkpoints.openView();
  if (view === null) return;
  try {
    for (let page; (page = await view.nextPage(MAX_FRAME_ROW_BYTES)) !== null;) yield page;
  } finally {
    await view.close();
  }
}

async function scan(pages: Pages): Promise<{ readonly meta: StateMeta; readonly attached: AttachedKeys }> {
  const attached = new AttachedKeys();
  let meta: StateMeta | undefined;
  for await (const rows of pages) {
    meta ??= rows[0] && decodeMeta(rows[0]);
    attached.note(rows);
  }
  invariant(meta !== undefined, 'a state has no rows');
  return { meta, attached };
}

async function* withMeta(pages: Pages, meta: StateMeta): Pages {
  const replacement = metaRow(meta);
  for await (const rows of pages) yield rows.map((row) => (row.key[0] === replacement.key[0] ? replacement : row));
}

async function* withoutLeases(pages: Pages, newRows: NewClusterRows): Pages {
  for await (const rows of pages) yield newRows.take(rows);
  yield newRows.finish();
}

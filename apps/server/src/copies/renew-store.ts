import { MAX_FRAME_ROW_BYTES } from '@latchkey/backup';
import type { Stores } from '@latchkey/node-service';
import { invariant, logIndex, term, type NodeId, type SnapshotMeta } from '@latchkey/raft';
import {
  LogStoreError,
  type CheckpointStore,
  type Clock,
  type DurableState,
  type StateRow,
  type Verdict,
} from '@latchkey/replica';
import {
  AttachedKeys,
  decodeMeta,
  metaRow,
  NewClusterRows,
  RESTORE_REVISION_STEP,
  revision,
  revisionOfRow,
  StateMachine,
  type StateMeta,
} from '@latchkey/state-machine';
import { replayStore } from '../backup/store-backup.js';
import { appendJump } from './append-jump.js';

export type Renewal = {
  readonly nodeId: NodeId;
  readonly clock: Pick<Clock, 'wallTimeMs'>;
  readonly verdict: Verdict;
  /** Chooses the new revision, given the highest that the store has issued. */
  readonly revisionAbove: (issued: number) => number;
};

export type Renewed = { readonly revision: number; readonly lastIndex: number };

type Pages = AsyncIterable<readonly StateRow[]>;
type Scanned = { readonly meta: StateMeta; readonly attached: AttachedKeys; readonly lastWritten: number };

/**
 * Raises the store's revision in one step. If that is all, an entry in the log does it.
 * Otherwise this does in place what a backup and its restore would do, but keeps timed holds, and installs a snapshot.
 * @throws LogStoreError, CorruptStateRows
 */
export async function renewStore(
  { logStore, checkpoints }: Stores,
  { nodeId, clock, verdict, revisionAbove }: Renewal,
): Promise<Renewed> {
  const durable = await logStore.load();
  const replayed = await replayStore({ durable, checkpointPages: () => pagesOf(checkpoints) });
  const { pages, membership, cluster } = replayed;
  const others = [...membership.voters, ...membership.votersOutgoing, ...membership.learners].filter(
    (member) => member !== nodeId,
  );
  if (others.length > 0)
    throw new LogStoreError('foreign', `the database is a copy from a cluster that also has ${others.join(', ')}`);
  // The first entry of a log is for a node to write.
  const hasBegun = (durable.entries.at(-1) ?? durable.base).index > 0;
  if (hasBegun && !verdict.endsLeases) {
    const to = revision(revisionAbove(replayed.revision));
    const lastIndex = await appendJump(logStore, durable, { nodeId, cluster, to, wallTimeMs: clock.wallTimeMs() });
    return { revision: to, lastIndex };
  }
  const { meta, attached, lastWritten } = await scan(pages());
  const first = revision(revisionAbove(Math.max(lastWritten, highestIssued(meta, durable))));
  const position = { index: logIndex(meta.position.index + 1), term: term(durable.hardState.currentTerm + 1) };
  const raised = { ...meta, position, revision: first, compactRevision: first, readableFrom: first };
  const snapshot: SnapshotMeta = { ...position, membership: { voters: [nodeId], votersOutgoing: [], learners: [] } };
  const staging = await checkpoints.stageSnapshot(snapshot);
  // Rows that the node would refuse must not replace the only state.
  const trial = new StateMachine().beginRestore();
  const kept = { keepsHistoryId: !verdict.renamesHistory, keepsTimedHolds: true };
  const converted = verdict.endsLeases
    ? withoutLeases(pages(), new NewClusterRows(raised, attached, kept))
    : withMeta(pages(), raised);
  for await (const rows of converted) {
    trial.add(rows);
    if (rows.length > 0) await staging.append(rows);
  }
  trial.finish(position);
  const hardState = { currentTerm: position.term, votedFor: nodeId };
  await checkpoints.installSnapshot({ staging, hardState, keepsTail: false });
  return { revision: first, lastIndex: position.index };
}

/** Until a node runs on it, a restored backup has issued nothing of its step. Before 0.8, that could pass the clock. */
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

async function scan(pages: Pages): Promise<Scanned> {
  const attached = new AttachedKeys();
  let meta: StateMeta | undefined;
  let lastWritten = 0;
  for await (const rows of pages) {
    meta ??= rows[0] && decodeMeta(rows[0]);
    attached.note(rows);
    for (const row of rows) lastWritten = Math.max(lastWritten, revisionOfRow(row));
  }
  invariant(meta !== undefined, 'a state has no rows');
  return { meta, attached, lastWritten };
}

async function* withMeta(pages: Pages, meta: StateMeta): Pages {
  const replacement = metaRow(meta);
  for await (const rows of pages) yield rows.map((row) => (row.key[0] === replacement.key[0] ? replacement : row));
}

async function* withoutLeases(pages: Pages, newRows: NewClusterRows): Pages {
  for await (const rows of pages) yield newRows.take(rows);
  yield newRows.finish();
}

import { BackupEncoder, MAX_FRAME_ROW_BYTES, type BackupHeader, type StoreFindings } from '@latchkey/backup';
import type { LogEntry, Membership } from '@latchkey/raft';
import {
  commandOfEnvelope,
  proposedAtMsOfEnvelope,
  type StateChanges,
  type StateRow,
  type StateRowChange,
  type StoppedStore,
} from '@latchkey/replica';
import { eventLoopScheduler, oneStep, type Steps } from '@latchkey/scheduler';
import { StateMachine } from '@latchkey/state-machine';

export type StoreBackup = { readonly findings: StoreFindings; readonly chunks: AsyncIterable<Uint8Array> };

type StoreContents = Pick<StoppedStore, 'durable' | 'checkpointPages'>;

type ReplayedStore = {
  readonly committedRevision: number;
  readonly revision: number;
  readonly membership: Membership;
  readonly cluster: Pick<StateMachine, 'clusterVersion' | 'quotaBytes'>;
  /** The rows of the state in key order. Each call reads the checkpoint again. */
  readonly pages: () => AsyncIterable<readonly StateRow[]>;
};

/** A process with standbys must keep its heartbeat and its renewals going during a replay. */
const ROWS_PER_STEP = 512;

/**
 * Makes a backup of a stopped node's checkpoint and its whole log. A store does not record the commit index, and an entry
 * may have been acknowledged before this node learnt of its commit, so leaving any entry out could lose a write.
 * @throws LogStoreError, CorruptStateRows; Error if the store is empty
 */
export async function backUpStore(
  store: StoppedStore,
  origin: Pick<BackupHeader, 'createdAt' | 'programVersion'>,
): Promise<StoreBackup> {
  const { nodeId, clusterId, lost, durable } = store;
  const last = durable.entries.at(-1) ?? durable.checkpoint;
  if (last === null) throw new Error(`the store of ${nodeId} contains no data; use the store of another node`);
  const { committedRevision, revision, membership, pages } = await replayStore(store);
  const header: BackupHeader = {
    clusterId,
    nodeId,
    revision,
    appliedIndex: last.index,
    term: last.term,
    membership,
    ...origin,
  };
  const lastCommand = durable.entries.findLast((entry) => entry.type === 'command');
  const lastEntryAt = lastCommand && new Date(proposedAtMsOfEnvelope(lastCommand.data)).toISOString();
  return { findings: { committedRevision, lastEntryAt: lastEntryAt ?? null, lost }, chunks: encode(header, pages()) };
}

/** Applies the whole log to the checkpoint. @throws LogStoreError, CorruptStateRows */
export async function replayStore(store: StoreContents): Promise<ReplayedStore> {
  const { checkpoint, entries } = store.durable;
  const tail = entries.filter(({ index }) => index > (checkpoint?.index ?? 0));
  const machine = await loadCheckpoint(store);
  const committedRevision = machine.revision;
  await eventLoopScheduler.share(replay(machine, tail), 'apply');
  const membership = tail.findLast((entry) => entry.type === 'membership')?.membership ?? checkpoint?.membership;
  const { voters = [], votersOutgoing = [], learners = [] } = membership ?? {};
  const changes = machine.takeChanges();
  return {
    committedRevision,
    revision: machine.revision,
    membership: { voters, votersOutgoing, learners },
    cluster: { clusterVersion: machine.clusterVersion, quotaBytes: machine.quotaBytes },
    pages: () => withChanges(store.checkpointPages(MAX_FRAME_ROW_BYTES), changes),
  };
}

async function loadCheckpoint(store: StoreContents): Promise<StateMachine> {
  const machine = new StateMachine();
  const { checkpoint } = store.durable;
  if (checkpoint === null) return machine;
  const restore = machine.beginRestore();
  for await (const page of store.checkpointPages(MAX_FRAME_ROW_BYTES)) {
    for (let start = 0; start < page.length; start += ROWS_PER_STEP)
      await inTurn(() => restore.add(page.slice(start, start + ROWS_PER_STEP)));
  }
  while (await inTurn(() => restore.prepare()));
  restore.finish(checkpoint);
  return machine;
}

const inTurn = <Result>(work: () => Result): Promise<Result> => eventLoopScheduler.later(oneStep(work), 'apply');

function* replay(machine: StateMachine, entries: readonly LogEntry[]): Steps {
  for (const entry of entries) {
    apply(machine, entry);
    yield;
  }
}

function apply(machine: StateMachine, entry: LogEntry): void {
  const { index, term } = entry;
  if (entry.type !== 'command') return machine.advance(index, term);
  const { data } = entry;
  machine.apply({ index, term, proposedAtMs: proposedAtMsOfEnvelope(data), command: commandOfEnvelope(data) });
}

/** The rows that a store would hold after saving `changes`, in key order. */
export async function* withChanges(
  pages: AsyncIterable<readonly StateRow[]>,
  changes: StateChanges,
): AsyncGenerator<readonly StateRow[]> {
  // The sort is stable, so the last change of a key stays last. Descending, so that `pop` gives the next.
  const pending = [...changes]
    .flat()
    .sort(byKey)
    .filter((change, at, all) => at === all.length - 1 || byKey(change, all[at + 1] ?? change) !== 0)
    .reverse();
  for await (const page of pages) {
    const merged: StateRowChange[] = [];
    for (const row of page) {
      let isReplaced = false;
      for (let next = pending.at(-1); next !== undefined && byKey(next, row) <= 0; next = pending.at(-1)) {
        isReplaced = byKey(next, row) === 0;
        merged.push(next);
        pending.pop();
      }
      if (!isReplaced) merged.push(row);
    }
    yield merged.filter(isPresent);
  }
  yield pending.reverse().filter(isPresent);
}

const byKey = (left: StateRowChange, right: StateRowChange): number => Buffer.compare(left.key, right.key);
const isPresent = (change: StateRowChange): change is StateRow => change.value !== null;

async function* encode(header: BackupHeader, pages: AsyncIterable<readonly StateRow[]>): AsyncGenerator<Uint8Array> {
  const encoder = new BackupEncoder();
  yield encoder.begin(header);
  for await (const page of pages) yield* encoder.rows(page);
  yield encoder.end();
}

import { invariant, type HardState, type LogEntry } from '@latchkey/raft';
import type { PersistBatch } from '@latchkey/replica';
import type { StoreConnection } from '../connection/store-connection.js';
import type { ConfirmedState } from '../identity/confirmed-state.js';
import type { StoreClaim } from '../identity/store-claim.js';
import { appendPointAt, atTheEnd } from './append-point.js';
import { rowsOf, type LogTail } from './log-row.js';
import { writeLog, type LogSegment, type RowLocation } from './log-writer.js';
import type { RowBytes } from './row-bytes.js';

/** The connection and cached database state of the current claim: enough to append without reading. */
export type Owned = {
  readonly connection: StoreConnection;
  readonly claim: StoreClaim;
  readonly hardState: HardState;
  readonly tail: LogTail;
  readonly place: RowLocation;
};

type Append = {
  readonly batch: PersistBatch;
  readonly answerTimeoutMs: number;
  readonly rowBytes: RowBytes;
  readonly segment: LogSegment;
  readonly confirmed: ConfirmedState;
};

export async function appendBatch(
  owned: Owned,
  { batch, answerTimeoutMs, rowBytes, segment, confirmed }: Append,
  willWrite: () => void,
): Promise<Pick<Owned, 'hardState' | 'tail' | 'place'>> {
  const { client } = owned.connection;
  const { truncateFrom } = batch;
  // Only a truncation awaits. Otherwise the statement is sent before `persist` returns, ahead of the caller's next
  // work.
  const { tail, dropFrom, kept } =
    truncateFrom === null ? atTheEnd(owned.tail) : await appendPointAt(client, owned.tail, truncateFrom);
  assertFollows(kept.length === 0 ? tail.lastIndex : (kept.at(-1)?.index ?? 0), batch.entries);
  rowBytes.begin();
  const entries = kept.length === 0 ? batch.entries : [...kept, ...batch.entries];
  const rows = rowsOf(entries, tail, (size) => rowBytes.take(size));
  const hardState = batch.hardState ?? owned.hardState;
  const last = rows.at(-1);
  const newTail = last === undefined ? tail : { lastIndex: last.lastIndex, checksum: last.checksum };
  willWrite();
  const state = { currentTerm: hardState.currentTerm, votedFor: hardState.votedFor, tail: newTail };
  const { epoch } = owned.claim;
  const write = { epoch, place: owned.place, confirmed, state, dropFrom, rows, segment, answerTimeoutMs };
  const place = await writeLog(client, write);
  return { hardState, tail: newTail, place };
}

/** @throws InvariantViolation: a log with a hole or an overlap is a bug of the caller */
function assertFollows(lastLogIndex: number, entries: readonly LogEntry[]): void {
  entries.forEach((entry, position) => {
    const expected = lastLogIndex + 1 + position;
    if (entry.index !== expected) invariant(false, `entry ${entry.index} was appended, expected entry ${expected}`);
  });
}

import { eachInSteps, type Steps } from '@latchkey/scheduler';
import {
  isCold,
  pastValueBytes,
  revision,
  type PastRecord,
  type Refusal,
  type StateReader,
} from '@latchkey/state-machine';
import { EventBatch } from './event-batch.js';
import { groupId } from './live-watches.js';
import type { ValueOf } from '../cluster/history/past-values.js';
import { eventMessages, type MatchedRevision, type SharedMessage } from './shared-message.js';
import type { Watch } from './watch.js';

/** How much a watch is given at a time while it catches up. It always gets at least one revision. */
const SLICE_LIMITS = { maxRevisions: 256, maxEvents: 10_000 };
/** The size limit of a slice's values, which may have to be read from the store first. */
const MAX_BYTES_PER_SLICE = 1024 * 1024;

/** The events that a watch wants from some consecutive revisions. */
export type Slice = {
  readonly matched: readonly MatchedRevision[];
  readonly lastRevision: number;
  /** The records whose values are not in memory. */
  readonly cold: readonly PastRecord[];
  /** The slice's messages, or null if cold values have to be read first. */
  readonly messages: readonly SharedMessage[] | null;
};

type Found = { readonly cursor: number; readonly batch: EventBatch; readonly lastRevision: number };

/** Equal for watches that are given the same slice. */
export const sliceKey = (watch: Watch): string => `${watch.cursor} ${groupId(watch)}`;

/** Reads the history for watches that are behind. Watches that come back together mostly go on from the same place, and share the work. */
export class PastSlices {
  private lastFound: Found | null = null;
  private lastSlice: { readonly key: string; readonly slice: Slice } | null = null;

  constructor(
    private readonly reader: Pick<StateReader, 'eventSteps' | 'revision'>,
    private readonly shown: ValueOf,
  ) {}

  *next(watch: Watch): Steps<Slice | Refusal> {
    const key = sliceKey(watch);
    if (this.lastSlice?.key === key) return this.lastSlice.slice;
    const { cursor } = watch;
    let found = this.lastFound;
    if (found?.cursor !== cursor) {
      // The latest revision may have no events, as revision 1 has none.
      const reached = Math.max(cursor, this.reader.revision);
      const revisions = yield* this.reader.eventSteps(revision(cursor + 1), SLICE_LIMITS);
      if ('code' in revisions) return revisions;
      found = { cursor, batch: yield* EventBatch.of(revisions), lastRevision: revisions.at(-1)?.revision ?? reached };
      this.lastFound = found;
    }
    const slice = yield* sliceFor(watch, found, this.shown);
    if (slice.matched.length > 0) this.lastSlice = { key, slice };
    return slice;
  }

  /** @param isSliceWanted whether some watches still wait for the last slice */
  forget(isSliceWanted: boolean): void {
    this.lastFound = null;
    if (!isSliceWanted) this.lastSlice = null;
  }
}

function* sliceFor({ range, withPrevious }: Watch, found: Found, valueOf: ValueOf): Steps<Slice> {
  const matched: MatchedRevision[] = [];
  const cold: PastRecord[] = [];
  let { lastRevision } = found;
  let byteCount = 0;
  const note = (record: PastRecord): void => {
    byteCount += pastValueBytes(record);
    if (isCold(record)) cold.push(record);
  };
  for (const part of yield* found.batch.matching(range)) {
    const coldCount = cold.length;
    yield* eachInSteps(part.events, (event) => {
      if (event.type === 'put') note(event.record);
      if (withPrevious && event.previous !== null) note(event.previous);
    });
    if (byteCount > MAX_BYTES_PER_SLICE && matched.length > 0) {
      cold.length = coldCount;
      lastRevision = part.revision - 1;
      break;
    }
    matched.push(part);
  }
  return {
    matched,
    lastRevision,
    cold,
    messages: cold.length > 0 ? null : yield* eventMessages(matched, withPrevious, valueOf),
  };
}

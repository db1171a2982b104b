import { errorBody, type ErrorBody } from '@latchkey/contracts';
import type { Clock, Timer } from '@latchkey/replica';
import { compareText, eachInSteps, schedulerOf, type Scheduler, type Steps } from '@latchkey/scheduler';
import {
  pastValueBytes,
  type ApplyResult,
  type KeyRange,
  type KeyRecord,
  type RevisionEvents,
  type StateReader,
} from '@latchkey/state-machine';
import { errorBodyOfRefusal, errorBodyOfReplica } from '../wire/wire-error.js';
import { valueAtHand, type PastValues, type ValueOf } from '../cluster/history/past-values.js';
import { AccessChecks } from './access-checks.js';
import { Delivery } from './delivery.js';
import { EventBatch } from './event-batch.js';
import { LiveWatches, type WatchGroup } from './live-watches.js';
import { PastSlices, sliceKey, type Slice } from './past-slices.js';
import { eventMessages, SharedMessage } from './shared-message.js';
import type { Watch, WatchSink } from './watch.js';

export type WatchHubOptions = {
  readonly clock: Clock;
  readonly reader: Pick<StateReader, 'revision' | 'revisionAgo' | 'compactRevision' | 'eventSteps'>;
  readonly past: Pick<PastValues, 'with'>;
  /** What a watcher gets of a record. */
  readonly shown?: (record: KeyRecord) => KeyRecord;
};

export type NewWatch = Pick<Watch, 'denial' | 'onRemoved'> & {
  readonly id: number;
  readonly range: KeyRange;
  /** The first revision to deliver, which may lie in the future. Null means the next change. */
  readonly fromRevision: number | null;
  readonly withPrevious: boolean;
  readonly sink: WatchSink;
};

/**
 * How much may be applied while earlier revisions are still being distributed. Beyond it, the watches continue from the
 * history.
 */
const MAX_UNDISTRIBUTED_BYTES = 64 * 1024 * 1024;
const EVENT_OVERHEAD_BYTES = 64;
/** How many watches may read old values at the same time. Others wait. */
export const MAX_READING_WATCHES = 8;
/** A client that has not read for this long, or this far behind, loses its watch and may resume (FAILURE-MODES 48). */
export const MAX_BEHIND_MS = 15_000;
export const MAX_BEHIND_REVISIONS = 50_000;
/** A quiet watch is told how far it is this often, so that it can resume after a compaction. */
export const PROGRESS_INTERVAL_MS = 10_000;
const HOUSEKEEPING_INTERVAL_MS = 1_000;

/**
 * Delivers applied changes to watches: in order, each revision whole and once, without a gap. Nothing is kept for a
 * slow client: it falls behind with its cursor and later reads on from the history, or is told to resume. Source:
 * FAILURE-MODES 46–48.
 */
export class WatchHub {
  private readonly live = new LiveWatches();
  private readonly behind = new Set<Watch>();
  /** The lagging watches for which old values are being read. */
  private readonly reading = new Set<Watch>();
  /** The lagging watches that are waiting to have old values read. */
  private readonly unread = new Set<Watch>();
  private undistributed: RevisionEvents[] = [];
  private undistributedBytes = 0;
  /** Every live watch has been given everything up to here, or is being given it. */
  private distributedRevision = 0;
  /** The revision before the batch that is being distributed; null between batches. */
  private distributingAfter: number | null = null;
  private pumpState: 'idle' | 'scheduled' | 'running' | 'runningAndDue' = 'idle';
  private readonly access: AccessChecks;
  private readonly delivery: Delivery;
  private readonly slices: PastSlices;
  private readonly scheduler: Scheduler;
  private housekeeping: Timer | null = null;
  private count = 0;
  private readonly shown = (record: KeyRecord): KeyRecord => this.options.shown?.(record) ?? record;
  private readonly shownAtHand: ValueOf = (record) => this.shown(valueAtHand(record));

  constructor(private readonly options: WatchHubOptions) {
    this.delivery = new Delivery(options.clock, {
      end: (watch, error) => this.end(watch, error),
      onRoom: () => this.schedulePump(),
    });
    this.slices = new PastSlices(options.reader, this.shownAtHand);
    this.scheduler = schedulerOf(options.clock);
    this.access = new AccessChecks(this.scheduler, (watch) => this.endIfDenied(watch));
  }

  get size(): number {
    return this.count;
  }

  /** To be called with every applied entry. */
  applied({ revisions }: ApplyResult): void {
    const last = revisions.at(-1);
    if (last === undefined) return;
    if (this.live.isEmpty) {
      // Lagging watches read the history instead.
      this.distributedRevision = last.revision;
      if (this.behind.size > 0) this.schedulePump();
      return;
    }
    if (this.undistributed.length === 0) this.options.clock.defer(() => this.distribute());
    this.undistributed.push(...revisions);
    if (this.distributingAfter === null) return;
    for (const { events } of revisions)
      for (const event of events)
        this.undistributedBytes += EVENT_OVERHEAD_BYTES + (event.type === 'put' ? pastValueBytes(event.record) : 0);
    if (this.undistributedBytes > MAX_UNDISTRIBUTED_BYTES) this.leaveLiveBehind();
  }

  /**
   * Call when the state has jumped to a later one without the entries in between. Every live watch has then fallen
   * behind: it continues from the history, or is told that the history is compacted.
   */
  replaced(): void {
    // Distribute the revisions from before the jump now. Their deferred call would come only after it.
    this.distribute();
    this.leaveLiveBehind();
  }

  private leaveLiveBehind(): void {
    const { reader } = this.options;
    this.undistributed = [];
    this.undistributedBytes = 0;
    for (const watch of [...this.live.all()]) {
      watch.cursor = Math.max(watch.cursor, this.distributingAfter ?? this.distributedRevision);
      if (watch.cursor >= reader.revision) continue;
      this.live.remove(watch);
      this.fallBehind(watch);
    }
    this.distributedRevision = reader.revision;
    if (this.behind.size > 0) this.schedulePump();
  }

  /** The first message, `created`, is delivered before this returns. */
  add({ id, range, fromRevision, withPrevious, sink, denial, onRemoved }: NewWatch): Watch {
    const { clock, reader } = this.options;
    const cursor = fromRevision === null ? reader.revision : fromRevision - 1;
    const lastMessageAtMs = clock.nowMs();
    const watch: Watch = {
      id,
      range,
      withPrevious,
      sink,
      denial,
      onRemoved,
      cursor,
      behindSinceMs: null,
      lastMessageAtMs,
      toldRevision: cursor,
      isOver: false,
    };
    this.count += 1;
    if (this.live.isEmpty && this.undistributed.length === 0) this.distributedRevision = reader.revision;
    sink.deliver(watch, new SharedMessage({ type: 'created', revision: reader.revision }));
    if (cursor >= this.distributedRevision) this.live.add(watch);
    else this.fallBehind(watch);
    this.keepHouse();
    this.endIfDenied(watch);
    return watch;
  }

  /** Ends the watches whose callers have lost access. None of them gets another event. */
  accessChanged(): void {
    this.access.add([...this.live.all(), ...this.behind]);
  }

  private endIfDenied(watch: Watch): void {
    const error = watch.isOver ? null : (watch.denial?.() ?? null);
    if (error !== null) this.end(watch, error);
  }

  /** Removes a watch. It is safe to call for one that has already ended. */
  remove(watch: Watch): void {
    if (watch.isOver) return;
    watch.isOver = true;
    this.count -= 1;
    watch.onRemoved?.();
    this.live.remove(watch);
    this.behind.delete(watch);
    this.reading.delete(watch);
    this.unread.delete(watch);
    this.delivery.awaitingRoom.delete(watch);
  }

  /** Call when a sink that was full can take messages again. */
  writable(): void {
    if (this.behind.size > 0) this.schedulePump();
  }

  private distribute(): void {
    const batch = this.undistributed;
    const first = batch[0];
    const last = batch.at(-1);
    if (first === undefined || last === undefined || this.distributingAfter !== null) return;
    this.undistributed = [];
    this.undistributedBytes = 0;
    this.distributingAfter = first.revision - 1;
    // Advance now, so that no watch becomes live without this batch. Never go back: while no watch was live, the
    // revision advanced without a batch.
    this.distributedRevision = Math.max(this.distributedRevision, last.revision);
    void this.scheduler.share(this.distribution(batch, first.revision - 1));
  }

  private *distribution(revisions: readonly RevisionEvents[], revisionBefore: number): Steps {
    const batch = yield* EventBatch.of(revisions);
    for (const group of yield* this.live.concerned(batch)) yield* this.deliverTo(group, batch, revisionBefore);
    this.distributingAfter = null;
    if (this.undistributed.length > 0) this.options.clock.defer(() => this.distribute());
    if (this.behind.size > 0) this.schedulePump();
  }

  private *deliverTo(group: WatchGroup, batch: EventBatch, revisionBefore: number): Steps {
    const matched = yield* batch.matching(group.range);
    // Messages are shared by the first revision that is new to a watch. That is the same for all watches except those
    // that have just begun.
    const shared = new Map<number, readonly SharedMessage[]>();
    for (const watch of [...group.watches]) {
      const start = matched.findIndex((part) => part.revision > watch.cursor);
      if (start < 0 || !group.watches.has(watch)) continue;
      const isLive = (): boolean => this.access.allows(watch) && group.watches.has(watch);
      if (watch.sink.isWritable) {
        const messages =
          shared.get(start) ?? (yield* eventMessages(matched.slice(start), group.withPrevious, this.shownAtHand));
        shared.set(start, messages);
        const isDelivered = yield* this.delivery.deliverAll(watch, messages, isLive);
        yield 1;
        if (isDelivered || !isLive()) continue;
      }
      watch.cursor = Math.max(watch.cursor, revisionBefore);
      this.live.remove(watch);
      this.fallBehind(watch);
    }
    yield;
  }

  private fallBehind(watch: Watch): void {
    watch.behindSinceMs = this.options.clock.nowMs();
    this.behind.add(watch);
    this.schedulePump();
  }

  private schedulePump(): void {
    if (this.pumpState === 'running') this.pumpState = 'runningAndDue';
    if (this.pumpState !== 'idle') return;
    this.pumpState = 'scheduled';
    this.options.clock.defer(() => {
      this.pumpState = 'running';
      void this.scheduler.share(this.pump());
    });
  }

  /** One slice of history for each watch that is behind and whose client reads. */
  private *pump(): Steps {
    const ready = new Map<string, Watch[]>();
    yield* eachInSteps([...this.behind], (watch) => {
      if (this.reading.has(watch) || this.unread.has(watch)) return;
      if (watch.isOver || this.delivery.awaitingRoom.has(watch)) return;
      if (!watch.sink.isWritable) return this.endIfTooSlow(watch);
      const key = sliceKey(watch);
      if (ready.get(key)?.push(watch) === undefined) ready.set(key, [watch]);
    });
    for (const key of [...ready.keys()].sort(compareText))
      for (const watch of ready.get(key) ?? []) yield* this.catchUp(watch);
    for (const watch of this.unread) {
      if (this.reading.size === MAX_READING_WATCHES) break;
      this.unread.delete(watch);
      yield* this.catchUp(watch);
    }
    this.slices.forget(this.delivery.awaitingRoom.size > 0);
    const isDue = this.pumpState === 'runningAndDue';
    this.pumpState = 'idle';
    if (isDue) this.schedulePump();
  }

  private *catchUp(watch: Watch): Steps {
    if (watch.isOver || !watch.sink.isWritable) return;
    const slice = yield* this.slices.next(watch);
    if (watch.isOver) return;
    if ('code' in slice) this.end(watch, errorBodyOfRefusal(slice));
    else if (slice.messages !== null) yield* this.give(watch, slice, slice.messages);
    else if (this.reading.size === MAX_READING_WATCHES) this.unread.add(watch);
    else void this.readAndGive(watch, slice);
    yield;
  }

  private async readAndGive(watch: Watch, slice: Slice): Promise<void> {
    this.reading.add(watch);
    try {
      await this.options.past.with(slice.cold, (valueOf) => this.scheduler.run(this.giveRead(watch, slice, valueOf)));
    } catch (error) {
      const body = errorBodyOfReplica(error);
      // A bug; it must stop the node.
      if (body === null) throw error;
      if (!watch.isOver) this.end(watch, body);
    }
    this.reading.delete(watch);
    if (this.behind.size > 0) this.schedulePump();
  }

  private *giveRead(watch: Watch, slice: Slice, valueOf: ValueOf): Steps {
    const shown: ValueOf = (record) => this.shown(valueOf(record));
    yield* this.give(watch, slice, yield* eventMessages(slice.matched, watch.withPrevious, shown));
  }

  private *give(watch: Watch, { lastRevision }: Slice, messages: readonly SharedMessage[]): Steps {
    const { clock, reader } = this.options;
    const isDelivered = yield* this.delivery.deliverAll(watch, messages, () => this.access.allows(watch));
    if (watch.isOver) return;
    watch.behindSinceMs = clock.nowMs();
    if (!isDelivered) return;
    watch.cursor = Math.max(watch.cursor, lastRevision);
    if (watch.cursor < Math.min(this.distributedRevision, reader.revision)) return this.schedulePump();
    this.behind.delete(watch);
    watch.behindSinceMs = null;
    this.live.add(watch);
  }

  private endIfTooSlow(watch: Watch): void {
    const sinceMs = watch.behindSinceMs ?? this.options.clock.nowMs();
    const isTooLong = this.options.clock.nowMs() - sinceMs > MAX_BEHIND_MS;
    const isTooFar = watch.cursor < this.options.reader.revisionAgo(MAX_BEHIND_REVISIONS);
    if (!isTooLong && !isTooFar) return;
    const resumeFromRevision = watch.cursor + 1;
    this.end(
      watch,
      errorBody(
        'OVERLOADED',
        `the watch fell more than ${MAX_BEHIND_MS} ms or ${MAX_BEHIND_REVISIONS} revisions behind; resume it`,
        { resumeFromRevision },
      ),
    );
  }

  private end(watch: Watch, error: ErrorBody): void {
    this.remove(watch);
    watch.sink.deliver(watch, new SharedMessage({ type: 'ended', error }));
  }

  private keepHouse(): void {
    if (this.housekeeping !== null) return;
    this.housekeeping = this.options.clock.setTimer(HOUSEKEEPING_INTERVAL_MS, () => {
      this.housekeeping = null;
      for (const watch of [...this.behind]) if (!watch.sink.isWritable) this.endIfTooSlow(watch);
      void this.scheduler.share(this.tellProgress());
      if (this.delivery.largeSends.tidy() > 0 || this.count > 0) this.keepHouse();
    });
  }

  private *tellProgress(): Steps {
    const nowMs = this.options.clock.nowMs();
    if (this.undistributed.length > 0 || this.distributingAfter !== null) return;
    const revision = this.distributedRevision;
    const progress = new SharedMessage({ type: 'progress', revision });
    const quiet = [...this.live.all()].filter(({ lastMessageAtMs }) => nowMs - lastMessageAtMs >= PROGRESS_INTERVAL_MS);
    for (const watch of quiet) {
      // A watch that waits for a future revision has no progress to report.
      if (watch.cursor > revision || this.behind.has(watch) || !watch.sink.isWritable) continue;
      if (!this.access.allows(watch)) continue;
      watch.lastMessageAtMs = nowMs;
      if (watch.sink.wantsOnlyNews === true && watch.toldRevision === revision) continue;
      watch.toldRevision = revision;
      watch.sink.deliver(watch, progress);
      yield;
    }
  }
}

import type { NodeId, SnapshotMeta, Term } from '@latchkey/raft';
import { checksumAfter, type Crc32 } from './chunk-checksum.js';
import type { DriverCalls } from '../driver-calls.js';
import { MAX_SNAPSHOT_CHUNK_BYTES, MAX_SNAPSHOT_CHUNKS_IN_FLIGHT, SNAPSHOT_PAGE_BYTES } from '../limits.js';
import type { CheckpointStore, CheckpointView, StateRow } from '../ports/checkpoint-store.js';
import type { Clock } from '../ports/clock.js';
import { LogStoreError } from '../ports/log-store.js';
import type { PeerMessage } from '../ports/peer-transport.js';
import { StateRowsEncoder, StateRowsError } from './state-rows-codec.js';
import { isRecoverable } from '../persistence/store-reload.js';

export type SnapshotChunk = Extract<PeerMessage, { readonly type: 'snapshotChunk' }>;
export type SnapshotProgress = Extract<PeerMessage, { readonly type: 'snapshotProgress' }>;

/** In milliseconds; see `limits.ts`. */
export type SnapshotTiming = {
  readonly retransmitMinMs: number;
  readonly retransmitMaxMs: number;
  readonly giveUpMs: number;
  readonly installMs: number;
};

export type OutgoingSnapshotOptions = {
  readonly to: NodeId;
  readonly transferId: number;
  readonly leaderTerm: Term;
  /** The snapshot that the core asked to send. The store's latest checkpoint is sent, which must not be older. */
  readonly wanted: SnapshotMeta;
  readonly checkpoints: Pick<CheckpointStore, 'openView'>;
  readonly crc32: Crc32;
  readonly calls: DriverCalls;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly timing: SnapshotTiming;
  /** Called at most once, and never after `cancel`. `problem` says why the transfer failed; null if it succeeded. */
  readonly onEnded: (transfer: OutgoingSnapshot, problem: string | null) => void;
};

/**
 * Sends one snapshot to one peer, using go-back-N with a small window. The next page of the state is read only when the
 * window has room, so memory use is one window and one page, whatever the size of the state.
 *
 * A closed connection only pauses the transfer. Unacknowledged chunks are kept, and the peer's next response says where
 * to resume. The first chunk is sent alone. A peer that acknowledged it and later does not know the transfer must have
 * lost it in a restart, so its `refused` is final.
 */
export class OutgoingSnapshot {
  private view: CheckpointView | null = null;
  private snapshot: SnapshotMeta;
  private readonly encoder = new StateRowsEncoder();
  private isStoreBusy = false;
  private isExhausted = false;
  private isPaused = false;
  private isEnded = false;
  /** Chunks that the peer has not acknowledged, the first of them with sequence `acknowledged`. */
  private unacknowledged: SnapshotChunk[] = [];
  private acknowledged = 0;
  /** The next chunk to send. Earlier ones are assumed to be in flight or received. */
  private nextToSend = 0;
  /** Kept after its acknowledgement, and repeated to poll the peer while it installs the snapshot. */
  private lastChunk: SnapshotChunk | null = null;
  private checksum = 0;
  private builtByteCount = 0;
  private progressAtMs: number;
  private heardAtMs: number;
  private retransmitAtMs = Infinity;
  private retransmitDelayMs: number;
  private storeCall: Promise<void> = Promise.resolve();

  constructor(private readonly options: OutgoingSnapshotOptions) {
    const nowMs = options.clock.nowMs();
    this.snapshot = options.wanted;
    this.progressAtMs = nowMs;
    this.heardAtMs = nowMs;
    this.retransmitDelayMs = options.timing.retransmitMinMs;
  }

  get to(): NodeId {
    return this.options.to;
  }

  get leaderTerm(): Term {
    return this.options.leaderTerm;
  }

  /** The snapshot being sent. Until the view is open, the oldest one that may be sent. */
  get meta(): SnapshotMeta {
    return this.snapshot;
  }

  get byteCount(): number {
    return this.builtByteCount;
  }

  /** Whether the peer has acknowledged at least one chunk. */
  get isAccepted(): boolean {
    return this.acknowledged > 0;
  }

  begin(): void {
    this.callStore(
      () => this.options.checkpoints.openView(),
      (view) => this.opened(view),
    );
  }

  nextDeadlineMs(): number {
    return this.isEnded ? Infinity : Math.min(this.giveUpAtMs(), this.retransmitDueMs());
  }

  expire(nowMs: number): void {
    if (this.isEnded) return;
    if (nowMs >= this.giveUpAtMs()) return this.end('the transfer stalled');
    if (nowMs < this.retransmitDueMs()) return;
    this.retransmitDelayMs = Math.min(2 * this.retransmitDelayMs, this.options.timing.retransmitMaxMs);
    this.retransmit();
  }

  progress({ transferId, nextSequence, state }: SnapshotProgress): void {
    if (this.isEnded || transferId !== this.options.transferId) return;
    this.heardAtMs = this.options.clock.nowMs();
    if (state === 'complete') return this.end(null);
    if (state === 'refused') return this.end('the peer refused it');
    if (nextSequence > this.acknowledged + this.unacknowledged.length) {
      return this.end('the peer acknowledged what was never sent');
    }
    // A stale response, or one to a duplicate chunk.
    if (nextSequence <= this.acknowledged) return undefined;
    this.unacknowledged.splice(0, nextSequence - this.acknowledged);
    this.acknowledged = nextSequence;
    this.nextToSend = Math.max(this.nextToSend, nextSequence);
    this.progressAtMs = this.heardAtMs;
    this.retransmitDelayMs = this.options.timing.retransmitMinMs;
    this.restartRetransmitTimer();
    return this.pump();
  }

  /** A chunk is still crossing a narrow link, where a copy would only delay the next ones. */
  transferring(): void {
    if (this.isEnded) return;
    this.heardAtMs = this.options.clock.nowMs();
    this.restartRetransmitTimer();
    // Copies that the peer keeps ignoring are no progress.
    if (this.retransmitDelayMs < this.options.timing.retransmitMaxMs) this.progressAtMs = this.heardAtMs;
  }

  pause(): void {
    this.isPaused = true;
  }

  /** The connection is back. Retransmits at once to learn where to resume. */
  resume(): void {
    if (!this.isPaused || this.isEnded) return;
    this.isPaused = false;
    this.retransmit();
  }

  /** Ends the transfer without telling the peer or calling `onEnded`. */
  cancel(): void {
    this.isEnded = true;
    this.unacknowledged = [];
    this.lastChunk = null;
    this.retransmitAtMs = Infinity;
    if (!this.isStoreBusy) this.closeView();
  }

  /** After the transfer has ended, resolves when its last store call has finished and its checkpoint view is closed. */
  async released(): Promise<void> {
    while (this.isStoreBusy) await this.storeCall;
  }

  private end(problem: string | null): void {
    if (this.isEnded) return;
    this.cancel();
    this.options.onEnded(this, problem);
  }

  private giveUpAtMs(): number {
    const { giveUpMs, installMs } = this.options.timing;
    // Before its first acknowledgement, the peer may be finishing the transfer of a former leader.
    if (this.isAccepted && !this.isAllAcknowledged()) return this.progressAtMs + giveUpMs;
    return Math.min(this.heardAtMs + giveUpMs, this.progressAtMs + installMs);
  }

  /** When to retransmit; Infinity while paused or while no response is awaited. */
  private retransmitDueMs(): number {
    const isWaiting = this.unacknowledged.length > 0 || this.lastChunk !== null;
    return isWaiting && !this.isPaused ? this.retransmitAtMs : Infinity;
  }

  private isAllAcknowledged(): boolean {
    return this.lastChunk !== null && this.unacknowledged.length === 0;
  }

  private opened(view: CheckpointView | null): void {
    this.view = view;
    if (this.isEnded) return this.closeView();
    if (view === null || view.meta.index < this.options.wanted.index) {
      return this.end(`the store has no checkpoint at ${this.options.wanted.index} or later`);
    }
    this.snapshot = view.meta;
    const { index, term } = view.meta;
    this.options.calls.give({ type: 'snapshotTransferBegun', peer: this.to, snapshot: { index, term } });
    return this.pump();
  }

  private pageRead(rows: readonly StateRow[] | null): void {
    if (this.isEnded) return this.closeView();
    if (rows === null) {
      this.isExhausted = true;
      this.closeView();
    } else this.encoder.add(rows);
    return this.pump();
  }

  /** Sends what the window allows, and reads the next page if the window has room for more than is buffered. */
  private pump(): void {
    while (!this.isEnded && !this.isPaused) {
      const chunk = this.unacknowledged[this.nextToSend - this.acknowledged];
      if (chunk !== undefined) this.send(chunk);
      else if (this.lastChunk !== null || this.unacknowledged.length >= this.window()) return;
      else if (this.isExhausted || this.encoder.available > MAX_SNAPSHOT_CHUNK_BYTES) this.buildChunk();
      else return this.readPage();
    }
  }

  private window(): number {
    return this.acknowledged === 0 ? 1 : MAX_SNAPSHOT_CHUNKS_IN_FLIGHT;
  }

  /** Resends the oldest unacknowledged chunk. The peer's response says which chunk it expects next. */
  private retransmit(): void {
    const chunk = this.unacknowledged[0] ?? this.lastChunk;
    if (chunk === null) return this.pump();
    this.nextToSend = chunk.sequence;
    return this.send(chunk);
  }

  private send(chunk: SnapshotChunk): void {
    this.nextToSend = chunk.sequence + 1;
    this.restartRetransmitTimer();
    this.options.calls.send(this.options.to, chunk);
  }

  private restartRetransmitTimer(): void {
    this.retransmitAtMs = this.options.clock.nowMs() + this.retransmitDelayMs;
  }

  /** Called only with more than one chunk buffered or all rows read, so that `isLast` is known. */
  private buildChunk(): void {
    const { transferId, leaderTerm } = this.options;
    const data = this.encoder.take(MAX_SNAPSHOT_CHUNK_BYTES);
    this.checksum = checksumAfter(this.options.crc32, this.checksum, data);
    this.builtByteCount += data.byteLength;
    const chunk: SnapshotChunk = {
      type: 'snapshotChunk',
      transferId,
      leaderTerm,
      snapshot: this.snapshot,
      sequence: this.acknowledged + this.unacknowledged.length,
      data,
      checksum: this.checksum,
      isLast: this.isExhausted && this.encoder.available === 0,
    };
    this.unacknowledged.push(chunk);
    if (chunk.isLast) this.lastChunk = chunk;
  }

  private readPage(): void {
    const { view } = this;
    if (view === null || this.isStoreBusy) return;
    this.callStore(
      () => view.nextPage(SNAPSHOT_PAGE_BYTES),
      (rows) => this.pageRead(rows),
    );
  }

  private closeView(): void {
    const { view } = this;
    if (view === null) return;
    this.view = null;
    this.callStore(
      () => closeQuietly(view),
      () => undefined,
    );
  }

  private callStore<Result>(call: () => Promise<Result>, done: (result: Result) => void): void {
    this.isStoreBusy = true;
    this.storeCall = this.awaitStore(call, done).catch((error: unknown) => this.options.calls.fail(error));
  }

  private async awaitStore<Result>(call: () => Promise<Result>, done: (result: Result) => void): Promise<void> {
    try {
      const result = await call();
      this.isStoreBusy = false;
      done(result);
    } catch (error) {
      this.isStoreBusy = false;
      // A corrupt or fenced store stops the node: as leader, it could never bring this peer up to date.
      if (!(isRecoverable(error) || error instanceof StateRowsError)) throw error;
      if (this.isEnded) this.closeView();
      else this.end(error.message);
    }
    // There may be an earlier deadline now.
    this.options.calls.schedule();
  }
}

/** A failure to close the view does not affect what was sent, so store errors are ignored. */
async function closeQuietly(view: CheckpointView): Promise<void> {
  try {
    await view.close();
  } catch (error) {
    if (!(error instanceof LogStoreError)) throw error;
  }
}

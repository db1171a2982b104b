import type { NodeId, SnapshotMeta, Term } from '@latchkey/raft';
import { Fifo } from '@latchkey/scheduler';
import { checksumAfter, type Crc32 } from './chunk-checksum.js';
import type { DriverCalls } from '../driver-calls.js';
import { MAX_SNAPSHOT_CHUNK_BYTES, MAX_SNAPSHOT_CHUNKS_TO_STAGE } from '../limits.js';
import type { SnapshotChunk } from './outgoing-snapshot.js';
import type { CheckpointStore, SnapshotStaging } from '../ports/checkpoint-store.js';
import type { Clock } from '../ports/clock.js';
import { StateRowsDecoder, StateRowsError } from './state-rows-codec.js';
import { isRecoverable } from '../persistence/store-reload.js';

export type IncomingSnapshotOptions = {
  readonly from: NodeId;
  readonly first: SnapshotChunk;
  /**
   * Resolves when the previous incoming transfer has discarded its staged rows. The store has only one staging area, so
   * this transfer stages nothing before that.
   */
  readonly predecessor: Promise<void>;
  readonly checkpoints: Pick<CheckpointStore, 'stageSnapshot'>;
  readonly crc32: Crc32;
  readonly calls: DriverCalls;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly idleMs: number;
  /**
   * The whole snapshot is staged. At most one of `onWhole` and `onFailed` is called, once, and never after `cancel`.
   */
  readonly onWhole: (transfer: IncomingSnapshot, staging: SnapshotStaging) => void;
  readonly onFailed: (transfer: IncomingSnapshot, problem: string) => void;
};

/**
 * Receives one snapshot: accepts chunks in order, verifies them, and acknowledges each once its rows are staged. Only a
 * bounded number of chunks is buffered. Further ones are not accepted, which slows the sender to the pace of the local
 * store.
 */
export class IncomingSnapshot {
  private readonly decoder = new StateRowsDecoder();
  private readonly queue = new Fifo<SnapshotChunk>();
  private staging: SnapshotStaging | null = null;
  private isBusy = false;
  private isEnded = false;
  private isWhole = false;
  /** The number of chunks accepted, and how many of those are staged. */
  private takenCount = 0;
  private stagedCount = 0;
  private hasLast = false;
  private checksum = 0;
  private takenByteCount = 0;
  private heardAtMs: number;
  private progressAtMs: number;
  /** The sequence of the last chunk that arrived, and whether it went back, as when its sender hears no responses. */
  private lastSequence = -1;
  private isRepeating = false;
  private storeCall: Promise<void>;

  constructor(private readonly options: IncomingSnapshotOptions) {
    this.heardAtMs = options.clock.nowMs();
    this.progressAtMs = this.heardAtMs;
    this.storeCall = options.predecessor;
  }

  get from(): NodeId {
    return this.options.from;
  }

  get transferId(): number {
    return this.options.first.transferId;
  }

  get leaderTerm(): Term {
    return this.options.first.leaderTerm;
  }

  get meta(): SnapshotMeta {
    return this.options.first.snapshot;
  }

  get byteCount(): number {
    return this.takenByteCount;
  }

  /**
   * Whether all chunks are staged and the snapshot was passed to `DriverCalls.offerSnapshot`. The driver then owns the
   * staged rows and may be installing them, so the transfer must not be dropped or replaced.
   */
  get isOffered(): boolean {
    return this.isWhole;
  }

  /** When the transfer will have made no progress for `patienceMs`, unless it makes some before. */
  stallsAtMs(patienceMs: number): number {
    if (this.isWhole) return Infinity;
    // Only a second chunk shows that the sender has heard a response. Until then, it gives up when it steps down.
    if (this.takenCount < 2) return -Infinity;
    return this.isBusy ? Infinity : this.progressAtMs + patienceMs;
  }

  /**
   * Accepts the next chunk. A duplicate or out-of-order chunk is answered with the sequence number that is expected.
   */
  take(chunk: SnapshotChunk): void {
    if (this.isEnded) return;
    this.isRepeating = chunk.sequence <= this.lastSequence;
    this.lastSequence = chunk.sequence;
    this.transferring();
    const isNext = chunk.sequence === this.takenCount && !this.hasLast;
    if (!isNext || this.queue.size >= MAX_SNAPSHOT_CHUNKS_TO_STAGE) {
      this.answer();
      return;
    }
    const checksum = checksumAfter(this.options.crc32, this.checksum, chunk.data);
    const problem = this.problemOf(chunk, checksum);
    if (problem !== null) {
      this.fail(problem);
      return;
    }
    this.checksum = checksum;
    this.takenCount += 1;
    this.takenByteCount += chunk.data.byteLength;
    this.hasLast = chunk.isLast;
    this.queue.push(chunk);
    this.stageNext();
  }

  /** Bytes have arrived. After a repeated chunk, they are taken for those of another copy. */
  transferring(): void {
    this.heardAtMs = this.options.clock.nowMs();
    if (!this.isRepeating) this.progressAtMs = this.heardAtMs;
  }

  /** The idle timeout is suspended during calls to the local store, whose slowness is not the sender's fault. */
  nextDeadlineMs(): number {
    return this.isEnded || this.isWhole || this.isBusy ? Infinity : this.heardAtMs + this.options.idleMs;
  }

  expire(nowMs: number): void {
    if (nowMs >= this.nextDeadlineMs()) this.fail('the sender timed out');
  }

  /** Drops the transfer without telling the sender. `released` resolves once the staged rows are gone. */
  cancel(): void {
    this.isEnded = true;
    this.queue.clear();
    if (!this.isBusy) this.discard();
  }

  /** The driver has installed or discarded the staged rows. */
  consumed(): void {
    this.isEnded = true;
    this.staging = null;
  }

  async released(): Promise<void> {
    while (this.isBusy) await this.storeCall;
  }

  private problemOf(chunk: SnapshotChunk, checksum: number): string | null {
    if (chunk.data.byteLength > MAX_SNAPSHOT_CHUNK_BYTES) return `a chunk has ${chunk.data.byteLength} bytes`;
    if (chunk.checksum !== checksum) return 'its checksum is wrong';
    const { index, term } = chunk.snapshot;
    if (index !== this.meta.index || term !== this.meta.term) return 'snapshot metadata changed during the transfer';
    return null;
  }

  private answer(): void {
    this.options.calls.send(this.from, {
      type: 'snapshotProgress',
      transferId: this.transferId,
      nextSequence: this.stagedCount,
      state: 'receiving',
    });
  }

  private fail(problem: string): void {
    if (this.isEnded) return;
    this.cancel();
    this.options.onFailed(this, problem);
  }

  private stageNext(): void {
    if (!this.isBusy) this.callStore(() => this.stageQueued());
  }

  private async stageQueued(): Promise<void> {
    await this.options.predecessor;
    if (this.isEnded) return;
    this.staging ??= await this.options.checkpoints.stageSnapshot(this.meta);
    for (let chunk = this.queue.shift(); chunk !== undefined; chunk = this.queue.shift()) {
      const rows = this.decoder.push(chunk.data);
      if (rows.length > 0) await this.staging.append(rows);
      if (this.isEnded) return;
      this.stagedCount += 1;
      this.heardAtMs = this.options.clock.nowMs();
      this.progressAtMs = this.heardAtMs;
      this.answer();
      if (!chunk.isLast) continue;
      this.decoder.finish();
      this.isWhole = true;
      this.options.onWhole(this, this.staging);
    }
  }

  private discard(): void {
    const { staging } = this;
    if (staging === null) return;
    this.staging = null;
    this.callStore(() => staging.discard());
  }

  private callStore(call: () => Promise<void>): void {
    this.isBusy = true;
    this.storeCall = this.awaitStore(call).catch((error: unknown) => this.options.calls.fail(error));
  }

  private async awaitStore(call: () => Promise<void>): Promise<void> {
    try {
      await call();
      this.isBusy = false;
    } catch (error) {
      this.isBusy = false;
      if (!(isRecoverable(error) || error instanceof StateRowsError)) throw error;
      this.fail(error.message);
    }
    if (this.isEnded && !this.isBusy) this.discard();
    this.options.calls.schedule();
  }
}

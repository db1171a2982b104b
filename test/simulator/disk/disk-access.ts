import { InvariantViolation } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import type { EventQueue } from '../world/event-queue.js';
import type { Random } from '../world/random.js';
import type { SimulatedProcess } from '../world/simulated-process.js';
import type { CheckpointWrite, DiskImage, DiskWrite } from './disk-image.js';

/** A disk's current behaviour, which faults modify. Times are in simulation time. */
export type DiskHealth = {
  /** Returns the duration of one read or write. */
  latencyMs: () => number;
  /** The bandwidth for log entries. Unlimited by default. */
  bytesPerMs?: number;
  /** No call completes before this time. */
  stalledUntilMs: number;
  /** Every write fails without effect until this time. */
  fullUntilMs: number;
  /** The probability that a call fails without effect. */
  errorRate: number;
  /** The probability that a write fails with an unknown outcome. Half of these writes take effect. */
  unknownRate: number;
  /**
   * The probability that a write is acknowledged but dropped. This breaks the store's contract, to test the invariants.
   */
  lieRate: number;
  /** Whether `lieRate` also applies to log writes. */
  liesAboutLog: boolean;
};

export type SimulatedDisk = {
  readonly image: DiskImage;
  readonly health: DiskHealth;
};

export type DiskWorld = {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly onWritten: (write: DiskWrite) => void;
  readonly onCheckpoint: (write: CheckpointWrite) => void;
  /** Called just before the process empties its store to rejoin. */
  readonly onStoreReset: () => void;
  /** Returns the chain hash of the committed log up to `index`; null if `index` is not committed. */
  readonly committedChainAt: (index: number) => number | null;
};

/** A store that standbys share. Its claim is made before a process loads it. */
export type SharedStore = {
  readonly hasClaim: () => boolean;
  readonly isDown: () => boolean;
  /** Its log cannot be loaded. */
  readonly isCorrupt: () => boolean;
  /** Added to the disk's latency. */
  readonly delayMs: () => number;
};

const STALL_POLL_MS = 200;

/** A pending write. `run` applies it to the disk atomically. */
type Write = { readonly kind: WriteKind; readonly run: () => Promise<void> };
type WriteKind = 'persist' | 'save' | 'compact' | 'install' | 'identity';

/** One process's handle to its disk, shared by all its stores. Injects latency and failures. */
export class DiskAccess {
  /** The disk's owner and history after this process last loaded it; null before that. */
  claim: { readonly owner: object | null; readonly historyCount: number } | null = null;
  /** Until this time, the calls of this process alone get no response, as on a link that drops bytes. */
  cutUntilMs = 0;
  shared: SharedStore | undefined;
  private readonly inFlight = new Set<Write>();
  private isClosed = false;

  constructor(
    readonly disk: SimulatedDisk,
    readonly process: SimulatedProcess,
    readonly world: DiskWorld,
  ) {}

  /** Whether another process has claimed the disk since this one did. */
  get isFenced(): boolean {
    if (this.shared !== undefined) return !this.shared.hasClaim();
    const { owner } = this.disk.image.memory;
    return this.claim !== null && owner !== null && owner !== this.claim.owner;
  }

  /** Whether a later process has emptied the disk to rejoin. */
  get isEmptiedByAnother(): boolean {
    return this.isFenced && this.shared === undefined && this.claim?.historyCount !== this.disk.image.historyCount;
  }

  get isFull(): boolean {
    return this.world.queue.nowMs < this.disk.health.fullUntilMs;
  }

  /** Returns the result of `run` after the disk's latency. @throws LogStoreError */
  read<Result>(run: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (!this.process.portCalled() || this.isClosed) return;
      this.afterLatency(() => {
        this.process.run(() => {
          if (this.shared?.isDown() || this.world.random.chance(this.disk.health.errorRate)) {
            reject(new LogStoreError('unavailable', 'the simulated store cannot be read now'));
          } else run().then(resolve, reject);
        });
      });
    });
  }

  /** Applies `run` after the disk's latency. @throws LogStoreError, whose code says whether it may have been applied */
  write(kind: WriteKind, run: () => Promise<void>, byteCount: number = 0): Promise<void> {
    return new Promise((resolve, reject) => {
      if (!this.process.portCalled() || this.isClosed) return;
      if (!this.isAlone(kind)) return reject(new InvariantViolation(`${kind} while another write is under way`));
      const write = { kind, run };
      const isRefused = this.shared?.isDown() === true;
      this.inFlight.add(write);
      this.afterLatency(() => {
        if (!this.inFlight.delete(write)) return;
        this.end(write, isRefused).then(
          () => this.process.run(resolve),
          (error: unknown) => this.process.run(() => reject(error)),
        );
      }, byteCount);
    });
  }

  close(): void {
    this.isClosed = true;
  }

  /** Called when the process crashes. Each write in flight is randomly applied or lost. */
  crashed(): void {
    const { random } = this.world;
    for (const write of this.inFlight) {
      if (!random.chance(0.5)) continue;
      void write.run().catch((error: unknown) => {
        if (!(error instanceof LogStoreError) && !this.isCausedByLie(error)) throw error;
      });
    }
    this.inFlight.clear();
  }

  private async end(write: Write, isRefused: boolean): Promise<void> {
    const { random } = this.world;
    const { health } = this.disk;
    if (isRefused || this.isFull || random.chance(health.errorRate)) {
      throw new LogStoreError('unavailable', 'the simulated disk refuses to write');
    }
    const mayLie = health.liesAboutLog || write.kind !== 'persist';
    if (mayLie && random.chance(health.lieRate)) return;
    const isUnknown = this.shared?.isDown() || random.chance(health.unknownRate);
    try {
      if (!isUnknown || random.chance(0.5)) await write.run();
    } catch (error) {
      if (!this.isCausedByLie(error)) throw error;
    }
    if (isUnknown) throw new LogStoreError('outcomeUnknown', 'the connection closed');
  }

  /** Once the disk has dropped a write, a correct driver can violate the store's preconditions. */
  private isCausedByLie(error: unknown): boolean {
    return error instanceof InvariantViolation && this.disk.health.lieRate > 0;
  }

  /** Checks the callers' contract: at most one `persist` or snapshot installation is in flight. */
  private isAlone(kind: WriteKind): boolean {
    if (kind !== 'persist' && kind !== 'install') return true;
    for (const other of this.inFlight) if (other.kind === 'persist' || other.kind === 'install') return false;
    return true;
  }

  /** A stall delays calls that are already in flight as well as new ones. */
  private afterLatency(callback: () => void, byteCount: number = 0): void {
    const { queue } = this.world;
    const finish = (): void => {
      const stalledUntilMs = Math.max(this.disk.health.stalledUntilMs, this.cutUntilMs);
      // Poll, because a stall is cut short when the fault phase ends.
      if (queue.nowMs < stalledUntilMs) queue.schedule(Math.min(stalledUntilMs, queue.nowMs + STALL_POLL_MS), finish);
      else callback();
    };
    const sentAtMs = queue.nowMs + byteCount / (this.disk.health.bytesPerMs ?? Infinity);
    queue.schedule(sentAtMs + this.disk.health.latencyMs() + (this.shared?.delayMs() ?? 0), finish);
  }
}

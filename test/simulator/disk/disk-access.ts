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
  /** The process that loaded the disk last. All others are fenced. */
  owner: DiskAccess | null;
};

export type DiskWorld = {
  readonly queue: EventQueue;
  readonly random: Random;
  /** Generates the random mark of a store claim. */
  readonly newMark: () => number;
  readonly onWritten: (write: DiskWrite) => void;
  readonly onCheckpoint: (write: CheckpointWrite) => void;
  /** Called just before the process empties its store to rejoin. */
  readonly onStoreReset: () => void;
  /** Returns the chain hash of the committed log up to `index`; null if `index` is not committed. */
  readonly committedChainAt: (index: number) => number | null;
};

const STALL_POLL_MS = 200;

/** A pending write. `run` applies it to the disk atomically. */
type Write = { readonly kind: WriteKind; readonly run: () => void };
type WriteKind = 'persist' | 'save' | 'compact' | 'install' | 'identity';

/** One process's handle to its disk, shared by all its stores. Injects latency and failures. */
export class DiskAccess {
  private readonly inFlight = new Set<Write>();
  private isClosed = false;

  constructor(
    readonly disk: SimulatedDisk,
    readonly process: SimulatedProcess,
    readonly world: DiskWorld,
  ) {}

  /**
   * Whether the disk drops acknowledged writes. If so, calls that do not match its contents are not the driver's fault.
   */
  get isLying(): boolean {
    return this.disk.health.lieRate > 0;
  }

  /** Makes this process the disk's owner, which fences earlier ones. */
  claim(): void {
    this.disk.owner = this;
    this.disk.image.claim(this.world.newMark());
  }

  /** Returns the result of `run` after the disk's latency. @throws LogStoreError */
  read<Result>(run: () => Result, mustOwn = true): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (!this.process.portCalled() || this.isClosed) return;
      this.afterLatency(() => {
        this.process.run(() => {
          try {
            if (this.world.random.chance(this.disk.health.errorRate)) {
              throw new LogStoreError('unavailable', 'the simulated store cannot be read now');
            }
            if (mustOwn) this.assertOwner();
            resolve(run());
          } catch (error) {
            reject(error);
          }
        });
      });
    });
  }

  /** Applies `run` after the disk's latency. @throws LogStoreError, whose code says whether it may have been applied */
  write(kind: WriteKind, run: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      if (!this.process.portCalled() || this.isClosed) return;
      if (!this.isAlone(kind)) return reject(new InvariantViolation(`${kind} while another write is under way`));
      const write = { kind, run };
      this.inFlight.add(write);
      this.afterLatency(() => {
        if (!this.inFlight.delete(write)) return;
        try {
          this.end(write, resolve, reject);
        } catch (error) {
          this.process.run(() => reject(error));
        }
      });
    });
  }

  close(): void {
    this.isClosed = true;
  }

  /** Called when the process crashes. Each write in flight is randomly applied or lost. */
  crashed(): void {
    const { random } = this.world;
    for (const write of this.inFlight) if (random.chance(0.5)) write.run();
    this.inFlight.clear();
  }

  private end(write: Write, resolve: () => void, reject: (error: unknown) => void): void {
    const { queue, random } = this.world;
    const { health } = this.disk;
    this.assertOwner();
    if (queue.nowMs < health.fullUntilMs || random.chance(health.errorRate)) {
      this.process.run(() => reject(new LogStoreError('unavailable', 'the simulated disk refuses to write')));
      return;
    }
    const mayLie = health.liesAboutLog || write.kind !== 'persist';
    if (mayLie && random.chance(health.lieRate)) return this.process.run(resolve);
    const isUnknown = random.chance(health.unknownRate);
    if (!isUnknown || random.chance(0.5)) write.run();
    if (isUnknown) this.process.run(() => reject(new LogStoreError('outcomeUnknown', 'the connection closed')));
    else this.process.run(resolve);
  }

  private assertOwner(): void {
    if (this.disk.owner !== this) throw new LogStoreError('fenced', 'another process has loaded this disk since');
  }

  /** Checks the callers' contract: at most one `persist` or snapshot installation is in flight. */
  private isAlone(kind: WriteKind): boolean {
    if (kind !== 'persist' && kind !== 'install') return true;
    for (const other of this.inFlight) if (other.kind === 'persist' || other.kind === 'install') return false;
    return true;
  }

  /** A stall delays calls that are already in flight as well as new ones. */
  private afterLatency(callback: () => void): void {
    const { queue } = this.world;
    const finish = (): void => {
      const { stalledUntilMs } = this.disk.health;
      // Poll, because a stall is cut short when the fault phase ends.
      if (queue.nowMs < stalledUntilMs) queue.schedule(Math.min(stalledUntilMs, queue.nowMs + STALL_POLL_MS), finish);
      else callback();
    };
    queue.schedule(queue.nowMs + this.disk.health.latencyMs(), finish);
  }
}

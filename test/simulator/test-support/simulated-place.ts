import { DiskAccess, type DiskHealth, type SimulatedDisk } from '../disk/disk-access.js';
import { DiskImage } from '../disk/disk-image.js';
import { simulatedStores, type SimulatedStores } from '../disk/simulated-stores.js';
import { EventQueue } from '../world/event-queue.js';
import { Random } from '../world/random.js';
import { SimulatedProcess } from '../world/simulated-process.js';

const A_WHILE_MS = 10;

/** A standalone simulated disk for conformance checks. Its virtual time advances automatically until it is disposed. */
export class SimulatedPlace {
  readonly health: DiskHealth = {
    latencyMs: () => 1,
    stalledUntilMs: 0,
    fullUntilMs: 0,
    errorRate: 0,
    unknownRate: 0,
    lieRate: 0,
    liesAboutLog: true,
  };
  readonly disk: SimulatedDisk = { image: new DiskImage(), health: this.health };

  private readonly queue = new EventQueue();
  private readonly random: Random;
  private isDisposed = false;

  /** @param seed decides whether interrupted writes take effect */
  constructor(seed = 1) {
    this.random = new Random(seed, 'place');
    this.passTime();
  }

  async open(): Promise<SimulatedStores> {
    const { disk, queue, random } = this;
    const process = new SimulatedProcess(
      (run) => void queue.schedule(queue.nowMs, run),
      () => undefined,
    );
    const ignore = (): void => undefined;
    const world = {
      queue,
      random,
      onWritten: ignore,
      onCheckpoint: ignore,
      onStoreReset: ignore,
      committedChainAt: () => null,
    };
    return simulatedStores(new DiskAccess(disk, process, world));
  }

  async dispose(): Promise<void> {
    this.isDisposed = true;
  }

  /** Makes the next write fail with an unknown outcome. */
  async interruptNext(): Promise<void> {
    this.health.unknownRate = 1;
    const restore = this.health.latencyMs;
    this.health.latencyMs = () => {
      this.health.latencyMs = restore;
      this.queue.schedule(this.queue.nowMs + 2, () => {
        this.health.unknownRate = 0;
      });
      return 1;
    };
  }

  private passTime(): void {
    if (this.isDisposed) return;
    this.queue.runNext(this.queue.nowMs + A_WHILE_MS);
    setImmediate(() => this.passTime());
  }
}

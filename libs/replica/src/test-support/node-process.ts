import { schedulerOf } from '@latchkey/scheduler';
import {
  FaultyCheckpointStore,
  FaultyLogStore,
  MemoryCheckpointStore,
  MemoryLogStore,
  type MemoryDisk,
} from '@latchkey/storage-memory';
import type { Clock } from '../ports/clock.js';
import { LogStoreError } from '../ports/log-store.js';
import type { RecordingStateMachine } from './recording-state-machine.js';

/** The state machine and the stores of one incarnation of a node. A crash loses the writes that are in flight. */
export class NodeProcess {
  readonly store: FaultyLogStore;
  readonly checkpointStore: FaultyCheckpointStore;
  hasCrashed = false;

  constructor(
    disk: MemoryDisk,
    readonly machine: RecordingStateMachine,
    private readonly clock: Clock,
    private readonly writeMs: () => number = () => 0,
  ) {
    const log = new MemoryLogStore(disk);
    log.persist = this.delayed(log.persist.bind(log));
    const checkpoints = new MemoryCheckpointStore(disk, schedulerOf(clock));
    checkpoints.save = this.delayed(checkpoints.save.bind(checkpoints));
    checkpoints.compactLog = this.delayed(checkpoints.compactLog.bind(checkpoints));
    checkpoints.installSnapshot = this.delayed(checkpoints.installSnapshot.bind(checkpoints));
    this.store = new FaultyLogStore(log);
    this.checkpointStore = new FaultyCheckpointStore(checkpoints);
  }

  private delayed<Args extends unknown[]>(write: (...args: Args) => Promise<void>): typeof write {
    return async (...args) => {
      const delayMs = this.writeMs();
      if (delayMs > 0) await new Promise<void>((resolve) => this.clock.setTimer(delayMs, resolve));
      if (this.hasCrashed) throw new LogStoreError('fenced', 'the process has crashed, as the test arranged');
      await write(...args);
    };
  }
}

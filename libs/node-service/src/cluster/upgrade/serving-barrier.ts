import type { LogIndex } from '@latchkey/raft';
import { ReplicaError, type Clock, type ProposeOptions, type Replica } from '@latchkey/replica';
import type { ApplyResult, StateReader } from '@latchkey/state-machine';
import type { RestoreJump } from './restore-jump.js';
import type { VersionFloor } from './version-floor.js';

const POLL_MS = 20;
const MAX_WAIT_MS = 5_000;

export type ServingBarrierParts = {
  readonly replica: Pick<Replica<ApplyResult>, 'propose' | 'readBarrier'>;
  readonly reader: Pick<StateReader, 'historyId'>;
  readonly floor: Pick<VersionFloor, 'isBelow' | 'holders' | 'confirm'>;
  readonly restoreJump: Pick<RestoreJump, 'isDue'>;
  readonly clock: Clock;
};

/**
 * Holds reads and writes back until the first leader has raised the cluster version to the floor, and the revision of a
 * restored cluster. Requests without a read barrier wait for `ClusterNode.hasCaughtUp`, which takes one of these.
 */
export class ServingBarrier {
  private waiting: Promise<void> | null = null;
  private endPause: (() => void) | null = null;

  constructor(private readonly parts: ServingBarrierParts) {}

  propose(command: Uint8Array, options?: ProposeOptions): Promise<ApplyResult> {
    const { replica } = this.parts;
    const waiting = this.wait();
    if (waiting === null) return replica.propose(command, options);
    // The caller encodes its next commands into the same array.
    const kept = new Uint8Array(command);
    return waiting.then(() => replica.propose(kept, options));
  }

  readBarrier(): Promise<LogIndex> {
    const { replica, reader, floor } = this.parts;
    if (reader.historyId !== null && !floor.isBelow) return replica.readBarrier();
    // Only after the first barrier has the state been loaded.
    return replica.readBarrier().then((index) => this.wait()?.then(() => replica.readBarrier()) ?? index);
  }

  /** Call after each entry, so that a new cluster serves without a pause. */
  applied(): void {
    this.endPause?.();
  }

  private get isClosed(): boolean {
    return this.parts.floor.isBelow || this.parts.restoreJump.isDue;
  }

  /** Null if this node may serve. Callers resume in their order. @throws ReplicaError, and nothing was done */
  private wait(): Promise<void> | null {
    if (this.waiting === null && this.isClosed) this.waiting = this.poll().finally(() => (this.waiting = null));
    return this.waiting;
  }

  private async poll(): Promise<void> {
    const { replica, clock, floor } = this.parts;
    await replica.readBarrier();
    const endMs = clock.nowMs() + MAX_WAIT_MS;
    while (this.isClosed) {
      if (clock.nowMs() >= endMs || (floor.isBelow && floor.holders().length > 0)) {
        if (floor.isBelow) floor.confirm();
        throw new ReplicaError('NO_LEADER', 'safe', 'no leader has prepared the cluster yet; request not executed');
      }
      await this.pause();
      if (this.isClosed) await replica.readBarrier();
    }
  }

  private pause(): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.endPause = null;
        timer.cancel();
        resolve();
      };
      const timer = this.parts.clock.setTimer(POLL_MS, end);
      this.endPause = end;
    });
  }
}

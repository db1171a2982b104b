import type { NodeId } from '@latchkey/raft';
import { ReplicaError, type Clock, type Replica, type Timer } from '@latchkey/replica';
import type { PartLogger } from '../ports/loggers.js';
import { Listeners } from '../runtime/listeners.js';

const TICK_MS = 500;
const MIN_PATIENCE_MS = 2_000;
/** How many election timeouts a follower may fail to catch up. A dead leader is replaced within that time. */
const PATIENCE_ELECTION_TIMEOUTS = 3;
/** On a store that is slow but works, a barrier waits for the write in flight and for the next. */
const PATIENCE_WRITES = 2;

export const BEHIND = 'this node cannot keep up with the leader; check its CPU, disk, database and peer connections';

type FollowerCheckParts = {
  readonly clock: Clock;
  readonly replica: Pick<Replica<unknown>, 'status' | 'readBarrier'>;
  readonly settings: { readonly electionTimeoutMs: number };
  readonly logger: Pick<PartLogger, 'info' | 'warn'>;
};

/**
 * Finds out that this node knows a leader and still cannot serve: it needs a snapshot that it cannot store, its disk hangs, or the leader
 * does not hear it. A read barrier fails in all these cases, so a follower tries one at every tick.
 */
export class FollowerCheck {
  /** True from the end of the allowed wait until a read barrier succeeds, even if the leader changes meanwhile. */
  isBehind = false;
  private readonly changed = new Listeners<null>();
  readonly onChanged = this.changed.add;
  private timer: Timer | null = null;
  private isWaiting = false;
  /** How long no barrier has succeeded. Counted in ticks, so that a pause of this process does not count. */
  private waitedMs = 0;

  constructor(private readonly parts: FollowerCheckParts) {}

  start(): void {
    this.timer = this.parts.clock.setTimer(TICK_MS, () => {
      this.start();
      this.tick();
    });
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  /**
   * The error for a request while this node is behind, or null. Without a leader, or as the leader, the replica itself
   * decides.
   */
  refusal(): ReplicaError | null {
    if (!this.isBehind || !this.follows()) return null;
    return new ReplicaError('NOT_LEADER', 'safe', `${BEHIND}; request not executed`);
  }

  /** A node that was behind may be elected. Its clients would leave it only to have their requests forwarded back. */
  announced(leaderId: NodeId | null): NodeId | null {
    return this.isBehind && leaderId !== this.parts.replica.status().nodeId ? null : leaderId;
  }

  private follows(): boolean {
    const { leaderId, nodeId } = this.parts.replica.status();
    return leaderId !== null && leaderId !== nodeId;
  }

  private tick(): void {
    const { replica } = this.parts;
    const { electionTimeoutMs } = this.parts.settings;
    const follows = this.follows();
    const writesMs = PATIENCE_WRITES * replica.status().writeDelayMs;
    if (this.waitedMs >= Math.max(MIN_PATIENCE_MS, PATIENCE_ELECTION_TIMEOUTS * electionTimeoutMs, writesMs) && follows)
      this.set(true);
    if (follows) this.waitedMs += TICK_MS;
    if (this.isWaiting || (this.waitedMs === 0 && !this.isBehind)) return;
    this.isWaiting = true;
    // Only a routine check waits for a heartbeat, which saves both nodes a wake-up.
    replica.readBarrier({ canWait: follows && this.waitedMs === TICK_MS }).then(
      () => this.ended(true),
      // A node that is too busy to try is not behind.
      (error: unknown) => this.ended(error instanceof ReplicaError && error.code === 'OVERLOADED' && !this.isBehind),
    );
  }

  private ended(isCaughtUp: boolean): void {
    this.isWaiting = false;
    if (!isCaughtUp) return;
    this.waitedMs = 0;
    this.set(false);
  }

  private set(isBehind: boolean): void {
    if (isBehind === this.isBehind || this.timer === null) return;
    this.isBehind = isBehind;
    if (isBehind) this.parts.logger.warn(`${BEHIND}; clients are sent to other nodes`);
    else this.parts.logger.info('caught up with the leader; serving clients again');
    this.changed.tell(null);
  }
}

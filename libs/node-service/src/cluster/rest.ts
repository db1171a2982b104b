import type { Clock, Replica, Timer } from '@latchkey/replica';
import { schedulerOf, type Steps } from '@latchkey/scheduler';
import type { StateMachine } from '@latchkey/state-machine';
import { Listeners } from '../runtime/listeners.js';
import type { RestOptions } from '../options/node-options.js';

/** Half a minute leaves the log and the history to peers and watchers that were away for a restart. */
export const DEFAULT_REST: RestOptions = {
  intervalMs: 10_000,
  quietIntervals: 3,
  quietBytes: 256 * 1024,
  minBytes: 8 * 1024 * 1024,
};

/** What a version takes in memory besides its key and value. */
const VERSION_BYTES = 130;

export type RestParts = {
  readonly clock: Clock;
  readonly machine: Pick<StateMachine, 'evictHistory' | 'hotHistoryBytes' | 'dataBytes' | 'freedVersionCount'>;
  readonly replica: Pick<Replica<unknown>, 'trimLog'>;
};

/** Once writes have calmed down, drops from memory what the latest checkpoint holds: old values, and the log before it. */
export class Rest {
  private readonly listeners = new Listeners<null>();
  /** Much may have become garbage. */
  readonly onRested = this.listeners.add;
  /** Null once stopped. */
  private timer: Timer | null = null;
  private bytesSinceRest = 0;
  private bytesInInterval = 0;
  private quietCount = 0;
  /** At the end of the last interval. */
  private seen = { dataBytes: 0, freedVersionCount: 0 };

  constructor(
    private readonly parts: RestParts,
    private readonly options: RestOptions = DEFAULT_REST,
  ) {}

  start(): void {
    this.timer = this.parts.clock.setTimer(this.options.intervalMs, () => this.intervalEnded());
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  logGrew(byteCount: number): void {
    this.bytesInInterval += byteCount;
  }

  private intervalEnded(): void {
    const { quietBytes, quietIntervals, minBytes } = this.options;
    const changedBytes = Math.max(this.bytesInInterval, this.takeFreedBytes());
    this.quietCount = changedBytes <= quietBytes ? this.quietCount + 1 : 0;
    this.bytesSinceRest += changedBytes;
    this.bytesInInterval = 0;
    const isWorthIt = this.bytesSinceRest + this.parts.machine.hotHistoryBytes >= minBytes;
    if (this.quietCount >= quietIntervals && isWorthIt) void schedulerOf(this.parts.clock).later(this.rest());
    else this.start();
  }

  /** One small entry can delete a range or compact the history, and so leave as much garbage as heavy writes. */
  private takeFreedBytes(): number {
    const { dataBytes, freedVersionCount } = this.parts.machine;
    const before = this.seen;
    this.seen = { dataBytes, freedVersionCount };
    return Math.max(before.dataBytes - dataBytes, (freedVersionCount - before.freedVersionCount) * VERSION_BYTES);
  }

  private *rest(): Steps {
    const { machine, replica } = this.parts;
    while (this.timer !== null && machine.evictHistory()) yield;
    if (this.timer === null) return;
    replica.trimLog();
    this.bytesSinceRest = 0;
    this.quietCount = 0;
    this.start();
    this.listeners.tell(null);
  }
}

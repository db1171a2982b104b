import type { Clock } from '@latchkey/replica';
import { wireError } from '../../wire/wire-error.js';

/** How many writes of one namespace a node checks at a time. */
const MAX_CHECKS = 4;
/** Once a reader has been silent, each check waits for it in vain, so the next begins after this time. */
const MAX_SLOT_MS = 100;
/** By then, a client with the default time-out has given up. */
const MAX_QUEUED_MS = 10_000;

type Queue = { runningCount: number; hasSilentReader: boolean; readonly waiting: (() => void)[] };

/**
 * Lets the writes of a burst take turns. Each is checked on top of the others, so hundreds at once would stall the
 * nodes, and leave the readers no time to object.
 */
export class CheckSlots {
  private readonly queues = new Map<string, Queue>();

  constructor(private readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>) {}

  /** @throws WireError if its turn comes too late */
  async run<Result>(namespace: string, check: (onSilence: () => void) => Promise<Result>): Promise<Result> {
    const queue = this.queues.getOrInsert(namespace, { runningCount: 0, hasSilentReader: false, waiting: [] });
    const queuedAtMs = this.clock.nowMs();
    if (queue.runningCount < MAX_CHECKS) queue.runningCount += 1;
    else await new Promise<void>((resolve) => queue.waiting.push(resolve));
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    const timer = queue.hasSilentReader ? this.clock.setTimer(MAX_SLOT_MS, release) : null;
    void released.then(() => {
      const admit = queue.waiting.shift();
      if (admit !== undefined) admit();
      else if ((queue.runningCount -= 1) === 0) this.queues.delete(namespace);
    });
    try {
      if (this.clock.nowMs() - queuedAtMs < MAX_QUEUED_MS) return await check(() => (queue.hasSilentReader = true));
      throw wireError(
        'OVERLOADED',
        'too many writes of settings wait for their check; nothing was written, retry later',
      );
    } finally {
      timer?.cancel();
      release();
    }
  }
}

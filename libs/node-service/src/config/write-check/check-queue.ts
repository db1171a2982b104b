import type { Clock } from '@latchkey/replica';
import { wireError, type WireError } from '../../wire/wire-error.js';

/** While a reader is silent, each check waits for it in vain, so the next begins after this time. */
const MAX_SILENT_TURN_MS = 100;
/** By then, a client with the default time-out has given up. */
export const MAX_QUEUED_MS = 10_000;

type Queue = { last: Promise<void> | null; hasSilentReader: boolean };

export const tooManyChecks = (): WireError =>
  wireError(
    'OVERLOADED',
    'the check of settings has too much to do, or waits for a reader to reconnect; nothing was written, retry later. To skip the check, use --force (force: true)',
  );

/**
 * Checks one write of a namespace at a time. Each is checked on top of the others, so many at once would stall the
 * nodes, and leave the readers no time to object.
 */
export class CheckQueue {
  private readonly queues = new Map<string, Queue>();

  constructor(private readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>) {}

  /** @throws WireError if its turn comes too late */
  async run<Result>(
    namespace: string,
    check: (onPolled: (wasSilent: boolean) => void) => Promise<Result>,
  ): Promise<Result> {
    const queue = this.queues.getOrInsert(namespace, { last: null, hasSilentReader: false });
    const [earlier, queuedAtMs] = [queue.last, this.clock.nowMs()];
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    queue.last = released;
    if (earlier !== null) await earlier;
    const endTurn = (): void => {
      if (this.queues.get(namespace)?.last === released) this.queues.delete(namespace);
      release();
    };
    const timer = queue.hasSilentReader ? this.clock.setTimer(MAX_SILENT_TURN_MS, endTurn) : null;
    try {
      if (this.clock.nowMs() - queuedAtMs >= MAX_QUEUED_MS) throw tooManyChecks();
      return await check((wasSilent) => (queue.hasSilentReader = wasSilent));
    } finally {
      timer?.cancel();
      endTurn();
    }
  }
}

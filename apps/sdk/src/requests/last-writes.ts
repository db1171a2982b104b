import type { Clock } from '../ports/clock.js';
import type { Sleeps } from '../waiting/sleeps.js';
import type { WriteOrder } from './write-order.js';

/** How long `close()` tries to end the session on the cluster; half of it after a wait for writes. */
const CLOSE_TIMEOUT_MS = 2_000;
/** How long a closing client waits for the next response to a write. */
const PATIENCE_MS = 1_000;
/** A write of settings may wait 1.5 s for a silent reader. */
const SETTINGS_PATIENCE_MS = 2_000;

type Parts = {
  readonly order: Pick<WriteOrder, 'answered' | 'count' | 'hasSettings'>;
  readonly sleeps: Pick<Sleeps, 'outlasts'>;
  readonly clock: Pick<Clock, 'nowMs'>;
};

/**
 * Waits for a closing client's writes as long as their number falls. Returns the deadline for ending its session.
 * @param untilMs after this time, it begins no further wait
 */
export async function awaitLastWrites({ order, sleeps, clock }: Parts, untilMs: () => number): Promise<number> {
  const startMs = clock.nowMs();
  const answered = order.answered();
  const leftMs = (): number => untilMs() - clock.nowMs();
  for (;;) {
    const count = order.count();
    const patienceMs = order.hasSettings() && leftMs() > PATIENCE_MS ? SETTINGS_PATIENCE_MS : PATIENCE_MS;
    const isUnfinished = await sleeps.outlasts(answered, patienceMs);
    if (!isUnfinished || order.count() >= count || leftMs() <= 0)
      return Math.max(startMs + CLOSE_TIMEOUT_MS, clock.nowMs() + CLOSE_TIMEOUT_MS / 2);
  }
}

import type { ClientCore } from '../client-core.js';

/** How long `close()` tries to end the session on the cluster, unless writes are still being answered. */
const CLOSE_TIMEOUT_MS = 2_000;

/**
 * Revokes the client's leases, after its last writes.
 * @param writesUntilMs up to this time, it waits for those as long as they are being answered
 */
export async function endSession(core: ClientCore, writesUntilMs: number): Promise<void> {
  const { granter, platform } = core;
  const startMs = platform.clock.nowMs();
  // The end of the session would overtake a write that waits for its turn, or must be sent again.
  await awaitWrites(core, writesUntilMs);
  const deadlineMs = Math.max(startMs + CLOSE_TIMEOUT_MS, platform.clock.nowMs() + CLOSE_TIMEOUT_MS / 2);
  // A lease that is not revoked in time expires. Loop, because a grant in flight may add one meanwhile.
  while (granter.live.length > 0)
    await Promise.allSettled(granter.live.map((lease) => granter.revoke(lease, deadlineMs)));
}

async function awaitWrites({ requests: { order }, sleeps, platform }: ClientCore, untilMs: number): Promise<void> {
  const answered = order.answered();
  const hasTime = (): boolean => platform.clock.nowMs() < untilMs;
  for (;;) {
    const count = order.count();
    // A write that takes its turn may wait 1.5 s for a silent reader.
    const patienceMs = order.hasTurns && hasTime() ? CLOSE_TIMEOUT_MS : CLOSE_TIMEOUT_MS / 2;
    const isUnfinished = await sleeps.outlasts(answered, patienceMs);
    if (!isUnfinished || order.count() >= count || !hasTime()) return;
  }
}

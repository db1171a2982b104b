import type { JobEvent } from '@latchkey/job-status';
import type { ClientCore } from '../client-core.js';
import { perClient } from '../jobs/per-client.js';

/** What one job's history may take of the free quota. As that shrinks, so do all histories, which thus cannot fill it. */
const SHARE_OF_FREE_QUOTA = 1 / 1_000;
const MAX_AGE_MS = 60_000;

const roomOf = perClient(() => ({ maxBytes: Infinity, askedAtMs: -Infinity }));

/** How large a history may be, because the application's own data comes first. It asks in the background, so that no run waits. */
export function maxHistoryBytes(core: ClientCore): number {
  const room = roomOf(core);
  const nowMs = core.platform.clock.nowMs();
  if (nowMs - room.askedAtMs < MAX_AGE_MS) return room.maxBytes;
  room.askedAtMs = nowMs;
  core.requests.call({ op: 'status' }).then(
    ({ quota }) =>
      (room.maxBytes = quota?.quotaBytes ? (quota.quotaBytes - quota.dataBytes) * SHARE_OF_FREE_QUOTA : Infinity),
    // The job's own write reports an outage, and the next one asks again.
    () => (room.askedAtMs = -Infinity),
  );
  return room.maxBytes;
}

/** Drops the oldest entries that do not fit. The newest stays, and so does the last requested run, whose caller waits for it. */
export function shortened(history: string, maxBytes: number): string {
  let excess = Buffer.byteLength(history) - maxBytes;
  if (excess <= 0) return history;
  const { events }: { events: readonly JobEvent[] } = JSON.parse(history);
  const needed = [events.at(-1), events.findLast((event) => event.kind === 'run' && event.request)];
  const kept: JobEvent[] = [];
  for (const event of events) {
    if (excess <= 0 || needed.includes(event)) kept.push(event);
    else excess -= Buffer.byteLength(JSON.stringify(event));
  }
  return JSON.stringify({ events: kept });
}

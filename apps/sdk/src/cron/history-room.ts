import type { JobEvent } from '@latchkey/job-status';
import type { ClientCore } from '../client-core.js';

/** What one job's history may take of the free quota. As that shrinks, so do all histories, which thus cannot fill it. */
const SHARE_OF_FREE_QUOTA = 1 / 1_000;
const MAX_AGE_MS = 60_000;

const BY_CLIENT = new WeakMap<ClientCore, HistoryRoom>();

/** How large the histories of a client's jobs may be. The application's own data comes first. */
export class HistoryRoom {
  maxBytes: number = Infinity;
  #askedAtMs = -Infinity;

  private constructor(private readonly core: ClientCore) {}

  static of(core: ClientCore): HistoryRoom {
    const room = BY_CLIENT.get(core) ?? new HistoryRoom(core);
    BY_CLIENT.set(core, room);
    return room;
  }

  /** Asks in the background, so that no run waits for it. */
  refresh(): void {
    const nowMs = this.core.platform.clock.nowMs();
    if (nowMs - this.#askedAtMs < MAX_AGE_MS) return;
    this.#askedAtMs = nowMs;
    this.core.requests.call({ op: 'status' }).then(
      ({ quota }) =>
        (this.maxBytes = quota?.quotaBytes ? (quota.quotaBytes - quota.dataBytes) * SHARE_OF_FREE_QUOTA : Infinity),
      // The job's own write reports an outage, and the next one asks again.
      () => (this.#askedAtMs = -Infinity),
    );
  }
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

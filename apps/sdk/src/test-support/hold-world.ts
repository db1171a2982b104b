import type { WatchMessage } from '@latchkey/contracts';
import type { HoldAttempts } from '../locks/timed/hold-attempts.js';
import type { HoldState } from '../locks/timed/hold-state.js';
import { TimedHolds } from '../locks/timed/timed-holds.js';
import { SuspendDetector } from '../session/suspend-detector.js';
import { SuspendableClock } from './lease-world.js';
import { ManualRequests } from './manual-requests.js';

export const HOLD_TTL_MS = 10_000;

/** The timed holds of a client whose requests the test answers. Each is granted at revision 5. */
export class HoldWorld {
  readonly clock = new SuspendableClock();
  readonly requests = new ManualRequests();
  readonly holds: TimedHolds;
  readonly granter = {
    suspends: new SuspendDetector(this.clock, (): void => this.granter.onSuspend()),
    onSuspend: (): void => undefined,
  };

  constructor() {
    let count = 0;
    const { clock, granter } = this;
    const newLeaseId = (): string => `hold ${(count += 1)}`;
    this.holds = new TimedHolds({ clock, granter, newLeaseId, requests: this.requests.port });
  }

  pass(ms = 0): Promise<void> {
    return this.clock.advance(ms);
  }

  /** @param meanwhile runs between each request and its grant */
  acquire(meanwhile: () => unknown = () => undefined, signal?: AbortSignal): Promise<HoldState> {
    return this.holds.acquire({ space: 'locks', name: 'cart', signal }, HOLD_TTL_MS, async (attempts: HoldAttempts) => {
      attempts.begin();
      await meanwhile();
      attempts.granted({ holdId: attempts.id, revision: 5 });
      return { fencingToken: 5 };
    });
  }

  /** Sends a message on the last watch. */
  tell(message: WatchMessage, watchId: number = this.requests.last('watchHold').id): Promise<void> {
    this.holds.frame([[watchId, message]]);
    return this.pass();
  }
}

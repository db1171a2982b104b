import { hasCode } from '../../errors/latchkey-error.js';
import type { Clock } from '../../ports/clock.js';
import type { KeptLease } from '../../session/kept-lease.js';
import { HeldEntry, type HeldEntryParts } from '../held-entry.js';

/** The responses that prove that a request has started no hold, and never will. */
const FINAL_REFUSALS = ['LOCK_HELD', 'DEADLOCK', 'INVALID_ARGUMENT', 'TOO_LARGE', 'UPGRADE_REQUIRED'] as const;

type Parts = {
  readonly clock: Clock;
  readonly newLeaseId: () => string;
  /** Releases a hold in the background, or keeps it from starting. */
  readonly discard: (id: string) => void;
};

/**
 * The requests of one timed acquire. Each names a new hold id, so a hold cannot have started before its own request was
 * sent. The id of a request that ends in doubt is discarded, so a retry leaves no second hold behind.
 */
export class HoldAttempts {
  /** These three describe the last request. */
  id = '';
  sentAtMs = 0;
  revision = 0;
  #mayHaveStarted = false;

  constructor(private readonly parts: Parts) {}

  begin(): void {
    this.id = this.parts.newLeaseId();
    this.sentAtMs = this.parts.clock.nowMs();
    this.#mayHaveStarted = true;
  }

  /** Returns whether the hold has started. After a wait it has not, because the caller may have died meanwhile. */
  granted({ holdId, revision }: { readonly holdId?: string; readonly revision: number }): boolean {
    this.revision = revision;
    this.#mayHaveStarted = holdId !== undefined;
    return this.#mayHaveStarted;
  }

  /** Stands for the hold until the caller has it, so that an abort in between releases it. */
  entry(
    { space, name, kind }: Pick<HeldEntryParts, 'space' | 'name'> & Partial<Pick<HeldEntryParts, 'kind'>>,
    lease: KeptLease,
    fencingToken: number,
  ): HeldEntry {
    const { discard } = this;
    return new HeldEntry({
      space,
      name,
      kind,
      lease,
      fencingToken,
      giveBack: async () => discard(),
      lost: discard,
      releasedAfterLoss: discard,
    });
  }

  /** Returns `retry` if an earlier copy of the request has started a hold that has ended since. */
  failed(error: unknown): 'retry' | null {
    if (hasCode(error, ...FINAL_REFUSALS)) this.#mayHaveStarted = false;
    this.discard();
    return hasCode(error, 'LEASE_EXISTS') ? 'retry' : null;
  }

  readonly discard = (): void => {
    if (this.#mayHaveStarted) this.parts.discard(this.id);
    this.#mayHaveStarted = false;
  };
}

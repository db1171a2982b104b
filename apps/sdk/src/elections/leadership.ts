import { LockNotHeldError } from '../errors/latchkey-error.js';
import { toJsonBytes } from '../kv/text-codec.js';
import type { HeldEntry } from '../locks/held-entry.js';
import type { RequestPort } from '../requests/request-port.js';

/** What the function of an election's `run` gets. */
export type RunLeadership = Leadership & {
  /** Call it whenever the work has advanced, or has found nothing to do; see `progressTimeoutMs`. */
  readonly progress: () => void;
};

/** This client leads, until `resign()` or the loss of the session. */
export class Leadership implements AsyncDisposable {
  constructor(
    readonly name: string,
    private readonly entry: HeldEntry,
    private readonly requests: RequestPort,
  ) {}

  /** Grows with every leader of this election, and is never reused. */
  get fencingToken(): number {
    return this.entry.fencingToken;
  }

  /** Aborts when leadership is lost, before another candidate can be elected; on resigning; and when `shutdown()` asks the leader to finish. */
  get signal(): AbortSignal {
    return this.entry.signal;
  }

  get remainingMs(): number {
    return this.entry.remainingMs;
  }

  /**
   * Checks locally that this client still leads.
   * @throws SessionLostError, LockNotHeldError; ClientClosedError after `close()`
   */
  assertHeld(): void {
    this.entry.assertHeld();
  }

  /**
   * Changes what observers see, only while this is still the leader.
   * @throws SessionLostError, LockNotHeldError when it is not
   */
  async proclaim(value: unknown): Promise<void> {
    this.entry.assertHeld();
    const { lease } = this.entry.parts;
    const key = `elections/${this.name}/${lease.id}`;
    const { succeeded } = await this.requests.call({
      op: 'txn',
      compare: [{ range: { key }, target: 'createRevision', result: 'equal', operand: this.fencingToken }],
      success: [{ op: 'put', key, value: toJsonBytes(value), lease: lease.id }],
      failure: [],
    });
    if (succeeded) return;
    const error = new LockNotHeldError(`${this.name}: leadership was revoked`);
    this.entry.lose(error);
    throw error;
  }

  /** Steps down; the next candidate leads when this resolves. May be called again. */
  resign(): Promise<void> {
    return this.entry.release();
  }

  /** Never throws: a failing resignation must not hide an error of the block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.entry.release().catch(() => undefined);
  }
}

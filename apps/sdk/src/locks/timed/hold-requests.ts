import type { ClientRequest, ResultOf } from '@latchkey/contracts';
import { hasCode, RevisionMismatchError } from '../../errors/latchkey-error.js';
import type { Clock } from '../../ports/clock.js';
import type { CallOptions, RequestPort } from '../../requests/request-port.js';

/** The cluster keeps the hold for `remainingMs` from `sentAtMs`, unless it is changed after `revision`. */
export type HoldTime = { readonly revision: number; readonly sentAtMs: number; readonly remainingMs: number };

/** Extensions pass the window of requests, which fills up during a takeover. This keeps them within a node's limit. */
const MAX_EXTENSIONS_AT_ONCE = 1_024;

type Terms = {
  readonly ttlMs?: number | undefined;
  readonly revision: number;
  /** Called before the request is sent again for a later revision. */
  readonly onRepeat?: (revision: number) => void;
};
type Extension = ResultOf<'leaseRetime'> & HoldTime;

/** The requests about a timed hold that has started. None of them needs a session. */
export class HoldRequests {
  #extensionCount = 0;
  readonly #waitingExtensions: (() => void)[] = [];

  constructor(
    private readonly requests: RequestPort,
    private readonly clock: Clock,
  ) {}

  /** Null if the hold has ended. */
  read(id: string, deadlineMs: number = this.#deadlineMs()): Promise<(ResultOf<'holdInfo'> & HoldTime) | null> {
    const request = { op: 'holdInfo', id } as const;
    return this.#timed(request, deadlineMs, (options) => this.requests.call(request, options));
  }

  /** Starts the hold's time again. Null if it has ended. */
  async extend(id: string, terms: Terms): Promise<Extension | null> {
    const deadlineMs = this.#deadlineMs();
    this.#extensionCount += 1;
    if (this.#extensionCount > MAX_EXTENSIONS_AT_ONCE)
      await new Promise<void>((resolve) => void this.#waitingExtensions.push(resolve));
    try {
      return await this.#retime(id, terms, deadlineMs);
    } finally {
      this.#extensionCount -= 1;
      this.#waitingExtensions.shift()?.();
    }
  }

  async #retime(id: string, { ttlMs, revision, onRepeat }: Terms, deadlineMs: number): Promise<Extension | null> {
    for (let unchangedSince = revision; ;) {
      const request = { op: 'leaseRetime', id, unchangedSince, ...(ttlMs !== undefined && { ttlMs }) } as const;
      try {
        return await this.#timed(request, deadlineMs, (options) => this.requests.call(request, options));
      } catch (error) {
        // Another process has extended it, or an attempt whose response was lost.
        if (!(error instanceof RevisionMismatchError) || error.currentRevision === null) throw error;
        unchangedSince = error.currentRevision;
        onRepeat?.(unchangedSince);
      }
    }
  }

  async release(id: string): Promise<void> {
    try {
      await this.requests.call({ op: 'holdRelease', id });
    } catch (error) {
      this.discard(id);
      throw error;
    }
  }

  /** Repeats the release for as long as the client lives. If that fails, the hold ends by its TTL. */
  readonly discard = (id: string): void => {
    this.requests.call({ op: 'holdRelease', id }, { deadlineMs: Number.POSITIVE_INFINITY }).catch(() => undefined);
  };

  /** Adds when the last attempt was sent. The response is to that one, because no session recalls an earlier one. */
  async #timed<Result>(
    request: ClientRequest,
    deadlineMs: number,
    call: (options: CallOptions) => Promise<Result>,
  ): Promise<(Result & { readonly sentAtMs: number }) | null> {
    let sentAtMs = this.clock.nowMs();
    const refresh = (nowMs: number): ClientRequest => {
      sentAtMs = nowMs;
      return request;
    };
    try {
      const result = await call({ deadlineMs, refresh });
      return { ...result, sentAtMs };
    } catch (error) {
      if (hasCode(error, 'LEASE_NOT_FOUND')) return null;
      throw error;
    }
  }

  #deadlineMs(): number {
    return this.clock.nowMs() + this.requests.requestTimeoutMs;
  }
}

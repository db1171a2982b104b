import type { ErrorBody } from '@latchkey/contracts';
import type { ConnectionEnd } from '../ports/connector.js';

/** What a client has learnt about each endpoint from failed and ended connections. */
export class EndpointStates {
  /** The failed attempts since the last connection or change of credentials. */
  readonly #failures = new Map<string, ConnectionEnd>();
  /** Why each endpoint was last left or could not be used. */
  readonly #troubles = new Map<string, string>();

  constructor(private readonly endpoints: readonly string[]) {}

  get count(): number {
    return this.endpoints.length;
  }

  get haveAllFailed(): boolean {
    return this.#failures.size >= this.endpoints.length;
  }

  /**
   * Whether every endpoint has given a final refusal. One is not enough: during a rolling upgrade, another node may
   * accept this client.
   */
  get isHopeless(): boolean {
    return this.endpoints.every((each) => isFinal(this.#failures.get(each)?.error ?? null));
  }

  failed(endpoint: string, end: ConnectionEnd): void {
    // On a slow network, every refusal is followed by the silence of the next attempt.
    if (end.isPending === true && this.#failures.get(endpoint)?.error) return;
    this.#failures.set(endpoint, end);
    this.left(endpoint, end.message);
  }

  left(endpoint: string, reason: string): void {
    this.#troubles.set(endpoint, reason);
  }

  forgetFailures(): void {
    this.#failures.clear();
  }

  refusalOfCredentials(isTrusted: (endpoint: string) => boolean): ErrorBody | null {
    const refusals = [...this.#failures].filter(([, { error }]) => error?.code === 'UNAUTHENTICATED');
    // All nodes of a cluster share the auth tokens, so one refusal also holds for the nodes that are down.
    // An untrusted endpoint may belong to another cluster: its refusal counts only if every endpoint refuses.
    const isUnanimous = refusals.length === this.#failures.size;
    return refusals.find(([each]) => isUnanimous || isTrusted(each))?.[1].error ?? null;
  }

  describe(connected: string | null, stateOfConnected: string, attempts: ReadonlyMap<string, string>): string {
    const states = new Map(this.#troubles);
    for (const [endpoint, progress] of attempts)
      if (!states.has(endpoint) || this.#failures.get(endpoint)?.isPending === true) states.set(endpoint, progress);
    if (connected !== null) states.set(connected, stateOfConnected);
    return [...states].map(([endpoint, state]) => `${endpoint}: ${state}`).join('; ') || 'no node answered';
  }
}

/** Whether the error is a refusal that would recur, or a limit that the caller should be told of at once. */
function isFinal(error: ErrorBody | null): boolean {
  return error?.code === 'OVERLOADED' || error?.retry === 'never';
}

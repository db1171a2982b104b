import type { ClientRequest } from 'node:http';
import { performance } from 'node:perf_hooks';
import { hostNameOf, sharedLookup } from './shared-lookup.js';

const STEP_NAMES = {
  lookup: 'the DNS look-up',
  connection: 'the TCP connection',
  tls: 'the TLS handshake',
  response: 'a response',
  login: 'the login',
} as const;

type Step = keyof typeof STEP_NAMES;
export type TimedStep = { readonly step: Step; readonly name: string; readonly durationMs: number };

/** A clock that stands still while this thread is busy, so that the network is not blamed for a lack of CPU. */
const waitedMs = (): number => performance.eventLoopUtilization().idle;

/** Times the steps of opening one HTTP or WebSocket connection, so that a message can name the slow one. */
export class ConnectSteps {
  readonly #finished: TimedStep[] = [];
  readonly #isTls: boolean;
  #step: Step;
  #sinceMs = waitedMs();

  constructor(url: string) {
    this.#isTls = /^(https|wss):/i.test(url);
    this.#step = hostNameOf(url) === null ? 'connection' : 'lookup';
  }

  /** The step that has taken longest, which may be the current one. */
  get slowest(): TimedStep {
    return this.#finished.reduce((one, other) => (other.durationMs > one.durationMs ? other : one), this.#current());
  }

  /** Options for a client of `ws`, which then also uses `sharedLookup`. */
  get webSocketOptions(): object {
    return { lookup: sharedLookup, finishRequest: (request: ClientRequest) => this.follow(request).end() };
  }

  follow(request: ClientRequest): ClientRequest {
    // `ws` has its own listener. For a plain request, one would change what Node does with an upgrade.
    if (request.listenerCount('upgrade') > 0) request.once('upgrade', () => this.#begin('login'));
    return request.once('socket', (socket) => {
      if (!socket.connecting) return this.#begin('response');
      socket.once('lookup', (error: Error | null) => error ?? this.#begin('connection'));
      socket.once('connect', () => this.#begin(this.#isTls ? 'tls' : 'response'));
      socket.once('secureConnect', () => this.#begin('response'));
    });
  }

  /** Such as "waiting for the TLS handshake, after 5012 ms for the DNS look-up". */
  describe(): string {
    const { step, name, durationMs } = this.slowest;
    return `waiting for ${STEP_NAMES[this.#step]}${step === this.#step ? '' : `, after ${durationMs} ms for ${name}`}`;
  }

  #current(): TimedStep {
    const step = this.#step;
    return { step, name: STEP_NAMES[step], durationMs: Math.round(waitedMs() - this.#sinceMs) };
  }

  #begin(step: Step): void {
    this.#finished.push(this.#current());
    this.#step = step;
    this.#sinceMs = waitedMs();
  }
}

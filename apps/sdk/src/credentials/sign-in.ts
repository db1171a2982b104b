import { errorBody, type ErrorBody, type Login } from '@latchkey/contracts';
import { messageOf } from '@latchkey/text';
import { warnOnce } from '../options/option-warnings.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { Credentials } from '../ports/credentials.js';
import type { PostLogin } from '../ports/login.js';
import { inBackground } from '../waiting/background.js';
import { backoffDelayMs } from '../waiting/backoff.js';
import { unlessAborted } from '../waiting/races.js';

const MIN_RETRY_MS = 100;
const MAX_RETRY_MS = 5_000;
const MIN_ATTEMPT_MS = 1_000;
const JWT = /^[\w-]+\.[\w-]+\.[\w-]*$/;

export type SignInParts = {
  readonly idToken: () => string | Promise<string>;
  readonly post: PostLogin;
  readonly tls: Credentials['tls'];
  readonly endpoints: readonly string[];
  readonly requestTimeoutMs: number;
  readonly clock: Clock;
  readonly random: () => number;
  /** The node that the client is connected to, which is asked first. */
  readonly connected: () => string | null;
  /** The client must connect again: there is a new token, or the first attempts have found that there will be none. */
  readonly reconnect: (token: string | undefined) => void;
};

/** Exchanges JWTs for a token, and extends that token in place, so that no connection has to change. */
export class SignIn {
  /** Whether there is a token, or the cluster needs none. */
  isReady = false;
  /** Why the last attempt failed. With `retry: 'never'`, only an operator can repair it. */
  failure: ErrorBody | null = null;
  #token: string | undefined;
  #identity: string | undefined;
  #ttlMs = Infinity;
  #failureCount = 0;
  /** Set between a success and the next renewal. */
  #isResting = false;
  #timer: Timer | null = null;
  #attempt: AbortController | null = null;
  #isStopped = false;
  #tls: Credentials['tls'];

  constructor(private readonly parts: SignInParts) {
    this.#tls = parts.tls;
  }

  setTls(tls: Credentials['tls']): void {
    this.#tls = tls;
  }

  start(): void {
    this.#runAfter(0);
  }

  /** A node has refused the token. */
  renewSoon(): void {
    if (this.#isResting) this.#runAfter(MIN_RETRY_MS * this.parts.random());
    this.#isResting = false;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#attempt?.abort();
  }

  #runAfter(delayMs: number): void {
    this.#timer?.cancel();
    if (!this.#isStopped) this.#timer = inBackground(() => this.parts.clock.setTimer(delayMs, () => void this.#run()));
  }

  async #run(): Promise<void> {
    const { random, reconnect } = this.parts;
    this.#isResting = false;
    const result = await this.#signIn();
    if (this.#isStopped) return;
    if ('code' in result && result.details['check'] !== 'authOff') return this.#failed(result);
    const login = 'code' in result ? undefined : result;
    const isNew = !this.isReady || (login !== undefined && login.token !== this.#token);
    [this.isReady, this.#isResting, this.failure, this.#failureCount] = [true, true, null, 0];
    if (login !== undefined) {
      if (this.#identity !== undefined && this.#identity !== login.identity) {
        const change = `from ${JSON.stringify(this.#identity)} to ${JSON.stringify(login.identity)}`;
        warnOnce('LATCHKEY_SIGN_IN', `Latchkey's identity has changed ${change}, so the client loses its locks`);
      }
      [this.#token, this.#identity, this.#ttlMs] = [login.token, login.identity, login.ttlMs];
      // The jitter spreads the renewals of replicas that started together.
      this.#runAfter((login.ttlMs / 3) * (1 - random() / 5));
    }
    if (isNew) reconnect(this.#token);
  }

  #failed(failure: ErrorBody): void {
    const isFirstRefusal = !this.isReady && failure.retry === 'never' && this.failure?.retry !== 'never';
    this.failure = failure;
    // A single failure is usually an election.
    if (this.isReady && this.#failureCount === 3)
      warnOnce('LATCHKEY_SIGN_IN', `Latchkey cannot extend its token, and keeps trying: ${failure.message}`);
    const limits = { baseMs: MIN_RETRY_MS, maxMs: Math.min(MAX_RETRY_MS, this.#ttlMs / 10) };
    this.#runAfter(backoffDelayMs(this.#failureCount++, limits, this.parts.random));
    if (isFirstRefusal) this.parts.reconnect(undefined);
  }

  async #signIn(): Promise<Login | ErrorBody> {
    const { idToken, requestTimeoutMs } = this.parts;
    let jwt: unknown;
    try {
      jwt = await this.#within(requestTimeoutMs, async () => idToken());
    } catch (error) {
      return errorBody('UNAVAILABLE', `idToken failed: ${messageOf(error)}`);
    }
    if (typeof jwt !== 'string' || !JWT.test(jwt.trim())) {
      const message = 'idToken must return a JWT as a string; read a file with readFile(path, "utf8")';
      return errorBody(this.isReady ? 'UNAVAILABLE' : 'UNAUTHENTICATED', message, { check: 'format' });
    }
    const result = await this.#askNodes(jwt.trim(), this.#token);
    // The token has been revoked, or removed long after its expiry.
    return 'code' in result && result.details['check'] === 'token' ? this.#askNodes(jwt.trim()) : result;
  }

  /** Asks each node in turn, because one may lack the issuer's keys or the newest trust file. */
  async #askNodes(jwt: string, token?: string): Promise<Login | ErrorBody> {
    const { endpoints, post, connected, random, requestTimeoutMs } = this.parts;
    const known = endpoints.indexOf(connected() ?? '');
    const first = known >= 0 ? known : Math.floor(random() * endpoints.length);
    // A silent node must not use up the token's lifetime. A slow network gets more time in each round.
    const attemptMs = Math.max(MIN_ATTEMPT_MS, Math.min(requestTimeoutMs / endpoints.length, this.#ttlMs / 6));
    const limitMs = Math.min(attemptMs * (1 + this.#failureCount), Math.max(attemptMs, requestTimeoutMs));
    const request = { jwt, ...(token !== undefined && { token }), ...(this.#tls && { tls: this.#tls }) };
    const refusals: ErrorBody[] = [];
    const silences: string[] = [];
    for (const endpoint of [...endpoints.slice(first), ...endpoints.slice(0, first)]) {
      try {
        const result = await this.#within(limitMs, (signal) => post(endpoint, request, signal));
        if (!('code' in result) || result.details['check'] === 'token') return result;
        refusals.push(result);
      } catch (error) {
        silences.push(`${endpoint}: ${messageOf(error)}`);
      }
    }
    const unreachable = errorBody('UNAVAILABLE', `cannot sign in (${silences.join('; ')})`);
    return refusals.find(({ retry }) => retry !== 'never') ?? refusals[0] ?? unreachable;
  }

  async #within<Result>(limitMs: number, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    if (this.#isStopped) throw new Error('the client is closed');
    const attempt = (this.#attempt = new AbortController());
    const timer = this.parts.clock.setTimer(limitMs, () =>
      attempt.abort(new Error(`no response within ${Math.round(limitMs)} ms`)),
    );
    return unlessAborted(work(attempt.signal), attempt.signal).finally(() => timer.cancel());
  }
}

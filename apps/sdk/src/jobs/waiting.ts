import { setMaxListeners } from 'node:events';

/** Resolves after `ms`, or when the signal aborts. Uses the global timers, so that fake timers control it. */
export function sleep(ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    signal.addEventListener('abort', wake);
  });
}

export const TIMED_OUT: unique symbol = Symbol('timed out');

export function withTimeout<Result>(promise: Promise<Result>, ms: number): Promise<Result | typeof TIMED_OUT> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, ms, TIMED_OUT);
    promise.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}

/** Settles like the promise, or resolves to `undefined` when the signal aborts first. */
export function untilAborted<Result>(promise: Promise<Result>, signal: AbortSignal): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(undefined);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort);
    promise.finally(() => signal.removeEventListener('abort', onAbort)).then(resolve, reject);
  });
}

/** The promises that have not settled yet. */
export class RunningWork {
  readonly #labels = new Map<Promise<unknown>, string>();

  get labels(): readonly string[] {
    return [...new Set(this.#labels.values())];
  }

  async track<Result>(label: string, work: Promise<Result>): Promise<Result> {
    this.#labels.set(work, label);
    try {
      return await work;
    } finally {
      this.#labels.delete(work);
    }
  }

  /** Waits for the work that runs now, not for work added later. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#labels.keys());
  }
}

/** A controller that also aborts with its parent. Unlike `AbortSignal.any` in Node 20, it leaves nothing behind once it has aborted. */
export function childController(parent: AbortSignal): AbortController {
  const child = new AbortController();
  setMaxListeners(0, child.signal);
  const abort = (): void => child.abort(parent.reason);
  parent.addEventListener('abort', abort);
  child.signal.addEventListener('abort', () => parent.removeEventListener('abort', abort));
  if (parent.aborted) abort();
  return child;
}

export function whenAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => (signal.aborted ? resolve() : signal.addEventListener('abort', () => resolve())));
}

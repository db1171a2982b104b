import { setMaxListeners } from 'node:events';
import { listenForAbort, stopListening } from './shared-signal.js';
import { GLOBAL_SLEEPS } from './sleeps.js';

export const TIMED_OUT: unique symbol = Symbol('timed out');

export async function withTimeout<Result>(promise: Promise<Result>, ms: number): Promise<Result | typeof TIMED_OUT> {
  return (await GLOBAL_SLEEPS.outlasts(promise, ms)) ? TIMED_OUT : promise;
}

/** Settles like the promise, or resolves to `undefined` when the signal aborts first. */
export function untilAborted<Result>(promise: Promise<Result>, signal: AbortSignal): Promise<Result | undefined> {
  return raceSignal(promise, signal, () => undefined);
}

/** Settles like the promise, or rejects with the signal's reason when that aborts first. */
export function unlessAborted<Result>(promise: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  return signal === undefined ? promise : raceSignal(promise, signal, () => Promise.reject<Result>(signal.reason));
}

function raceSignal<Result, Aborted>(
  promise: Promise<Result>,
  signal: AbortSignal,
  aborted: () => Aborted | Promise<Aborted>,
): Promise<Result | Aborted> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(aborted());
    if (signal.aborted) onAbort();
    listenForAbort(signal, onAbort);
    promise.finally(() => stopListening(signal, onAbort)).then(resolve, reject);
  });
}

/** A controller that also aborts with its parent. It leaves nothing behind once it has aborted. */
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

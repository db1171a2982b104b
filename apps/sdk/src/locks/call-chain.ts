import { AsyncLocalStorage } from 'node:async_hooks';
import { notingStarters } from '../fencing/starters-transactions.js';
import type { StartedWork } from '../work/started-work.js';
import type { Work } from '../work/work.js';
import type { HeldEntry } from './held-entry.js';

/** One call of a function. Only a lock's `run` has an entry, and only until the function has ended. */
export type Frame = { readonly client: object; readonly work: Work; entry: HeldEntry | null };

const stores: AsyncLocalStorage<unknown>[] = [];

/** An async context that `detached` leaves. */
export function chainStore<Value>(): AsyncLocalStorage<Value | undefined> {
  const store = new AsyncLocalStorage<Value | undefined>();
  stores.push(store);
  return store;
}

/** All clients share it, because each `AsyncLocalStorage` adds to the cost of every promise. */
const frames = chainStore<readonly Frame[]>();

/** The calls whose async context the caller has, outermost first. */
export const enclosingFrames = (): readonly Readonly<Frame>[] => frames.getStore() ?? [];

/** The entries of the client's `run` calls that enclose the caller and have not ended, outermost first. */
export function enclosingEntries(client: object): readonly HeldEntry[] {
  const entries: HeldEntry[] = [];
  for (const { client: owner, entry } of frames.getStore() ?? []) {
    if (owner === client && entry !== null && !entry.isReleased && !entries.includes(entry)) entries.push(entry);
  }
  return entries;
}

export async function runHolding<Result>(frame: Frame, work: () => Promise<Result> | Result): Promise<Result> {
  const outer = frames.getStore()?.filter((each) => each.work.isRunning) ?? [];
  try {
    return await frames.run([...outer, frame], work);
  } finally {
    // Timers and tasks that `work` started keep the context, but are no longer part of the chain.
    frame.entry = null;
    frame.work.end();
  }
}

/** Runs `task` as if these calls enclosed it too. */
export function withFrames<Result>(added: readonly Frame[], task: () => Result): Result {
  return added.length === 0 ? task() : frames.run([...(frames.getStore() ?? []), ...added], task);
}

/** Calls a function of the application. A shutdown waits for it, and lets it wait for further locks. */
export function callFunction<Result>(
  register: StartedWork,
  name: string,
  hold: object | undefined,
  task: () => Promise<Result> | Result,
): Promise<Result> {
  return runHolding({ client: register, entry: null, work: register.add({ name, isFunction: true, hold }) }, task);
}

/**
 * Runs `task` outside the current call chain, for background work that a lock's function starts but does not await.
 * The task does not re-enter the enclosing locks, and they are not considered to wait for it.
 */
export function detached<Result>(task: () => Result): Result {
  const store = stores.find((each) => each.getStore() !== undefined);
  return store === undefined ? notingStarters(task) : store.run(undefined, detached<Result>, task);
}

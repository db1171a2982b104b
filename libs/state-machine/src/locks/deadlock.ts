import { FIRST_MAX_LOCK_NAMES, type EnterCommand, type LockTerms } from './command-types.js';
import { canJoin } from './queue-holders.js';
import { termsOf, type QueueEntry, type LockRequest } from './queue.js';
import type { Queues } from './queues.js';

/** Bounds the time of one command. A search that needs more reports nothing. */
export const MAX_SEARCH_STEPS = 50_000;
export const MAX_REPORTED_NAMES = 16;

type Waiter = { readonly terms: LockTerms; readonly names: readonly string[]; isServed: boolean };
/** A holder that does not release before these requests of its call chain are served. */
type BlockedHolder = { readonly terms: LockTerms; readonly waitsFor: readonly Waiter[] };
/** A queue during the search. `waiters` is reversed, so that `pop` removes the front. */
type QueueModel = { readonly holders: readonly BlockedHolder[]; readonly waiters: Waiter[] };

/**
 * The cycle that the request would close by waiting: lock names from one that it asks for to one that its call chain
 * holds.
 *
 * A cycle in the wait-for graph is not enough, because another holder of a semaphore may free the permits. So the
 * queues are first played forward, with every holder releasing as soon as it can. Only a request that is still not
 * served is deadlocked.
 */
export function findDeadlock(queues: Queues, command: EnterCommand): readonly string[] | null {
  return command.chain.length === 0 ? null : new DeadlockSearch(queues, command).run();
}

/** A step covers as many names as a request could have at first, so the search of an old entry keeps its result. */
const extraSteps = ({ names }: Waiter): number => Math.ceil(names.length / FIRST_MAX_LOCK_NAMES) - 1;

class DeadlockSearch {
  readonly #queues: Queues;
  readonly #command: EnterCommand;
  readonly #newcomer: Waiter;
  readonly #names: Set<string>;
  readonly #models = new Map<string, QueueModel>();
  readonly #waiters = new Map<LockRequest, Waiter>();
  #steps = 0;

  constructor(queues: Queues, command: EnterCommand) {
    this.#queues = queues;
    this.#command = command;
    this.#newcomer = { terms: command.terms, names: command.names, isServed: false };
    this.#names = new Set(command.names);
  }

  get #isExhausted(): boolean {
    return this.#steps > MAX_SEARCH_STEPS;
  }

  run(): readonly string[] | null {
    // The set grows while it is iterated.
    for (const name of this.#names) if (!this.#isExhausted) this.#addQueue(name);
    while (!this.#newcomer.isServed && this.#serveWaiters());
    return this.#newcomer.isServed ? null : this.#shortestCycle();
  }

  #addQueue(name: string): void {
    const queue = this.#queues.queue('locks', name);
    if (queue === null) return;
    const holders: BlockedHolder[] = [];
    const waiters: Waiter[] = [];
    for (const entry of queue.entries()) {
      // The usual case: this queue drains by itself, however long it is.
      if (this.#isExhausted || (!entry.holding && holders.length === 0 && !queue.hasMultiLocks)) return;
      const waitsFor = entry.holding ? this.#awaitedBy(entry) : [];
      this.#steps += 1 + waitsFor.length;
      if (waitsFor.length > 0) holders.push({ terms: termsOf(entry), waitsFor });
      if (entry.holding) continue;
      waiters.push(
        entry.request === null
          ? { terms: termsOf(entry), names: [name], isServed: false }
          : this.#waiterOf(entry.request),
      );
    }
    if (this.#newcomer.names.includes(name)) waiters.push(this.#newcomer);
    this.#models.set(name, { holders, waiters: waiters.reverse() });
  }

  #awaitedBy(holder: QueueEntry): Waiter[] {
    const { leaseId, chain } = this.#command;
    const waiters = this.#queues.nestedWaits.of(holder).map((request) => this.#waiterOf(request));
    if (holder.record.leaseId === leaseId && chain.includes(holder.record.createRevision)) waiters.push(this.#newcomer);
    return waiters;
  }

  #waiterOf(request: LockRequest): Waiter {
    const known = this.#waiters.get(request);
    if (known !== undefined) return known;
    const waiter = { terms: request.terms, names: request.entries.map(({ id }) => id.name), isServed: false };
    this.#waiters.set(request, waiter);
    this.#steps += extraSteps(waiter);
    for (const name of waiter.names) this.#names.add(name);
    return waiter;
  }

  /** One pass. Returns whether any waiter was served. */
  #serveWaiters(): boolean {
    let hasServed = false;
    for (const { waiters } of this.#models.values()) while (this.#serve(waiters.at(-1))) hasServed = true;
    for (const waiter of this.#waiters.values()) if (this.#serve(waiter)) hasServed = true;
    return hasServed;
  }

  #serve(waiter: Waiter | undefined): boolean {
    this.#steps += 1;
    if (waiter === undefined || waiter.isServed || this.#isExhausted) return false;
    this.#steps += extraSteps(waiter);
    if (waiter.names.some((name) => this.#blockers(waiter, name).length > 0)) return false;
    waiter.isServed = true;
    for (const name of waiter.names) this.#models.get(name)?.waiters.pop();
    return true;
  }

  /** The unserved requests that keep the waiter from this lock. */
  #blockers(waiter: Waiter, name: string): readonly Waiter[] {
    const model = this.#models.get(name);
    const front = model?.waiters.at(-1);
    if (model === undefined || front === undefined) return [];
    if (front !== waiter) return [front];
    for (const { waitsFor } of model.holders) this.#steps += waitsFor.length;
    const holders = model.holders.filter(({ waitsFor }) => waitsFor.some(({ isServed }) => !isServed));
    const heldWeight = holders.reduce((sum, { terms }) => sum + terms.weight, 0);
    if (holders[0] === undefined || canJoin(waiter.terms, holders[0].terms, heldWeight)) return [];
    return holders.flatMap(({ waitsFor }) => waitsFor.filter(({ isServed }) => !isServed));
  }

  #shortestCycle(): readonly string[] | null {
    const paths = new Map<Waiter, readonly string[]>([[this.#newcomer, []]]);
    for (const [waiter, before] of paths) {
      for (const name of waiter.names) {
        if (this.#isExhausted) return null;
        const path = before.at(-1) === name ? before : [...before.slice(0, MAX_REPORTED_NAMES - 1), name];
        const blockers = this.#blockers(waiter, name);
        if (blockers.includes(this.#newcomer)) return path;
        for (const blocker of blockers) if (!paths.has(blocker)) paths.set(blocker, path);
      }
    }
    return null;
  }
}

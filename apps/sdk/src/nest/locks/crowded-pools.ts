// A call that waits for a lock in a transaction keeps its connection. Such calls must starve neither a holder nor the other queries.
// A closure hides which connection a call has, so an idle transaction is taken to be that of the next call that began to wait.
import { LockHeldError } from '../../errors/latchkey-error.js';
import { begunTransactions, type PgTransaction } from './pg-transactions.js';

type PoolClient = { release(isBroken?: unknown): void };
export type Served = (error: Error | undefined, client?: PoolClient, release?: PoolClient['release']) => void;
export type PgPool = { readonly options: { max: number }; readonly waitingCount: number };
/** Reads a pool of any library. */
export type PoolGauge = { size(): number; hasQueue(): boolean };

/** The calls of this process that wait for one lock. */
type Queue = {
  readonly name: string;
  length: number;
  /** Since when the lock has served no call of this process. */
  sinceMs: number;
};
type Waiter = {
  readonly queues: readonly Queue[];
  readonly possible: readonly PgTransaction[];
  readonly startedAtMs: number;
  /** After a refusal, it must still leave the lock's queue. */
  endedAtMs: number;
  readonly giveUp: (reason: Error) => void;
};
type Parked = { readonly transaction: PgTransaction; readonly waiter: Waiter };
type Request = {
  readonly pool: PgPool;
  readonly connect: (served: Served) => void;
  readonly served: Served;
};

/** How long a lock may serve no call of this process before its waiters must make room. */
const MAX_STALL_MS = 2_000;
/** Between the last statement of a transaction in a closure, and the call that waits in it. */
const MAX_PAUSE_MS = 50;
const POLL_MS = 100;
/** A busy pool often has a short queue, which is no reason to refuse a waiter. */
const MIN_QUEUED_POLLS = 5;
/** How long a refused call gets to end its transaction, before another call is taken for its owner. */
const ROLLBACK_MS = 500;

/** Oldest first. */
const waiters = new Set<Waiter>();
const queues = new Map<string, Queue>();
/** Those of the pools that had a transaction when a wait began. */
const watched = new Set<Crowd>();
const crowdsOfClients = new WeakMap<object, Crowd>();
const refused = new WeakMap<PgTransaction, Waiter>();
let timer: NodeJS.Timeout | undefined;

/** The waiters that have connections of one pool. */
export class Crowd {
  /** The requests of holders in the pool's queue. */
  readonly #requests = new Set<Request>();
  #hasSpare = false;
  /** How many polls in a row have found a queue at the pool. */
  queuedPolls = 0;

  constructor(private readonly gauge: PoolGauge) {}

  noteBorrowed(client: object): void {
    crowdsOfClients.set(client, this);
  }

  /** Asks the pool for a connection. If waiters have half of it, one holder at a time gets a connection beyond its size. */
  connectHolder(pool: PgPool, connect: Request['connect'], callback: Served): void {
    let isServed = false;
    const served: Served = (error, client, release) => {
      this.#requests.delete(request);
      if (isServed) return client?.release();
      isServed = true;
      callback(error, client, release);
    };
    const request = { pool, connect, served };
    const queued = pool.waitingCount;
    connect(served);
    if (pool.waitingCount > queued) this.#requests.add(request);
    this.relieve();
  }

  poll(): void {
    if (this.gauge.hasQueue()) this.queuedPolls += 1;
    // Behind a stuck lock, the other queries must not wait that long again each time the pool fills up.
    else if (this.queuedPolls < MIN_QUEUED_POLLS || ![...queues.values()].some(isStalled)) this.queuedPolls = 0;
    this.relieve();
  }

  relieve(): void {
    const [request] = this.#hasSpare ? [] : this.#requests;
    const mayRefuse = this.queuedPolls >= MIN_QUEUED_POLLS;
    if ((request === undefined && !mayRefuse) || !this.gauge.hasQueue()) return;
    const parked = this.#parked();
    const half = this.gauge.size() / 2;
    if (request && parked.length >= half) this.#openSpare(request);
    const stalled = mayRefuse ? parked.filter(({ waiter }) => waiter.queues.some(isStalled)) : [];
    for (const { transaction, waiter } of stalled.slice(Math.floor(half))) {
      refused.set(transaction, waiter);
      waiter.giveUp(mustMakeRoom(waiter.queues.map(({ name }) => name)));
    }
  }

  /** The pool's idle transactions that have a waiter, oldest first. */
  #parked(): readonly Parked[] {
    const isEnding = (each: PgTransaction): boolean =>
      performance.now() - (refused.get(each)?.endedAtMs ?? -Infinity) < ROLLBACK_MS;
    const newestFirst = [...begunTransactions]
      .filter((each) => each.idleSinceMs < Infinity && crowdsOfClients.get(each.client) === this && !isEnding(each))
      .sort((one, other) => other.idleSinceMs - one.idleSinceMs);
    const unmatched = [...waiters];
    return newestFirst
      .flatMap((transaction) => {
        const at = unmatched.findIndex(
          ({ startedAtMs, possible }) => startedAtMs >= transaction.idleSinceMs && possible.includes(transaction),
        );
        return at === -1 ? [] : unmatched.splice(at, 1).map((waiter) => ({ transaction, waiter }));
      })
      .reverse();
  }

  /** A connection that the pool kept, or a higher limit, would go to the next transaction in its queue, which then waits too. */
  #openSpare(request: Request): void {
    const { options } = request.pool;
    const { max } = options;
    const ended = (): void => {
      this.#hasSpare = false;
      this.relieve();
    };
    this.#requests.delete(request);
    this.#hasSpare = true;
    options.max = max + 1;
    try {
      request.connect((_error, client) => {
        // The request is still in the pool's queue.
        if (client === undefined) return ended();
        const release = client.release.bind(client);
        const close = (error?: unknown): void => (release(error || true), ended());
        request.served(undefined, Object.assign(client, { release: close }), close);
      });
    } finally {
      options.max = max;
    }
  }
}

const isStalled = ({ sinceMs }: Queue): boolean => performance.now() - sinceMs > MAX_STALL_MS;

const mustMakeRoom = (names: readonly string[]): LockHeldError =>
  new LockHeldError(
    `lock ${names.map((name) => JSON.stringify(name)).join(' or ')} is busy, and transactions that wait for locks have taken over half of their pool, which other queries need. Take the lock before the transaction begins`,
    { code: 'LOCK_WAIT_TIMEOUT', details: { name: names[0] } },
  );

/** Of the transactions that a call may be in, those that have just had an answer. An older one is more likely another caller's. */
export const justUsed = (possible: readonly PgTransaction[]): readonly PgTransaction[] =>
  possible.filter(({ idleSinceMs }) => performance.now() - idleSinceMs < MAX_PAUSE_MS);

export function noteGranted(names: readonly string[]): void {
  for (const name of names) {
    const queue = queues.get(name);
    if (queue !== undefined) queue.sinceMs = performance.now();
  }
}

/**
 * Notes a wait for a lock by a call that may have a connection.
 * @param possible the transactions that it may be in
 * @param giveUp called if its lock is stuck, and other queries need its connection
 * @returns the function that ends the wait
 */
export function noteWait(names: readonly string[], possible: Waiter['possible'], giveUp: Waiter['giveUp']): () => void {
  const startedAtMs = performance.now();
  const own = names.map((name) => {
    const queue = queues.get(name) ?? { name, length: 0, sinceMs: startedAtMs };
    queues.set(name, queue);
    queue.length += 1;
    return queue;
  });
  const end = (): void => {
    if (!waiters.delete(waiter)) return;
    for (const queue of own) if (--queue.length === 0) queues.delete(queue.name);
    if (waiters.size === 0) stopWatching();
  };
  const waiter: Waiter = {
    queues: own,
    possible,
    startedAtMs,
    endedAtMs: Infinity,
    giveUp: (reason) => (end(), giveUp(reason)),
  };
  waiters.add(waiter);
  for (const { client } of possible) {
    const crowd = crowdsOfClients.get(client);
    if (crowd !== undefined) watched.add(crowd);
  }
  timer ??= setInterval(() => watched.forEach((crowd) => crowd.poll()), POLL_MS).unref();
  for (const crowd of watched) crowd.relieve();
  return () => {
    waiter.endedAtMs = performance.now();
    end();
  };
}

function stopWatching(): void {
  clearInterval(timer);
  timer = undefined;
  for (const crowd of watched) crowd.queuedPolls = 0;
  watched.clear();
}

// A call that waits for a lock in a transaction keeps its connection. Such calls must starve neither a holder nor the other queries.
import { LockHeldError } from '../../errors/latchkey-error.js';

type PoolClient = { release(isBroken?: unknown): void };
export type Served = (error: Error | undefined, client?: PoolClient, release?: PoolClient['release']) => void;
export type PgPool = {
  readonly options: { max: number };
  readonly totalCount: number;
  readonly idleCount: number;
  readonly waitingCount: number;
  on(event: 'acquire', listener: (client: object) => void): PgPool;
};

type Waiter = {
  readonly names: readonly string[];
  readonly connection: object;
  readonly giveUp: (reason: Error) => void;
  /** Since when its lock has served no waiter of this pool. */
  sinceMs: number;
};
type Request = { readonly connect: (served: Served) => void; readonly served: Served };

/** How long a lock may serve none of a pool's waiters before they must make room. */
const MAX_STALL_MS = 2_000;
const POLL_MS = 100;
/** A busy pool often has a short queue, which is no reason to refuse a waiter. */
const MIN_QUEUED_POLLS = 5;

class Crowd {
  /** Oldest first. */
  readonly #waiters = new Set<Waiter>();
  /** The requests of holders in the pool's queue. */
  readonly #requests = new Set<Request>();
  #hasSpare = false;
  /** How many polls in a row have found a queue at the pool. */
  #queuedPolls = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly pool: PgPool) {}

  wait(call: Omit<Waiter, 'sinceMs'>): (isGranted: boolean) => void {
    const rivals = (): Waiter[] =>
      [...this.#waiters].filter(({ names }) => names.some((name) => call.names.includes(name)));
    const waiter = { ...call, sinceMs: rivals()[0]?.sinceMs ?? performance.now() };
    this.#waiters.add(waiter);
    this.#timer ??= setInterval(() => this.#poll(), POLL_MS).unref();
    this.#relieve();
    return (isGranted) => {
      this.#waiters.delete(waiter);
      if (isGranted) for (const rival of rivals()) rival.sinceMs = performance.now();
      if (this.#waiters.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
      this.#queuedPolls = 0;
    };
  }

  connect(connect: Request['connect'], callback: Served): void {
    let isServed = false;
    const served: Served = (error, client, release) => {
      this.#requests.delete(request);
      if (isServed) return client?.release();
      isServed = true;
      callback(error, client, release);
    };
    const request = { connect, served };
    const queued = this.pool.waitingCount;
    connect(served);
    if (this.pool.waitingCount > queued) this.#requests.add(request);
    this.#relieve();
  }

  get #hasQueue(): boolean {
    return this.pool.waitingCount > 0 && this.pool.idleCount === 0;
  }

  #poll(): void {
    if (this.#hasQueue) this.#queuedPolls += 1;
    // Behind a stuck lock, the other queries must not wait that long again each time the pool fills up.
    else if (this.#queuedPolls < MIN_QUEUED_POLLS || ![...this.#waiters].some(isStalled)) this.#queuedPolls = 0;
    this.#relieve();
  }

  #relieve(): void {
    if (!this.#hasQueue) return;
    const waiters = [...this.#waiters];
    const half = this.pool.options.max / 2;
    const [request] = this.#requests;
    if (request && !this.#hasSpare && connectionsOf(waiters).length >= half) this.#openSpare(request);
    if (this.#queuedPolls < MIN_QUEUED_POLLS) return;
    const stalled = waiters.filter(isStalled);
    const surplus = connectionsOf(stalled).slice(Math.floor(half));
    for (const { connection, names, giveUp } of stalled) if (surplus.includes(connection)) giveUp(mustMakeRoom(names));
  }

  /** A connection that the pool kept, or a higher limit, would go to the next transaction in its queue, which then waits too. */
  #openSpare(request: Request): void {
    const { options } = this.pool;
    const { max } = options;
    const ended = (): void => {
      this.#hasSpare = false;
      this.#relieve();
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

const isStalled = ({ sinceMs }: Waiter): boolean => performance.now() - sinceMs > MAX_STALL_MS;

const connectionsOf = (waiters: readonly Waiter[]): object[] => [
  ...new Set(waiters.map(({ connection }) => connection)),
];

const mustMakeRoom = (names: readonly string[]): LockHeldError =>
  new LockHeldError(
    `lock ${names.map((name) => JSON.stringify(name)).join(' or ')} is busy, and transactions that wait for locks have taken over half of their pool, which other queries need. Take the lock before the transaction begins`,
    { code: 'LOCK_WAIT_TIMEOUT', details: { name: names[0] } },
  );

const crowds = new WeakMap<PgPool, Crowd>();
const poolsOfClients = new WeakMap<object, PgPool>();

function crowdOf(pool: PgPool): Crowd {
  const crowd = crowds.get(pool) ?? new Crowd(pool);
  crowds.set(pool, crowd);
  return crowd;
}

export const noteBorrowed = (client: object, pool: PgPool): void => void poolsOfClients.set(client, pool);

/** The `pg` pool of a client, or of a TypeORM `DataSource`. */
export const poolOf = (owner: object): PgPool | undefined => poolsOfClients.get(owner) ?? Object(owner).driver?.master;

/** Asks the pool for a connection. If waiters have half of it, one holder at a time gets a connection beyond its size. */
export const connectHolder = (pool: PgPool, connect: Request['connect'], served: Served): void =>
  crowdOf(pool).connect(connect, served);

/**
 * Notes a wait for a lock by a call that has these connections.
 * @param giveUp called if its lock is stuck, and other queries need its connection
 * @returns the function that ends the wait
 */
export function waitWith(
  connections: ReadonlyMap<PgPool, object>,
  names: readonly string[],
  giveUp: Waiter['giveUp'],
): (isGranted: boolean) => void {
  const ends = [...connections].map(([pool, connection]) => crowdOf(pool).wait({ names, connection, giveUp }));
  return (isGranted) => ends.splice(0).forEach((end) => end(isGranted));
}

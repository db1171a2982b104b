// Gives each call of `fencedWrite` a connection to itself, also if calls share one or run inside each other.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Connection, Lent, Pool } from './connections.js';
import type { Fence } from './fence-check.js';
import { Turns } from '../waiting/turns.js';
import { joinConnection, noteOwnTransaction } from './open-writes.js';
import { borrow } from './pool-wait.js';
import { isBusy, isIdle, originalOf } from './sql-runner.js';

/** A connection that no other call uses until `release`. */
export type Taken = Connection & {
  /** Null if the connection is the caller's, or that of an enclosing call. */
  readonly pool: Pool | null;
  /** Whether an enclosing call has a transaction on it. */
  readonly isNested: boolean;
  release(isBroken: boolean): unknown;
  /** Only a pool's connection has it. */
  readonly destroy?: Lent['destroy'] | undefined;
};

/** A callback of `fencedWrite`. `connection` is null once it has no transaction. */
type Frame = { readonly resources: readonly string[]; connection: Taken | null };

const frames = new AsyncLocalStorage<readonly Frame[]>();
/** The last call in the queue of a connection, or in that of the calls nested in a frame. */
const queues = new WeakMap<object, Promise<unknown>>();

const turnsOfPools = new WeakMap<object, Turns>();

const enclosingFrames = (): readonly Frame[] => frames.getStore() ?? [];

export const openFrames = (): readonly Frame[] => enclosingFrames().filter(({ connection }) => connection !== null);

/** The connection of `source` on which an enclosing call has locked the row of `resource`. A check on another one would wait for ever. */
export function enclosingConnection(source: Pool | Connection, resource: string): Connection | null {
  if (!('take' in source)) return null;
  const holds = (frame: Frame): boolean =>
    frame.resources.includes(resource) && frame.connection?.pool?.identity === source.identity;
  return enclosingFrames().find(holds)?.connection ?? null;
}

/** @param signal ends the wait for a pool */
export async function take(source: Pool | Connection, fence: Fence, signal?: AbortSignal): Promise<Taken> {
  if ('take' in source) return { ...(await takeInTurn(source, fence, signal)), pool: source, isNested: false };
  const original = originalOf(source.sql);
  const outer = enclosingFrames().findLast(({ connection }) => connection && originalOf(connection.sql) === original);
  // Concurrent calls on one connection would commit and roll back each other's statements.
  const previous = queues.get(outer ?? original);
  let release = (): void => undefined;
  queues.set(outer ?? original, new Promise<void>((resolve) => (release = resolve)));
  if (source.watch) joinConnection(original, source.watch, queues.get(original));
  // Otherwise the call would join a transaction that another user of the client begins before its turn.
  if (isIdle(original) && !isBusy(original)) noteOwnTransaction(original);
  await previous;
  return { ...source, pool: null, isNested: outer !== undefined, release, destroy: undefined };
}

/** The calls of one holder need the same row. They wait for each other here, so that one that hangs costs a single connection. */
async function takeInTurn(pool: Pool, { resource, token }: Fence, signal: AbortSignal | undefined): Promise<Lent> {
  // A nested call has a row already. It waits in Postgres, which detects a deadlock.
  if (openFrames().length > 0) return borrow(pool, resource, signal);
  const turns = turnsOfPools.get(pool.identity) ?? new Turns();
  turnsOfPools.set(pool.identity, turns);
  const pass = await turns.take([`${token} ${resource}`]);
  const lent = await borrow(pool, resource, signal).catch((error: unknown) => {
    pass();
    throw error;
  });
  return {
    ...lent,
    release: (isBroken) => (pass(), lent.release(isBroken)),
    destroy: (id) => lent.destroy(id).finally(pass),
  };
}

export async function inFrame<Result>(frame: Frame, write: () => Promise<Result>): Promise<Result> {
  try {
    return await frames.run([...openFrames(), frame], write);
  } finally {
    // A nested call that was not awaited still needs the transaction.
    for (let last = queues.get(frame); last !== undefined; last = queues.get(frame)) {
      await last;
      if (queues.get(frame) === last) queues.delete(frame);
    }
    frame.connection = null;
  }
}

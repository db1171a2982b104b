// Gives each call of `fencedWrite` a connection to itself, also if calls share one or run inside each other.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Connection, Pool } from './connections.js';
import { originalOf } from './lent-client.js';

/** A connection that no other call uses until `release`. */
export type Taken = Connection & {
  /** Null if the connection is the caller's, or that of an enclosing call. */
  readonly pool: Pool | null;
  /** Whether an enclosing call has a transaction on it. */
  readonly isNested: boolean;
  release(isBroken: boolean): unknown;
};

/** A callback of `fencedWrite`. `connection` is null once it has no transaction. */
type Frame = { readonly resource: string; connection: Taken | null };

const frames = new AsyncLocalStorage<readonly Frame[]>();
/** The last call in the queue of a connection, or in that of the calls nested in a frame. */
const queues = new WeakMap<object, Promise<unknown>>();

const enclosingFrames = (): readonly Frame[] => frames.getStore() ?? [];

export const openFrames = (): readonly Frame[] => enclosingFrames().filter(({ connection }) => connection !== null);

/** The connection of `source` on which an enclosing call has locked the row of `resource`. A check on another one would wait for ever. */
export function enclosingConnection(source: Pool | Connection, resource: string): Connection | null {
  if (!('take' in source)) return null;
  const holds = (frame: Frame): boolean =>
    frame.resource === resource && frame.connection?.pool?.identity === source.identity;
  return enclosingFrames().find(holds)?.connection ?? null;
}

export async function take(source: Pool | Connection): Promise<Taken> {
  if ('take' in source) return { ...(await source.take()), pool: source, isNested: false };
  const original = originalOf(source.sql);
  const outer = enclosingFrames().findLast(({ connection }) => connection && originalOf(connection.sql) === original);
  // Concurrent calls on one connection would commit and roll back each other's statements.
  const previous = queues.get(outer ?? original);
  let release = (): void => undefined;
  queues.set(outer ?? original, new Promise<void>((resolve) => (release = resolve)));
  await previous;
  return { ...source, pool: null, isNested: outer !== undefined, release };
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

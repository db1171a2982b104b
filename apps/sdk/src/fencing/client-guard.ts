// `pg` has no hook before a statement, so a guard takes the place of one client's `query` for a while.
import type { SqlRunner } from './sql-runner.js';
import { commandsOf } from './statement-commands.js';

type Send = (...args: unknown[]) => unknown;
type Guard = { isActive: boolean; readonly covered: PropertyDescriptor | undefined };

const guards = new WeakMap<object, Guard>();

/** Not `client.query`, for which the proxy of a tracer returns a new function that calls the guard. */
const ownQuery = (client: SqlRunner): PropertyDescriptor | undefined =>
  Object.getOwnPropertyDescriptor(client, 'query');

/**
 * Gives each call of the client's `query` to `handle`.
 * @returns the function that ends this
 */
export function guardClient(client: SqlRunner, handle: (send: Send, args: unknown[]) => unknown): () => void {
  const guard = { isActive: true, covered: ownQuery(client) };
  const method: unknown = guard.covered === undefined ? Object.getPrototypeOf(client)?.query : guard.covered.value;
  if (typeof method !== 'function') return () => undefined;
  function query(this: unknown, ...args: unknown[]): unknown {
    const send: Send = Object(method).bind(this);
    return guard.isActive ? handle(send, args) : send(...args);
  }
  guards.set(query, guard);
  Reflect.defineProperty(client, 'query', { value: query, writable: true, configurable: true });
  return () => {
    guard.isActive = false;
    removeEnded(client);
  };
}

/** Guards can end in any order, and must not pile up on a pool's client. A wrapper of the application stays on top. */
function removeEnded(client: SqlRunner): void {
  const top = guards.get(ownQuery(client)?.value);
  if (top === undefined || top.isActive) return;
  if (top.covered === undefined) Reflect.deleteProperty(client, 'query');
  else Object.defineProperty(client, 'query', top.covered);
  removeEnded(client);
}

/** Fails a call of `query` in each form that `pg` has: with a callback, with a cursor or stream, or for a promise. */
export function refuse(args: readonly unknown[], error: unknown): unknown {
  const { callback, submit } = Object(args[0]);
  const report = [callback, ...args].findLast((each) => typeof each === 'function');
  if (report !== undefined) return process.nextTick(report, error);
  if (submit !== undefined) throw error;
  return Promise.reject(error);
}

/** Like `refuse`. A commit ends its transaction even if it fails, so the caller may release the client without a rollback. */
export function refuseStatement(send: (text: string) => unknown, args: readonly unknown[], error: unknown): unknown {
  if (!commandsOf(args[0]).includes('commit')) return refuse(args, error);
  return Promise.allSettled([send('ROLLBACK')]).then(() => refuse(args, error));
}

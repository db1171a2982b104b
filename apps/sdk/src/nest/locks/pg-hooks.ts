// `pg` has no event for a statement or for a request to a pool, so `@Locked` wraps those two methods, as a tracer does.
// That also shows it the transactions of every library that runs on `pg`.
import { AsyncResource } from 'node:async_hooks';
import Module from 'node:module';
import { connectHolder, noteBorrowed, type PgPool, type Served } from './crowded-pools.js';
import { noteOuterBegin } from './outer-calls.js';
import { noteBegin } from './pg-transactions.js';
import { isInLockedCall, notePgStatement } from './transactions.js';
import type { SqlRunner } from '../../fencing/sql-runner.js';

type Query = (this: SqlRunner, ...args: unknown[]) => unknown;
type Connect = (this: PgPool, callback?: Served) => unknown;

const PG_MAIN = /[\\/]pg[\\/]lib[\\/]index\.js$/;
const BEGIN = /^\s*(?:begin|start)\b/i;

const hooked = new WeakSet<object>();
const pools = new WeakSet<PgPool>();

/** Covers each copy of `pg` that the process has loaded, because a library may bring its own. */
export function hookPg(): void {
  // webpack replaces the calls of `createRequire` that it recognises.
  const { cache } = Reflect.get(Module, 'createRequire')(process.execPath);
  for (const path of Object.keys(cache).filter((each) => PG_MAIN.test(each))) {
    const { Client, Pool } = Object(cache[path]?.exports);
    // A test may have replaced the module.
    if (!Client?.prototype?.query || !Pool?.prototype?.connect || hooked.has(Client)) continue;
    hooked.add(Client);
    Client.prototype.query = noting(Client.prototype.query);
    Pool.prototype.connect = favouringHolders(Pool.prototype.connect);
  }
}

const noting = (query: Query): Query =>
  function (...args) {
    const text: unknown = typeof args[0] === 'string' ? args[0] : Object(args[0]).text;
    const statement = typeof text === 'string' ? text : '';
    if (BEGIN.test(statement)) {
      noteBegin(this);
      noteOuterBegin(this);
    }
    notePgStatement(this, statement);
    return query.apply(this, args);
  };

/** Every `pool.query` comes here, and `AsyncResource.bind` takes several times as long. */
function inThisContext(callback: Served): Served {
  const context = new AsyncResource('LatchkeyPoolRequest');
  return (...args) => context.runInAsyncScope(callback, undefined, ...args);
}

const favouringHolders = (connect: Connect): Connect =>
  function (callback) {
    if (!pools.has(this)) pools.add(this.on('acquire', (client) => noteBorrowed(client, this)));
    // The pool calls back in the context of whoever releases a connection, whose call would take the statements for its own.
    const bound = callback && inThisContext(callback);
    if (!isInLockedCall()) return connect.call(this, bound);
    const request = (served: Served): void => connectHolder(this, (each) => void connect.call(this, each), served);
    if (bound !== undefined) return request(bound);
    return new Promise((resolve, reject) => request((error, client) => (error ? reject(error) : resolve(client))));
  };

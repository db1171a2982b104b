// `pg` has no event for a statement or for a request to a pool, so `@Locked` wraps those two methods, as a tracer does.
// That also shows it the transactions of every library that runs on `pg`.
import { AsyncResource } from 'node:async_hooks';
import Module from 'node:module';
import { detached } from '../../locks/call-chain.js';
import { sendOnlyRollback } from './commit-guard.js';
import { Crowd, type PgPool, type PoolGauge, type Served } from './crowded-pools.js';
import { BEGIN, noteBegin, noteBusy } from './pg-transactions.js';
import { isInLockedCall, notePgStatement, refusalOfCall } from './transactions.js';
import type { SqlRunner } from '../../fencing/sql-runner.js';

type Query = (this: SqlRunner, ...args: unknown[]) => unknown;
type ObservedPool = PgPool & {
  readonly idleCount: number;
  on(event: 'acquire', listener: (client: object) => void): unknown;
};
type Connect = (this: ObservedPool, callback?: Served) => unknown;
type Acquire = (this: object, ...args: unknown[]) => unknown;

const PG_MAIN = /[\\/]pg[\\/]lib[\\/]index\.js$/;

/** Knex and Sequelize keep their `pg` clients in pools of their own. */
const OTHER_POOLS: readonly (readonly [main: RegExp, gaugeOf: (pool: object) => PoolGauge])[] = [
  [
    /[\\/]tarn[\\/]dist[\\/]tarn\.js$/,
    (pool) => ({ size: () => Object(pool).max, hasQueue: () => Object(pool).numPendingAcquires() > 0 }),
  ],
  [
    /[\\/]sequelize-pool[\\/]lib[\\/]index\.js$/,
    (pool) => ({ size: () => Object(pool).maxSize, hasQueue: () => Object(pool).waiting > 0 }),
  ],
];

const hooked = new WeakMap<object, readonly string[]>();
const crowds = new WeakMap<object, Crowd>();

/**
 * Covers each copy of `pg` that the process has loaded, because a library may bring its own.
 * @param sources a `DataSource` among them shows its `pg`, even in a bundle
 */
export function hookPg(sources: readonly object[]): void {
  // webpack replaces the calls of `createRequire` that it recognises.
  const { cache } = Reflect.get(Module, 'createRequire')(process.execPath);
  const loaded = (main: RegExp): unknown[] =>
    Object.keys(cache).flatMap((path) => (main.test(path) ? [cache[path]?.exports] : []));
  for (const pg of [...loaded(PG_MAIN), ...sources.map((source) => Object(source).driver?.postgres)]) {
    wrap(Object(pg).Client, 'query', noting);
    wrap(Object(pg).Client, 'connect', detaching);
    wrap(Object(pg).Pool, 'connect', favouringHolders);
  }
  for (const [main, gaugeOf] of OTHER_POOLS)
    for (const library of loaded(main)) wrap(Object(library).Pool, 'acquire', notingBorrowed(gaugeOf));
}

function wrap<Method>(type: unknown, name: string, wrapper: (method: Method) => Method): void {
  const { prototype } = Object(type);
  // A test may have replaced the module.
  if (typeof prototype?.[name] !== 'function' || hooked.get(prototype)?.includes(name) === true) return;
  hooked.set(prototype, [...(hooked.get(prototype) ?? []), name]);
  prototype[name] = wrapper(prototype[name]);
}

const noting = (query: Query): Query =>
  function (...args) {
    const refusal = refusalOfCall();
    if (refusal !== undefined) return sendOnlyRollback(query.bind(this), args, refusal.error);
    const text: unknown = typeof args[0] === 'string' ? args[0] : Object(args[0]).text;
    const statement = typeof text === 'string' ? text : '';
    if (BEGIN.test(statement)) noteBegin(this);
    notePgStatement(this, statement);
    noteBusy(this, typeof Object(args[0]).submit === 'function');
    // `pg` calls back in the context of the connection, where the call's further statements would not count as its own.
    const last = args.at(-1);
    if (typeof last === 'function' && isInLockedCall()) args[args.length - 1] = inThisContext(Object(last));
    return query.apply(this, args);
  };

/** The events of a connection have the context in which it was opened, also after it has gone to other callers. */
const detaching = (connect: Query): Query =>
  function (...args) {
    return detached(() => connect.apply(this, args));
  };

/** Every `pool.query` comes here, and `AsyncResource.bind` takes several times as long. */
function inThisContext<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
  const context = new AsyncResource('LatchkeyPgRequest');
  return (...args) => context.runInAsyncScope(callback, undefined, ...args);
}

const favouringHolders = (connect: Connect): Connect =>
  function (callback) {
    const crowd = crowds.get(this) ?? crowdOfPg(this);
    // The pool calls back in the context of whoever releases a connection, whose call would take the statements for its own.
    const bound = callback && inThisContext(callback);
    if (!isInLockedCall()) return connect.call(this, bound);
    const request = (served: Served): void =>
      crowd.connectHolder(this, (each) => void connect.call(this, each), served);
    if (bound !== undefined) return request(bound);
    return new Promise((resolve, reject) => request((error, client) => (error ? reject(error) : resolve(client))));
  };

function crowdOfPg(pool: ObservedPool): Crowd {
  const crowd = new Crowd({
    size: () => pool.options.max,
    hasQueue: () => pool.waitingCount > 0 && pool.idleCount === 0,
  });
  pool.on('acquire', (client) => crowd.noteBorrowed(client));
  crowds.set(pool, crowd);
  return crowd;
}

const notingBorrowed =
  (gaugeOf: (pool: object) => PoolGauge) =>
  (acquire: Acquire): Acquire =>
    function (...args) {
      const crowd = crowds.get(this) ?? new Crowd(gaugeOf(this));
      crowds.set(this, crowd);
      const request = acquire.apply(this, args);
      // The caller gets the rejection.
      Promise.resolve(Object(request).promise ?? request)
        .then((client) => crowd.noteBorrowed(Object(client)))
        .catch(() => undefined);
      return request;
    };

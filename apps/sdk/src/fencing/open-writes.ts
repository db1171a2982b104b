// Protects a caller's transaction from a fenced write that runs beside its other statements.
// The caller may not know that the write has joined it, because a library can pass the transaction in the async context.
import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { commandOf, guardClient, refuseStatement } from './client-guard.js';
import type { SqlRunner } from './sql-runner.js';

const AWAIT = 'Await the write before the next statement, or start it outside that transaction';
const OBJECTIONS = {
  running: `while a fenced write runs in it. ${AWAIT}`,
  undone: `because the rollback of a fenced write has undone other statements. ${AWAIT}`,
  stuck: 'because the rollback of a fenced write has failed',
};

/** A call of `fencedWrite`. */
type Write = {
  /** Unless it has taken one from a pool. */
  connection?: SqlRunner;
  state: keyof typeof OBJECTIONS | 'abandoned';
  /** Its savepoint also covers whatever others send on that connection meanwhile. */
  coversOthers: boolean;
};
/** Begins to check the statements of a connection, and returns the function that ends this. */
export type Watch = (connection: SqlRunner) => () => void;
/** The writes with a say in a connection's statements. */
type Watched = {
  /** Thousands may be queued, which only the end of a transaction concerns. */
  readonly all: Set<Write>;
  /** Those with a savepoint, or with a failed rollback. */
  readonly covering: Set<Write>;
  readonly stop: () => void;
};

const enclosingWrites = new AsyncLocalStorage<readonly Write[]>();
const running = new WeakSet<Write>();
const watched = new WeakMap<object, Watched>();

const ownWrites = (): readonly Write[] => enclosingWrites.getStore()?.filter((each) => running.has(each)) ?? [];
const outlivesCall = ({ state }: Write): boolean => state === 'undone' || state === 'stuck';
const sendersOn = (connection: object): Write[] => ownWrites().filter((write) => write.connection === connection);
const currentWrite = (): Write => Object(ownWrites().at(-1));

/** Marks the statements of one call as its own. */
export function asWrite<Result>(call: () => Promise<Result>): Promise<Result> {
  const write: Write = { state: 'running', coversOthers: false };
  running.add(write);
  return enclosingWrites.run([...ownWrites(), write], call).finally(() => {
    running.delete(write);
    if (!outlivesCall(write)) forget(write);
  });
}

/** Refuses the connection's commit from now on, and lets its rollback stop the current write. */
export function joinConnection(connection: SqlRunner, watch: Watch): void {
  const known = watched.get(connection) ?? { all: new Set(), covering: new Set(), stop: watch(connection) };
  known.all.add(Object.assign(currentWrite(), { connection }));
  watched.set(connection, known);
}

/** Notes that the current write sets its savepoint. Returns the function that notes a rollback to it. */
export function noteSavepoint(): () => void {
  const write = currentWrite();
  cover(write);
  return () => {
    if (write.state === 'running' && write.coversOthers) write.state = 'undone';
  };
}

/** A rollback that Postgres has not answered, as after `query_timeout`, may have left half of the current write. */
export function noteFailedRollback(error: unknown): void {
  const write = currentWrite();
  if (write.state !== 'running' || Object(error).code !== undefined) return;
  write.state = 'stuck';
  cover(write);
}

function cover(write: Write): void {
  const known = watched.get(Object(write.connection));
  if (known?.all.has(write) === true) known.covering.add(write);
}

function forget(write: Write): void {
  const known = watched.get(Object(write.connection));
  known?.covering.delete(write);
  known?.all.delete(write);
  if (known?.all.size !== 0) return;
  watched.delete(Object(write.connection));
  known.stop();
}

/**
 * @param callbackMayCommit a library on `pg` cannot know of the open transaction, and commits in the callback
 * @throws if the statement must not be sent
 */
function checkStatement(connection: object, statement: unknown, callbackMayCommit: boolean): void {
  const known = watched.get(connection);
  if (known === undefined) return;
  const senders = sendersOn(connection);
  // It would run without a fence, or in the transaction of the connection's next user.
  if (senders.some(({ state }) => state === 'abandoned'))
    throw new Error(
      'the fenced write was stopped, because its caller has rolled back the transaction. Await the write',
    );
  const command = commandOf(statement);
  const ends = command === 'commit' || command === 'rollback';
  // The write whose turn it is may end a transaction of its own.
  for (const write of ends && senders.length === 0 ? known.all : known.covering) {
    const { state } = write;
    if (state === 'abandoned') continue;
    const isOwn = senders.includes(write);
    if (command === 'commit' && !(isOwn && callbackMayCommit))
      throw new Error(`the transaction cannot commit ${OBJECTIONS[state]}`);
    if (!ends) write.coversOthers ||= !isOwn;
    else if (isOwn || outlivesCall(write)) forget(write);
    else write.state = 'abandoned';
  }
}

const SUBSCRIBER = {
  beforeQuery({ queryRunner, query }: { readonly queryRunner: SqlRunner; readonly query: string }): void {
    try {
      checkStatement(queryRunner, query, false);
    } catch (error) {
      // TypeORM sets this before it sends the statement.
      if (query === 'START TRANSACTION') Object.assign(queryRunner, { isTransactionActive: false });
      // As after any commit that fails, the caller may release the runner without a rollback.
      if (sendersOn(queryRunner).length === 0) queryRunner.query('ROLLBACK').catch(() => undefined);
      throw error;
    }
  },
};

/** @param subscribers those of the runner's `DataSource` */
export const watchRunner =
  (subscribers: object[]): Watch =>
  () => {
    if (!subscribers.includes(SUBSCRIBER)) subscribers.push(SUBSCRIBER);
    return () => undefined;
  };

export const watchClient: Watch = (client) => {
  // A text of several statements can end the transaction too.
  const onReady = ({ status }: { readonly status: string }): void => {
    if (status !== 'I') return;
    for (const write of watched.get(client)?.covering ?? []) if (outlivesCall(write)) forget(write);
  };
  const { connection } = Object(client);
  const messages = connection instanceof EventEmitter ? connection.prependListener('readyForQuery', onReady) : null;
  const stopGuarding = guardClient(client, (send, args) => {
    try {
      checkStatement(client, args[0], true);
    } catch (error) {
      // The rollback of a refused commit comes back here, and stops the writes.
      return refuseStatement((text) => client.query(text), args, error);
    }
    // `pg` calls back in the context of the connection.
    return send(...args.map((each) => (typeof each === 'function' ? AsyncLocalStorage.bind(Object(each)) : each)));
  });
  return () => {
    stopGuarding();
    messages?.off('readyForQuery', onReady);
  };
};

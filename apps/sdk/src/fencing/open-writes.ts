// Protects a connection's other statements from a fenced write that runs beside them, and the write from them.
// The caller may not know that the write has joined its transaction, because a library can pass that in the async context.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { SqlRunner } from './sql-runner.js';
import { commandsOf, endsTransaction, type Command } from './statement-commands.js';
import { TransactionEnd } from './transaction-end.js';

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
  /** While its callback runs. */
  end?: TransactionEnd;
};
/** Begins to check the statements of a connection, and returns the function that ends this. */
export type Watch = (connection: SqlRunner) => () => void;
/** The writes with a say in a connection's statements. */
type Watched = {
  /** Thousands may be queued, which only the end of a transaction concerns. */
  readonly all: Set<Write>;
  /** Those with a savepoint, or with a failed rollback. */
  readonly covering: Set<Write>;
  /** Resolves when the writes so far have left the connection. */
  lastTurn?: Promise<unknown> | undefined;
  /** `taken`: the writes begin transactions, which nobody else knows of. `lost`: the caller's is rolled back, and it may not know. */
  transaction?: 'taken' | 'lost';
  readonly stop: () => void;
};

const enclosingWrites = new AsyncLocalStorage<readonly Write[]>();
const running = new WeakSet<Write>();
const watched = new WeakMap<object, Watched>();

const ownWrites = (): readonly Write[] => enclosingWrites.getStore()?.filter((each) => running.has(each)) ?? [];
const outlivesCall = ({ state }: Write): boolean => state === 'undone' || state === 'stuck';
const sendersOn = (connection: object): Write[] => ownWrites().filter((write) => write.connection === connection);
const currentWrite = (): Write => Object(ownWrites().at(-1));

/** Whether a write sends the current statement, and not another user of the connection. */
export const isFromWrite = (connection: object): boolean => sendersOn(connection).length > 0;

/** Marks the statements of one call as its own. */
export function asWrite<Result>(call: () => Promise<Result>): Promise<Result> {
  const write: Write = { state: 'running', coversOthers: false };
  running.add(write);
  return enclosingWrites.run([...ownWrites(), write], call).finally(() => {
    running.delete(write);
    if (!outlivesCall(write)) forget(write);
  });
}

/** Returns a function that marks statements as those of the current writes, also in a listener, which has another context. */
export function markOwn(): (send: () => unknown) => unknown {
  const writes = ownWrites();
  return (send) => enclosingWrites.run([...new Set([...writes, ...ownWrites()])], send);
}

/** Refuses the statements of the current write's callback once that has ended the transaction. */
export async function asCallback<Result>(callback: () => Promise<Result>): Promise<Result> {
  const write = Object.assign<Write, object>(currentWrite(), { end: new TransactionEnd() });
  try {
    return await callback();
  } finally {
    delete write.end;
  }
}

/** Refuses the connection's commit from now on, and lets its rollback stop the current write. */
export function joinConnection(connection: SqlRunner, watch: Watch, lastTurn: Watched['lastTurn']): void {
  const known = watched.get(connection) ?? { all: new Set(), covering: new Set(), stop: watch(connection) };
  known.all.add(Object.assign(currentWrite(), { connection }));
  watched.set(connection, Object.assign(known, { lastTurn }));
}

/** Keeps the statements of others out of the transaction that a write begins, because its rollback would undo them. */
export function noteOwnTransaction(connection: object): void {
  if (isFromWrite(connection)) Object.assign(Object(watched.get(connection)), { transaction: 'taken' });
}

/** @throws if the open transaction has begun among those of the writes. Its owner cannot be the current write's caller */
export function assertMayJoin(connection: object): void {
  if (watched.get(connection)?.transaction === 'taken')
    throw new Error(
      'nothing was written: another user of the connection has begun a transaction, whose rollback would undo the fenced write. Pass a pool to fencedWrite()',
    );
}

/** What the current statement must wait for, if anything. */
export function turnToAwait(connection: object): Watched['lastTurn'] {
  const known = watched.get(connection);
  return known?.transaction === 'taken' && !isFromWrite(connection) ? known.lastTurn : undefined;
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

/** The transaction has ended, possibly by a statement that was not checked. */
export function noteIdle(connection: object): void {
  for (const write of watched.get(connection)?.covering ?? []) if (outlivesCall(write)) forget(write);
}

function cover(write: Write): void {
  const known = watched.get(Object(write.connection));
  if (known?.all.has(write) === true) known.covering.add(write);
}

function forget(write: Write): void {
  const known = watched.get(Object(write.connection));
  known?.covering.delete(write);
  known?.all.delete(write);
  stopUnlessNeeded(Object(write.connection));
}

function stopUnlessNeeded(connection: object): void {
  const known = watched.get(connection);
  if (known?.all.size !== 0 || known.transaction === 'lost') return;
  watched.delete(connection);
  known.stop();
}

/**
 * @param hasWaited whether the earlier writes have left the connection, and the later ones have not begun
 * @throws if the statement must not be sent. A commit that is refused for another user than a write must be rolled back
 */
export function checkStatement(connection: object, statement: unknown, hasWaited = false): void {
  const known = watched.get(connection);
  if (known === undefined) return;
  const senders = sendersOn(connection);
  // It would run without a fence, or in the transaction of the connection's next user.
  if (senders.some(({ state }) => state === 'abandoned'))
    throw new Error(
      'the fenced write was stopped, because its caller has rolled back the transaction. Await the write',
    );
  const commands = commandsOf(statement);
  for (const { end } of senders) end?.check(commands);
  for (const command of commands) checkCommand(known, senders, command, hasWaited);
  stopUnlessNeeded(connection);
}

function checkCommand(known: Watched, senders: readonly Write[], command: Command, hasWaited: boolean): void {
  const ends = endsTransaction(command);
  // The write whose turn it is may end a transaction of its own.
  const isOutOfTurn = senders.length === 0 && !hasWaited;
  if (known.transaction === 'taken' && isOutOfTurn) {
    if (!ends) throw sharedError();
    delete known.transaction;
  }
  if (known.transaction === 'lost') {
    if (command === 'commit') throw new Error('the transaction cannot commit, because it was rolled back. Begin again');
    if (command === 'begin') delete known.transaction;
  }
  for (const write of ends && isOutOfTurn ? known.all : known.covering) {
    const { state } = write;
    if (state === 'abandoned' || (hasWaited && !outlivesCall(write))) continue;
    const isOwn = senders.includes(write);
    if (command === 'commit') {
      if (senders.length === 0) known.transaction = 'lost';
      throw new Error(`the transaction cannot commit ${OBJECTIONS[state]}`);
    }
    if (!ends) write.coversOthers ||= !isOwn;
    else if (isOwn) loseSavepoint(known, write);
    else if (outlivesCall(write)) forget(write);
    else write.state = 'abandoned';
  }
}

/** The write's callback rolls back the transaction that the write has joined. */
function loseSavepoint(known: Watched, write: Write): void {
  known.covering.delete(write);
  write.coversOthers = false;
  known.transaction ??= 'lost';
}

export const sharedError = (): Error =>
  new Error(
    "the statement was not sent: a fenced write has a transaction on this connection, and its rollback would undo the statement. Pass a pool to fencedWrite(), use its callback's parameter, or await each before the other starts",
  );

// Follows the transactions of `pg` clients. A pool's client serves another caller next, so the client alone identifies none.
import { EventEmitter } from 'node:events';
import type { SqlRunner } from '../../fencing/sql-runner.js';
import { chainStore, enclosingFrames } from '../../locks/call-chain.js';

/** The statements of one client until it is next idle. */
export type PgTransaction = {
  readonly client: SqlRunner;
  /** False for a statement that commits by itself, and after the end. */
  isOpen: boolean;
  hasEnded: boolean;
  /** When it last had an answer. Infinity while a statement runs. */
  idleSinceMs: number;
  /** Whether its last statement is a cursor or a stream, which runs only as fast as it is read. */
  isStreaming: boolean;
  /** The hold in which it was begun. Only calls within that can be in it. */
  holder?: object | undefined;
};

export const BEGIN: RegExp = /^\s*(?:begin|start)\b/i;

const current = new WeakMap<SqlRunner, PgTransaction>();
const begun = chainStore<PgTransaction>();
const unended = new Set<PgTransaction>();

/** Those that have sent BEGIN, and have not ended. */
export const begunTransactions: ReadonlySet<PgTransaction> = unended;

/** The transaction of the statement that the client is about to send. Undefined for the native driver, which has no events. */
export function transactionOf(client: SqlRunner): PgTransaction | undefined {
  const known = current.get(client);
  const { connection } = Object(client);
  if (known !== undefined || !(connection instanceof EventEmitter)) return known;
  const isOpen = ['T', 'E'].includes(Object(client).getTransactionStatus?.());
  const transaction = {
    client,
    isOpen,
    hasEnded: false,
    idleSinceMs: Infinity,
    isStreaming: false,
  };
  const end = (): void => {
    Object.assign(transaction, { isOpen: false, hasEnded: true });
    current.delete(client);
    unended.delete(transaction);
    connection.off('readyForQuery', onReady).off('end', end);
  };
  const onReady = ({ status }: { readonly status: string }): void =>
    status === 'I'
      ? end()
      : void Object.assign(transaction, { isOpen: true, idleSinceMs: performance.now(), isStreaming: false });
  // Ahead of the client's own listener, which calls back the code that sends the next statement.
  connection.prependListener('readyForQuery', onReady).on('end', end);
  current.set(client, transaction);
  return transaction;
}

/** Marks the rest of the function that sends BEGIN. Nothing encloses that function, so `run` is of no use. */
export function noteBegin(client: SqlRunner): void {
  const transaction = transactionOf(client);
  const holder = enclosingFrames().findLast(({ entry }) => entry !== null);
  if (transaction !== undefined) unended.add(Object.assign(transaction, { holder }));
  begun.enterWith(transaction);
}

/** The transactions that the caller may be in, because a closure hides which: those that no other holder has begun. */
export function possibleTransactions(): readonly PgTransaction[] {
  const frames: readonly object[] = enclosingFrames();
  return [...unended].filter(({ holder }) => holder === undefined || frames.includes(holder));
}

export function noteBusy(client: SqlRunner, isStream: boolean): void {
  const transaction = current.get(client);
  if (transaction === undefined) return;
  transaction.idleSinceMs = Infinity;
  transaction.isStreaming ||= isStream;
}

/** The client whose open transaction was begun in this async context. That does not prove that the caller writes through it. */
export function inheritedClient(): SqlRunner | undefined {
  const transaction = begun.getStore();
  return transaction?.isOpen === true ? transaction.client : undefined;
}

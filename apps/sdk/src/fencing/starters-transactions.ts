// `detached` cannot leave the async contexts of other libraries, so it records the transactions that its task inherits there.
import { AsyncLocalStorage } from 'node:async_hooks';

const inherited = new AsyncLocalStorage<WeakSet<object>>();

/** Each returns the transactions that the libraries of one application show at present. */
export const TRANSACTION_READERS: Set<() => readonly object[]> = new Set();

export const notingStarters = <Result>(task: () => Result): Result =>
  inherited.run(new WeakSet([...TRANSACTION_READERS].flatMap((read) => read())), task);

/** Whether the caller is a detached task, and this is the transaction of its starter. */
export const isStartersTransaction = (transaction: object): boolean => inherited.getStore()?.has(transaction) === true;

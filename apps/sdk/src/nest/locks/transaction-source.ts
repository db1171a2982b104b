import { TRANSACTION_READERS } from '../../fencing/starters-transactions.js';
import { ignoringErrors } from './argument-search.js';

/** TypeORM's `DataSource`, whose manager typeorm-transactional replaces during a transaction, or the `TransactionHost` of nestjs-cls. */
export type TransactionSource = { readonly manager?: unknown; readonly tx?: unknown; isTransactionActive?(): boolean };

/** Checks only the prototype, because a provider may be a proxy that works only during a request. */
export function isTransactionSource(provider: object): provider is TransactionSource {
  const prototype: object = Object.getPrototypeOf(provider) ?? {};
  return ['createQueryRunner', 'isTransactionActive'].some((name) => name in prototype);
}

/** What the source gives in the present async context. That of a `DataSource` need not be in a transaction. */
export function transactionIn(source: TransactionSource): object | undefined {
  if (source.isTransactionActive === undefined) return Object(source.manager);
  return source.isTransactionActive() ? Object(source.tx) : undefined;
}

/** Lets `detached` read the sources for as long as their application exists. */
export function showToDetached(sources: readonly TransactionSource[]): void {
  const reference = new WeakRef(sources);
  const read = (): readonly object[] => {
    const found: object[] = [];
    if (reference.deref() === undefined) TRANSACTION_READERS.delete(read);
    for (const source of reference.deref() ?? [])
      ignoringErrors(() => {
        const transaction = transactionIn(source);
        if (transaction !== undefined) found.push(transaction);
      });
    return found;
  };
  if (sources.length > 0) TRANSACTION_READERS.add(read);
}

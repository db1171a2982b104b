import type { ClientRequest, OperationName } from './operations/table.js';

/**
 * The writes that take effect in the order in which a client makes them. A node proposes each as it arrives. Writes
 * that it plans first are not among them; the SDK holds those back while they could conflict.
 */
const ORDERED_WRITES: ReadonlySet<OperationName> = new Set(['put', 'delete', 'txn', 'configSet', 'configChange']);

export const isOrderedWrite = (op: OperationName): boolean => ORDERED_WRITES.has(op);

/** `follows` is the id of an earlier ordered write of the same session, which must have an outcome first. */
export type SentRequest = ClientRequest & { readonly follows?: number };

import { OrdersJournal } from './orders-journal.js';
import type { OrdersStore } from './orders-store.js';
import { OrdersTable } from './orders-table.js';

/** @param url of a Postgres database, or of a journal file */
export function openOrders(url: string, connections: number): OrdersStore {
  return url.startsWith('file:') ? new OrdersJournal(new URL(url)) : new OrdersTable(url, connections);
}

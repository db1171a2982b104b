import { LogStoreError } from '../ports/log-store.js';

/** The code makes the process stand by, and the next claim deals with the copy. */
export const isACopy = (reason: string): LogStoreError =>
  new LogStoreError('fenced', `the database is a copy: ${reason}`, { summary: 'the database is a copy' });

export const mayBeACopy = (reason: string): LogStoreError =>
  new LogStoreError('fenced', `the database may be a copy: ${reason}`, { summary: 'the database may be a copy' });

export function hasChanged(): LogStoreError {
  const summary = 'the database has restarted or changed';
  return new LogStoreError('unavailable', `${summary}, so this process checks it again`, { summary });
}

import { LogStoreError } from '@latchkey/replica';

export function corruption(path: string, problem: string): LogStoreError {
  return new LogStoreError('corrupt', `${path} is damaged: ${problem}`, { summary: 'the store is damaged' });
}

/** Damage that prevents opening the store at all, so the node cannot repair it by rejoining. */
export function unusableFile(path: string, problem: string): LogStoreError {
  const remedy =
    'Move its directory away and start the node again to resync it from the other nodes; ' +
    'if they have no majority, restore a backup';
  return corruption(path, `${problem}. ${remedy}`);
}

export function rollback(path: string, what: string): LogStoreError {
  const message = `${path} was ${what} while the node was running`;
  return new LogStoreError('corrupt', message, { isRollback: true, summary: 'the store has lost data' });
}

/** Stops the node: retrying cannot help, and the next process opens the file at its last commit. */
export function panic(path: string, cause: Error): LogStoreError {
  const message = `${path} is unusable after an I/O error (${cause.message}); check the disk and restart the node`;
  return new LogStoreError('unsafe', message, { cause, summary: 'the store had an I/O error' });
}

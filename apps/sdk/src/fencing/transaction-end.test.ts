import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { TransactionEnd } from './transaction-end.js';

it.each([
  ['', false],
  ['INSERT/T', false],
  ['ROLLBACK/T', false],
  ['ROLLBACK/I', true],
  ['COMMIT/T', true],
  ['COMMIT/T, INSERT/T', true],
  ['COMMIT/I, BEGIN/T', false],
  ['COMMIT/I, START TRANSACTION/T', false],
  ['ROLLBACK/I, BEGIN/T, SET/T', true],
  ['/I', true],
])('after the command tags and states "%s", a statement is unfenced: %s', (responses, isUnfenced) => {
  const [end, connection] = [new TransactionEnd(), new EventEmitter()];
  // The client's own listener sends the next statement.
  let seen: boolean | undefined;
  connection.on('readyForQuery', () => (seen = end.isUnfenced()));
  end.watch({ connection });
  for (const [text, status] of responses.split(', ').map((each) => each.split('/'))) {
    if (text) connection.emit('commandComplete', { text });
    connection.emit('readyForQuery', { status });
  }
  expect(seen).toBe(isUnfenced);
});

it.each([undefined, {}, { connection: {} }])('knows of no end for the client %j', (client) => {
  const end = new TransactionEnd();
  end.watch(client);
  end.stop();
  expect(end.isUnfenced()).toBe(false);
});

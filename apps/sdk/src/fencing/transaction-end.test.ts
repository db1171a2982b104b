import { expect, it } from 'vitest';
import { commandsOf } from './statement-commands.js';
import { TransactionEnd } from './transaction-end.js';

const follow = (text: string) => () => new TransactionEnd().check(commandsOf(text));

it.each(['BEGIN; INSERT; ROLLBACK TO a; INSERT; COMMIT', 'COMMIT; ROLLBACK; ROLLBACK'])('passes %s', (text) => {
  expect(follow(text)).not.toThrow();
});

it.each(['COMMIT; INSERT', 'ROLLBACK; BEGIN', 'COMMIT; ROLLBACK; COMMIT'])('refuses %s', (text) => {
  expect(follow(text)).toThrow('has ended');
});

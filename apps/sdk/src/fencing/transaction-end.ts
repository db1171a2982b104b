import { endsTransaction, type Command } from './statement-commands.js';

/** Follows the statements of a callback, which have no fence once it has ended its transaction, as a library on `pg` does. */
export class TransactionEnd {
  private hasEnded = false;

  /** @throws if a statement comes after the end. A rollback may follow a commit that has failed */
  check(commands: readonly Command[]): void {
    for (const command of commands) {
      if (this.hasEnded && command !== 'rollback') throw endedError();
      this.hasEnded ||= endsTransaction(command);
    }
  }
}

export const endedError = (): Error =>
  new Error(
    'the statement was not sent: the fenced transaction has ended, with its callback or its lock, or its caller has rolled back. Await the call and every statement in its callback, and neither begin nor commit a transaction there',
  );

/** TypeORM takes its transaction for active before it sends the statement that begins it. */
export function noteRefusal(runner: object, statement: unknown): void {
  if (statement === 'START TRANSACTION' && Object(runner).transactionDepth === 0)
    Object.assign(runner, { isTransactionActive: false });
}

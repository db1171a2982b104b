import { EventEmitter } from 'node:events';

/** Notices, without a round trip, that a `pg` client has left its transaction. A driver without these events is checked only at the commit. */
export class TransactionEnd {
  private messages: EventEmitter | undefined;
  private hasEnded = false;
  private hasJustBegun = false;

  /** Whether the next statement could commit a write without the fence. The first after a BEGIN is exempt, since it may set the isolation level. */
  readonly isUnfenced = (): boolean => this.hasEnded && !this.hasJustBegun;

  watch(client: unknown): void {
    const { connection } = Object(client);
    if (!(connection instanceof EventEmitter)) return;
    // Ahead of the client's own listeners, which call back the code that sends the next statement.
    this.messages = connection
      .prependListener('commandComplete', this.onCommand)
      .prependListener('readyForQuery', this.onReady);
  }

  stop(): void {
    this.messages?.off('commandComplete', this.onCommand).off('readyForQuery', this.onReady);
  }

  /** `text` is Postgres's command tag. After COMMIT AND CHAIN, the session is never idle. */
  private readonly onCommand = ({ text }: { readonly text: string }): void => {
    this.hasEnded ||= text === 'COMMIT';
    this.hasJustBegun = text === 'BEGIN' || text === 'START TRANSACTION';
  };

  private readonly onReady = ({ status }: { readonly status: string }): void => {
    this.hasEnded ||= status === 'I';
  };
}

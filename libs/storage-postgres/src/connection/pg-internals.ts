/**
 * Everything that the store uses of node-postgres beyond its documented API: the
 * handlers that it calls on a `Submittable`, and the connection's stream. The test beside this file fails if an upgrade
 * changes these.
 */
import type { ClientBase, Connection, QueryConfig, Submittable } from 'pg';
import { StatementBytes, type StatementValue } from './statements/statement-bytes.js';

/**
 * The limit for a statement that scans or copies a whole table, or vacuums it. The server also counts the time that it
 * takes to send, so its usual limit would end every large read on a narrow link.
 */
export const LONG_STATEMENT_TIMEOUT_MS = 10 * 60_000;

/** Replaces the limit of its `DatabaseLink` for one statement. */
export type SilenceLimit = { readonly silenceLimitMs?: number };

/** Returns a query that fails if the server is silent for `timeoutMs`, instead of the connection's own limit. */
export function withTimeout(query: QueryConfig<unknown[]>, timeoutMs: number): QueryConfig<unknown[]> {
  return Object.assign({ silenceLimitMs: timeoutMs }, query);
}

export function connectionOf(client: ClientBase): Connection {
  return (client as ClientBase & { readonly connection: Connection }).connection;
}

/** The process id that the server, or a pooler, sent at login; 0 if it sent none. */
export function announcedPid(client: ClientBase): number {
  return 'processID' in client && typeof client.processID === 'number' ? client.processID : 0;
}

/** Counts the client's statements until the returned function is called. */
export function countStatements(client: ClientBase): () => number {
  let count = 0;
  const listener = (): void => void (count += 1);
  connectionOf(client).on('commandComplete', listener);
  return () => {
    connectionOf(client).off('commandComplete', listener);
    return count;
  };
}

/**
 * Runs statements that end with a `COPY … FROM STDIN`. The data follows at once, because no time-out ends a server's
 * wait for it. After an error the server ignores it.
 */
export function copyIn(client: ClientBase, text: string, bytes: Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    const statement = {
      callback: (error: Error | null): void => (error === null ? resolve() : reject(error)),
      submit(connection: Connection): void {
        const copying = connection as Connection & { sendCopyFromChunk(chunk: Buffer): void; endCopyFrom(): void };
        connection.stream.cork();
        connection.query(text);
        copying.sendCopyFromChunk(bytes);
        copying.endCopyFrom();
        connection.stream.uncork();
      },
      handleCopyInResponse: (): void => undefined,
      handleCommandComplete: (): void => undefined,
      handleReadyForQuery: (): void => statement.callback(null),
      handleError: (error: Error): void => statement.callback(error),
    };
    client.query(statement);
  });
}

/** A prepared statement that returns at most one row with one column, as text. */
export type StatementText = { readonly name: string; readonly text: string };

/** Without `bytes`, the messages go through the connection's methods. */
type ConnectionState = { readonly bytes: StatementBytes | null; readonly preparedNames: Set<string> };

/** Each connection has its own buffer, so that another connection cannot overwrite bytes that are not sent yet. */
const states = new WeakMap<Connection, ConnectionState>();

function stateOf(connection: Connection): ConnectionState {
  let state = states.get(connection);
  if (state === undefined) {
    state = { bytes: new StatementBytes(), preparedNames: new Set() };
    states.set(connection, state);
  }
  return state;
}

/** Keeps `runLean` from writing a statement's name to the socket. */
export function forgoNamedStatements(client: ClientBase): void {
  states.set(connectionOf(client), { bytes: null, preparedNames: new Set() });
}

/**
 * Runs a statement with less overhead than node-postgres' `Query`, via its `Submittable` extension point. It does not
 * request or parse a row description, and reuses the previous statement's buffer for the parameters. For the savings,
 * see docs/internals/decisions/0005-log-rows.md.
 * @returns the first column of the first row; null if there is no row
 * @throws any error of the client, including a timeout. The connection must then be discarded.
 */
export function runLean(
  client: ClientBase,
  statement: StatementText,
  { values, answerTimeoutMs }: { readonly values: StatementValue[]; readonly answerTimeoutMs: number },
): Promise<string | null> {
  return new Promise((resolve, reject) => {
    client.query(
      new LeanStatement(statement, values, answerTimeoutMs, (error, answer) =>
        error === null ? resolve(answer ?? null) : reject(error),
      ),
    );
  });
}

/** Only node-postgres uses the public members, and it dictates their names. */
class LeanStatement implements Submittable {
  private answer: string | null = null;
  private connection: Connection | null = null;

  constructor(
    private readonly statement: StatementText,
    private readonly values: StatementValue[],
    readonly silenceLimitMs: number,
    public callback: (error: Error | null, answer?: string | null) => void,
  ) {}

  submit(connection: Connection): void {
    this.connection = connection;
    const { name, text } = this.statement;
    const { stream } = connection;
    const { bytes, preparedNames } = stateOf(connection);
    // Send all messages in one write.
    stream.cork();
    if (!preparedNames.has(name)) connection.parse({ name, text, types: [] }, true);
    if (bytes === null) {
      connection.bind({ statement: name, values: this.values }, true);
      connection.execute({}, true);
      connection.sync();
    } else if (stream.writable) {
      // The write is skipped on a closed connection, as in node-postgres. The connection reports that error itself.
      stream.write(bytes.write(name, this.values));
    }
    stream.uncork();
  }

  handleDataRow({ fields }: { readonly fields: readonly (string | null)[] }): void {
    this.answer ??= fields[0] ?? null;
  }

  handleCommandComplete(): void {
    if (this.connection !== null) stateOf(this.connection).preparedNames.add(this.statement.name);
  }

  handleReadyForQuery(): void {
    this.callback(null, this.answer);
  }

  handleError(error: Error): void {
    this.callback(error);
  }
}

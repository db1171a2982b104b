// Statements that start in the same tick go to the server in one message, and so take one round trip. The server runs
// them in order. Unlike pipelining, this works through every pooler. Like pg-internals.ts, it relies on the handlers
// that node-postgres calls on a `Submittable`.
import { together } from '@latchkey/replica';
import {
  DatabaseError,
  escapeLiteral,
  types,
  type ClientBase,
  type Connection,
  type FieldDef,
  type QueryResultRow,
  type Submittable,
} from 'pg';
import { LONG_STATEMENT_TIMEOUT_MS } from '../pg-internals.js';

export { together };

/** One statement of a batch, and what the server has sent for it. */
class Statement {
  fields: readonly FieldDef[] = [];
  readonly rows: QueryResultRow[] = [];
  bytes: Buffer = Buffer.alloc(0);
  byteLength = 0;
  settle: (error: Error | null) => void = () => undefined;

  constructor(
    readonly text: string,
    readonly tolerated?: RegExp,
  ) {}
}

/** A client has an entry while a batch is due or in flight. */
const unsent = new WeakMap<ClientBase, Statement[]>();

/**
 * Runs exactly one statement, without parameters. If it fails, so do the later ones of its batch. A batch is one
 * transaction, so send a write only after a BEGIN, and nothing before that BEGIN or after its COMMIT.
 * @param tolerated SQLSTATEs that count as no rows. Only for a read outside a transaction
 * @throws any error of the client
 */
export async function send<Row extends QueryResultRow>(
  client: ClientBase,
  text: string,
  tolerated?: RegExp,
): Promise<Row[]> {
  const statement = new Statement(text, tolerated);
  await run(client, statement);
  // As with `client.query`, the caller knows the columns.
  return statement.rows as Row[];
}

/** Sends the statements that open a transaction. Every semicolon must end one. */
export async function begin(client: ClientBase, statements: string): Promise<void> {
  await together(statements.split(';').map((text) => send(client, text)));
}

/** Returns SQL for a value, which is given as Postgres writes it in text. */
export type Bind = (value: string | number, type: 'bigint' | 'bytea' | 'text[]') => string;

/**
 * Sends a query as a binary COPY, and returns the output for `CopiedTuples`. The whole output is buffered, so the query
 * must limit its size. node-postgres reads ordinary results only as text, with bytea in hex: twice as long, and several
 * times slower on both sides (docs/internals/decisions/0011-checkpoint-rows.md).
 * @param query must bind each value that varies. COPY takes no parameters, and `pg_stat_statements` keeps an entry for each
 * of its texts, which would evict the application's. So the values go ahead in local settings
 * @param expectedBytes the initial buffer size; the buffer grows if needed
 * @param timeoutMs the server's limit, which stays for the rest of the transaction
 * @throws any error of the client
 */
export async function copyOut(
  client: ClientBase,
  query: string | ((bind: Bind) => string),
  expectedBytes: number,
  timeoutMs: number = LONG_STATEMENT_TIMEOUT_MS,
): Promise<Buffer> {
  const assignments: string[] = [];
  const bind: Bind = (value, type) => {
    const name = `'latchkey.copy_${assignments.length}'`;
    assignments.push(`set_config(${name}, ${escapeLiteral(String(value))}, true)`);
    return `current_setting(${name})::${type}`;
  };
  const text = typeof query === 'string' ? query : query(bind);
  const statement = new Statement(`COPY (${text}) TO STDOUT (FORMAT binary)`);
  statement.bytes = Buffer.allocUnsafeSlow(expectedBytes);
  const before = [`SET LOCAL statement_timeout = ${timeoutMs}`];
  if (assignments.length > 0) before.unshift(`SELECT num_nulls(${assignments.join(', ')})`);
  await together([...before.map((each) => send(client, each)), run(client, statement)]);
  const bytes = statement.bytes.subarray(0, statement.byteLength);
  // The statement can reach V8's old generation, and then lasts until a full collection.
  // If it kept the bytes, every 64 MiB of them would cause one.
  statement.bytes = Buffer.alloc(0);
  return bytes;
}

/** For a read whose result may turn out not to be needed. Its error reaches only a caller that awaits it. */
export function ahead<Result>(read: Promise<Result>): Promise<Result> {
  read.catch(() => undefined);
  return read;
}

function run(client: ClientBase, statement: Statement): Promise<void> {
  return new Promise((resolve, reject) => {
    statement.settle = (error) => (error === null ? resolve() : reject(error));
    const waiting = unsent.get(client);
    if (waiting === undefined) void flush(client, [statement]);
    else waiting.push(statement);
  });
}

async function flush(client: ClientBase, waiting: Statement[]): Promise<void> {
  unsent.set(client, waiting);
  while (waiting.length > 0) {
    await new Promise((resolve) => process.nextTick(resolve));
    const batch = new Batch(waiting.splice(0));
    const error = await new Promise<Error | null>((resolve) => {
      batch.callback = resolve;
      client.query(batch);
    });
    waiting.unshift(...batch.settle(error));
  }
  unsent.delete(client);
}

/** node-postgres dictates the names of the public members, except `settle`. */
class Batch implements Submittable {
  callback: (error: Error | null) => void = () => undefined;
  private completedCount = 0;

  constructor(private readonly statements: readonly Statement[]) {}

  submit(connection: Connection): void {
    connection.query(this.statements.map(({ text }) => text).join(';\n'));
  }

  handleRowDescription({ fields }: { readonly fields: readonly FieldDef[] }): void {
    if (this.current !== undefined) this.current.fields = fields;
  }

  handleDataRow({ fields: values }: { readonly fields: readonly (string | null)[] }): void {
    const column = ({ name, dataTypeID }: FieldDef, at: number): [string, unknown] => {
      const value = values[at] ?? null;
      return [name, value === null ? null : types.getTypeParser(dataTypeID)(value)];
    };
    this.current?.rows.push(Object.fromEntries(this.current.fields.map(column)));
  }

  /** @param chunk must be copied, because the client reuses its buffer */
  handleCopyData({ chunk }: { readonly chunk: Buffer }): void {
    const { current } = this;
    if (current === undefined) return;
    const end = current.byteLength + chunk.length;
    if (end > current.bytes.length) {
      const grown = Buffer.allocUnsafeSlow(Math.max(end, 2 * current.bytes.length));
      grown.set(current.bytes.subarray(0, current.byteLength));
      current.bytes = grown;
    }
    current.bytes.set(chunk, current.byteLength);
    current.byteLength = end;
  }

  handleCommandComplete(): void {
    this.completedCount += 1;
  }

  handleReadyForQuery(): void {
    const {
      completedCount,
      statements: { length },
    } = this;
    this.callback(
      completedCount === length ? null : new Error(`got ${completedCount} results for ${length} statements`),
    );
  }

  handleError(error: Error): void {
    this.callback(error);
  }

  /** Returns the statements that the server has skipped after a tolerated error. */
  settle(error: Error | null): readonly Statement[] {
    const { statements, current, completedCount } = this;
    const isOfStatement = error instanceof DatabaseError && current !== undefined;
    if (isOfStatement && current.tolerated?.test(error.code ?? '') === true) {
      current.rows.length = 0;
      for (const statement of statements.slice(0, completedCount + 1)) statement.settle(null);
      return statements.slice(completedCount + 1);
    }
    statements.forEach((statement, at) => statement.settle(isOfStatement && at < completedCount ? null : error));
    return [];
  }

  private get current(): Statement | undefined {
    return this.statements[this.completedCount];
  }
}

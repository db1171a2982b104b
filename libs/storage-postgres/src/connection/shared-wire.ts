// Works below node-postgres' client, so that the store, TypeORM and the client itself see a session of their own. Like
// pg-internals.ts, it relies on undocumented parts of the library, and shared-wire.system.test.ts fails if they change.
import type { BindConfig, Connection, QueryParse } from 'pg';
import { CHECK_COLUMN, SERVER_CHANGED, type TransactionScope } from './transaction-scope.js';

/** Pgpool-II may send a read to a replica, unless its text begins with this. */
export const ON_PRIMARY = '/*NO LOAD BALANCE*/';

const READS = /^\s*(SELECT|WITH|TABLE|COPY|SHOW|SET LOCAL [^;]*;\sCOPY)\b/;
/** It cannot run in a transaction block. It is safe with any settings, on any server. */
const RUNS_ALONE = /^\s*VACUUM\b/;
/** Such a transaction takes its locks before its snapshot, so no query may precede these statements. It only reads. */
const FIXES_SNAPSHOT = /^\s*BEGIN\b[^;]*\bREPEATABLE READ READ ONLY\b(\s*;\s*(SET|LOCK)\b[^;]*)*/;
/** BEGIN and `TransactionScope.combined`. */
const OPENING_STATEMENTS = 2;
const CANNOT_CONNECT_NOW = '57P03';

type Response = { readonly status?: string; readonly fields?: readonly { readonly name: string }[] };
type Wire = Pick<Connection, 'query' | 'parse' | 'bind' | 'execute' | 'sync' | 'emit'>;

/** For a session of the connection's own. Pgpool-II gives one, and may even announce its process id. */
export function keepReadsOnPrimary(connection: Connection): void {
  const wire = originalOf(connection);
  const routed = (text: string): string => (READS.test(text) ? ON_PRIMARY + text : text);
  connection.query = (text) => wire.query(routed(text));
  connection.parse = (query, more) => wire.parse({ ...query, text: routed(query.text) }, more);
}

/**
 * Opens each transaction with the statements of its scope, in the same round trip, and hides their responses. A
 * statement outside a transaction gets one of its own. No statement is prepared under a name.
 */
export class SharedWire {
  private readonly wire: Wire;
  private readonly prefix: string;
  /** By the names under which the client believes them to be prepared. */
  private readonly statements = new Map<string, QueryParse>();
  private isInTransaction = false;
  /** The request in flight has a BEGIN and a COMMIT that its sender does not know of. */
  private isWrapped = false;
  /** How many statements complete before the sender's. */
  private hiddenCount = 0;
  private hidesRest = false;

  private constructor(
    private readonly connection: Connection,
    private readonly scope: TransactionScope,
  ) {
    this.wire = originalOf(connection);
    this.prefix = `${ON_PRIMARY} ${scope.tag} `;
  }

  /** The connection must be idle, and outside a transaction. */
  static install(connection: Connection, scope: TransactionScope): void {
    const shared = new SharedWire(connection, scope);
    connection.query = (text) => shared.query(text);
    connection.parse = (query) => void shared.statements.set(query.name ?? '', query);
    connection.bind = (config) => shared.bind(config ?? {});
    connection.sync = () => shared.sync();
    connection.emit = (event: string | symbol, ...values: Response[]) =>
      shared.isForClient(event, values[0]) && shared.wire.emit(event, ...values);
  }

  /** Several statements in one message form a transaction, which a BEGIN among them keeps open. */
  private query(text: string): void {
    if (this.isInTransaction || RUNS_ALONE.test(text)) return this.wire.query(this.prefix + text);
    const { modes, assignments, check } = this.scope;
    const opening = [`SET LOCAL TRANSACTION ${modes}`, ...assignments];
    const locks = FIXES_SNAPSHOT.exec(text)?.[0];
    const checked = locks === undefined ? [check, text] : [locks, check + text.slice(locks.length)];
    this.hiddenCount = opening.length;
    this.wire.query(this.prefix + [...opening, ...checked].join(';\n'));
  }

  private bind(config: BindConfig): void {
    const { text = '', types = [] } = this.statements.get(config.statement ?? '') ?? {};
    if (!this.isInTransaction) {
      this.isWrapped = true;
      this.hiddenCount = OPENING_STATEMENTS;
      this.run(`BEGIN ${this.scope.modes}`);
      this.run(this.scope.combined);
    }
    this.wire.parse({ name: '', text: this.prefix + text, types }, true);
    this.wire.bind({ ...config, statement: '' }, true);
  }

  private sync(): void {
    if (this.isWrapped) this.run('COMMIT');
    this.wire.sync();
  }

  private run(text: string): void {
    this.wire.parse({ name: '', text: this.prefix + text, types: [] }, true);
    this.wire.bind({}, true);
    this.wire.execute({}, true);
  }

  private isForClient(event: string | symbol, response: Response | undefined): boolean {
    const isHidden = this.hiddenCount > 0 || this.hidesRest;
    switch (event) {
      case 'rowDescription':
        if (this.hiddenCount === 0 && response?.fields?.[0]?.name === CHECK_COLUMN) this.hiddenCount = 1;
        return !isHidden && this.hiddenCount === 0;
      case 'dataRow':
        return !isHidden;
      case 'commandComplete':
        if (this.hiddenCount > 0) this.hiddenCount -= 1;
        else this.hidesRest ||= this.isWrapped;
        return !isHidden;
      case 'errorMessage':
        if (response instanceof Error && response.message.includes(SERVER_CHANGED))
          Object.assign(response, { code: CANNOT_CONNECT_NOW, message: SERVER_CHANGED });
        return true;
      case 'readyForQuery':
        return this.finish(response?.status !== 'I');
      default:
        return true;
    }
  }

  /** Returns whether the client may send its next request. */
  private finish(isInTransaction: boolean): boolean {
    // After an error the server skips the COMMIT, and the failed transaction would keep the session from the pool.
    const needsRollback = this.isWrapped && isInTransaction;
    this.isInTransaction = isInTransaction;
    this.isWrapped = false;
    this.hiddenCount = 0;
    this.hidesRest = needsRollback;
    if (needsRollback) this.connection.query('ROLLBACK');
    return !needsRollback;
  }
}

function originalOf(connection: Connection): Wire {
  return {
    query: connection.query.bind(connection),
    parse: connection.parse.bind(connection),
    bind: connection.bind.bind(connection),
    execute: connection.execute.bind(connection),
    sync: connection.sync.bind(connection),
    emit: connection.emit.bind(connection),
  };
}

/** A `pg` client, a TypeORM EntityManager or QueryRunner, or anything else that runs SQL with numbered parameters. */
export interface SqlRunner {
  query(text: string, parameters?: unknown[]): Promise<unknown>;
}

/** The connections behind the proxies that fenced writes lend to their callbacks. */
export const ORIGINALS: WeakMap<object, SqlRunner> = new WeakMap();

/** The client that `sql` stands for if it is lent, and otherwise `sql`. */
export const originalOf = (sql: SqlRunner): SqlRunner => ORIGINALS.get(sql) ?? sql;

/** Whether `pg` 8.21 or later has last seen the client outside a transaction. */
export const isIdle = (client: SqlRunner): boolean => Object(client).getTransactionStatus?.() === 'I';

/** Whether a statement of a `pg` client is under way. */
export const isBusy = (client: SqlRunner): boolean => Object(client).readyForQuery === false;

/** Libraries nest their rows two or three levels deep. The limit ends the walk in a result that contains itself. */
const MAX_NESTING = 8;

/**
 * The lists that a result nests, outermost first. Each is the first element of the one before it, or that element's `rows`.
 * `pg` returns `{ rows }`, TypeORM the rows themselves, and Sequelize `[rows, metadata]`. A row may be a list too.
 */
export function nestedLists(result: unknown): (readonly unknown[])[] {
  const lists: (readonly unknown[])[] = [];
  let value = result;
  while (lists.length < MAX_NESTING) {
    const list: unknown = Array.isArray(value) ? value : Object(value).rows;
    if (!Array.isArray(list)) break;
    lists.push(list);
    value = list[0];
  }
  return lists;
}

/** The first row of a result, or the first value of that row if it is a list. */
export const firstRow = (result: unknown): unknown => nestedLists(result).at(-1)?.[0];

/** Runs a statement that selects one text. Returns null if the runner does not pass it on. */
export async function selectText(sql: SqlRunner, statement: string): Promise<string | null> {
  const row = firstRow(await sql.query(statement));
  const value: unknown = typeof row === 'object' && row !== null ? Object.values(row)[0] : row;
  return typeof value === 'string' ? value : null;
}

// Looks for a transaction in an argument of a `@Locked` call.
import { types } from 'node:util';
import { isPlainObject } from '../../options/option-checks.js';

/** Below its own fields, the search enters only plain objects and collections, because a request leads to the whole application. */
const MAX_DEPTH = 4;
const MAX_SEARCHED_OBJECTS = 64;

/** @param take returns whether the value is a connection, which is not searched further */
export function search(argument: unknown, take: (value: unknown) => boolean): void {
  ignoringErrors(() => take(argument));
  const depths = new Map([[argument, 0]]);
  // A Map's iterator also visits what is added meanwhile, so the nearest objects come first.
  for (const [parent, depth] of depths)
    ignoringErrors(() => {
      for (const field of fieldsOf(parent))
        ignoringErrors(() => {
          if (take(field) || Object(field) !== field || depths.has(field)) return;
          const mayEnter = depth === 0 || (depth + 1 < MAX_DEPTH && (isPlainObject(field) || isCollection(field)));
          if (mayEnter && depths.size < MAX_SEARCHED_OBJECTS) depths.set(field, depth + 1);
        });
    });
}

/** Several transactions on one database may be those of other callers, as in a batch. The method's statements will show its own. */
export function dropRivals<Found>(
  found: Set<Found>,
  isOpen: (each: Found) => boolean,
  databaseOf: (each: Found) => unknown,
): void {
  if (found.size < 2) return;
  for (const rivals of Map.groupBy([...found].filter(isOpen), databaseOf).values())
    if (rivals.length > 1) for (const rival of rivals) found.delete(rival);
}

const isCollection = (value: unknown): value is { values(): Iterable<unknown> } =>
  Array.isArray(value) || types.isMap(value) || types.isSet(value);

/** An object that only resembles a connection must neither fail the call nor hide the transaction of another. */
export function ignoringErrors(look: () => unknown): void {
  try {
    look();
  } catch {
    // It is no connection.
  }
}

/** A `pg` pool, or TypeORM's `DataSource` or driver. Their fields lead to the transactions of all other callers. */
const isPool = (value: object): boolean =>
  (hasMethod(value, 'createQueryRunner') && 'options' in value) ||
  (hasMethod(value, 'connect') && 'totalCount' in value);

/** The fields of an options object, a request or a context. Getters are not read, because those of an entity may run queries. */
function fieldsOf(argument: unknown): readonly unknown[] {
  if (typeof argument !== 'object' || argument === null || isPool(argument)) return [];
  if (isCollection(argument)) {
    const values: unknown[] = [];
    for (const value of argument.values()) if (values.push(value) === MAX_SEARCHED_OBJECTS) break;
    return values;
  }
  if (Symbol.iterator in argument) return [];
  return Reflect.ownKeys(argument).map((key) => Object.getOwnPropertyDescriptor(argument, key)?.value);
}

/** A request's JSON can have any field, but no method. */
export const hasMethod = (value: object, name: string): boolean =>
  name in value && typeof Reflect.get(value, name) === 'function';

/** An open transaction of Knex or Kysely, Sequelize, Drizzle, postgres.js, MongoDB or Prisma. */
export function isOpaqueTransaction(value: Record<string, unknown>): boolean {
  const has = (name: string): boolean => hasMethod(value, name);
  if (has('transaction')) {
    if ('isTransaction' in value) return value['isTransaction'] === true && Object(value).isCompleted?.() !== true;
    return 'nestedIndex' in value && has('rollback');
  }
  if (has('afterCommit')) return 'sequelize' in value && value['finished'] === undefined;
  if (has('savepoint')) return has('unsafe');
  if (has('inTransaction')) return has('commitTransaction') && Object(value).inTransaction() === true;
  return has('$executeRaw') && !has('$connect');
}

/** A proxy may stand for the transaction of whoever uses it, so calls that get the same proxy must not share a lock. Prisma 7 tells which it is. */
export function identityOf(transaction: object): object {
  if (types.isProxy(transaction))
    return Object(Reflect.get(transaction, Symbol.for('prisma.client.transaction.scope_context')));
  // Knex gives each savepoint an object of its own.
  const { parentTransaction } = Object(transaction);
  return parentTransaction === undefined ? transaction : identityOf(parentTransaction);
}

import { expect } from 'vitest';
import { expectSameHistory, serve, type Hold, type ManualProcess } from '../../e2e/standby/copies/manual-process.js';
import { createLogin, createManagedDatabase, type ManagedDatabase } from '../../support/managed-postgres.js';
import { queryOnce } from '../../support/postgres.js';

/** Whether the node logs in as the application does, or with a role that has only its schema. */
export type Roles = 'shared' | 'separate';

const OBJECTS = `
  SELECT relname || '.' || attname AS name FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid
    WHERE relnamespace = to_regnamespace('latchkey') AND attnum > 0 AND NOT attisdropped
  UNION ALL SELECT conname FROM pg_constraint WHERE connamespace = to_regnamespace('latchkey')
  UNION ALL SELECT proname FROM pg_proc WHERE pronamespace = to_regnamespace('latchkey')
  ORDER BY 1`;

/** The columns, indexes, constraints and functions of the schema `latchkey`. */
export async function storeObjects({ superuserUrl }: ManagedDatabase): Promise<unknown[]> {
  return (await queryOnce(superuserUrl, OBJECTS)).map(({ name }) => name);
}

/** A database that an application's role owns, with a running node that has a setting and a lock. */
export class SharedDatabase {
  private constructor(
    readonly logins: ManagedDatabase,
    readonly appUrl: string,
    readonly node: ManualProcess,
    readonly hold: Hold,
    readonly objects: readonly unknown[],
  ) {}

  static async create(roles: Roles): Promise<SharedDatabase> {
    const managed = await createManagedDatabase();
    const { username: app, pathname, href: appUrl } = await createLogin(managed.adminUrl, 'app', 'CREATEDB');
    await queryOnce(
      managed.adminUrl,
      `GRANT ${app} TO CURRENT_USER; ALTER DATABASE ${pathname.slice(1)} OWNER TO ${app}`,
    );
    if (roles === 'shared') await queryOnce(managed.adminUrl, 'DROP SCHEMA latchkey');
    const logins = { ...managed, url: roles === 'shared' ? appUrl : managed.url };
    const node = await serve(logins.url);
    await node.call('PUT', '/v1/config/app/limit', { value: 5 });
    return new SharedDatabase(logins, appUrl, node, await node.lock(), await storeObjects(logins));
  }

  async appTables(): Promise<unknown[]> {
    const rows = await queryOnce(this.appUrl, `SELECT tablename FROM pg_tables WHERE schemaname = 'public'`);
    return rows.map(({ tablename }) => tablename);
  }

  /** Stops the node, so that what a new one serves comes from the database. */
  async expectWholeStore(): Promise<void> {
    expect(await storeObjects(this.logins)).toEqual(this.objects);
    await this.node.stop();
    const next = await serve(this.logins.url);
    await expectSameHistory(next, this.hold);
    expect(await next.call('GET', '/v1/config/app/limit')).toMatchObject({ value: 5 });
  }

  async expectNoStore(): Promise<void> {
    expect(await queryOnce(this.logins.superuserUrl, `SELECT to_regclass('latchkey.store') AS store`)).toEqual([
      { store: null },
    ]);
  }
}

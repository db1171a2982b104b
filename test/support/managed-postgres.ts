// The rights that managed services give: nobody is a superuser, and a node has only a schema in the application's database.
import { randomBytes } from 'node:crypto';
import { createDatabase, queryOnce, urlOfDatabase } from './postgres.js';

/** Three logins to one database. */
export type ManagedDatabase = {
  /** Owns the schema `latchkey`, and has no other right. */
  readonly url: string;
  /** Owns the database, and has CREATEROLE and CREATEDB. */
  readonly adminUrl: string;
  /** For a test's faults and observations only. */
  readonly superuserUrl: string;
};

/** Follows docs/operate/postgres.md. @param serverUrl a superuser's URL; by default, that of the current file's server */
export async function createManagedDatabase(serverUrl?: string): Promise<ManagedDatabase> {
  const superuserUrl = await (serverUrl === undefined ? createDatabase() : createDatabaseOn(serverUrl));
  const adminUrl = await createAdministrator(superuserUrl);
  const { username: role, href: url } = await createLogin(adminUrl, 'node');
  await queryOnce(adminUrl, `GRANT ${role} TO CURRENT_USER; CREATE SCHEMA latchkey AUTHORIZATION ${role}`);
  return { url, adminUrl, superuserUrl };
}

/** Gives the database to a new role with only CREATEROLE and CREATEDB. @returns that role's URL */
export async function createAdministrator(superuserUrl: string): Promise<string> {
  const { username, pathname, href } = await createLogin(superuserUrl, 'admin', 'CREATEROLE CREATEDB');
  await queryOnce(superuserUrl, `ALTER DATABASE ${pathname.slice(1)} OWNER TO ${username}`);
  return href;
}

/** Roles belong to the whole server, so the name gets a random suffix. */
export async function createLogin(creatorUrl: string, prefix: string, attributes = ''): Promise<URL> {
  const url = new URL(creatorUrl);
  url.username = randomName(prefix);
  url.password = randomName('password');
  await queryOnce(creatorUrl, `CREATE ROLE ${url.username} LOGIN ${attributes} PASSWORD '${url.password}'`);
  return url;
}

async function createDatabaseOn(serverUrl: string): Promise<string> {
  const name = randomName('test');
  await queryOnce(serverUrl, `CREATE DATABASE ${name}`);
  return urlOfDatabase(serverUrl, name);
}

function randomName(prefix: string): string {
  return `${prefix}_${randomBytes(6).toString('hex')}`;
}

// @module-tag postgres
// @module-tag posix
// Runs the manual's advice with the real tools, beside a running node.
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { sibling } from '../../e2e/standby/copies/dumps.js';
import { expectNewHistory, serve } from '../../e2e/standby/copies/manual-process.js';
import { codeBlocks } from '../../repo/docs/documents.js';
import { readSource } from '../../repo/rules/source-files.js';
import type { Variables } from '../../support/launcher/program.js';
import { checkoutVersions, type Dependencies } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { queryOnce, urlOfDatabase } from '../../support/postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { PRISMA_OFFLINE, prismaWasmConfig } from './prisma-offline.js';
import { SharedDatabase, storeObjects, type Roles } from './shared-database.js';

const PAGE = 'docs/operate/database-tools.md';
const ROLES: readonly Roles[] = ['shared', 'separate'];
const TOOLS: Dependencies = {
  ...checkoutVersions('pg', 'typeorm'),
  'drizzle-kit': '0.31.11',
  'drizzle-orm': '0.45.4',
  // Prisma 6 has a WebAssembly engine. Prisma 7 downloads a native one from outside the registry.
  // That engine reads columns of type `name`, which the adapter of version 6 refuses.
  '@prisma/adapter-pg': '7.10.1',
  prisma: '6.19.3',
};
const DRIZZLE_1: Dependencies = { ...checkoutVersions('pg'), 'drizzle-kit': '1.0.0-rc.6', 'drizzle-orm': '1.0.0-rc.6' };
const OPTIONS = { timeout: INSTALL_TIMEOUT_MS };

type Outcome = { readonly failed: boolean; readonly output: string };
type Shell = (script: string, variables?: Variables) => Promise<Outcome>;

/** The page's only code block that contains `text`. */
function snippet(text: string): string {
  const blocks = codeBlocks({ path: PAGE, text: readSource(PAGE) }, /.*/).filter((block) => block.text.includes(text));
  expect(blocks).toHaveLength(1);
  return blocks[0]?.text ?? '';
}

/** The folder where each set is installed. The tools need no tarball of Latchkey. */
const installs = new Map<Dependencies, string>();
beforeAll(async () => {
  for (const dependencies of [TOOLS, DRIZZLE_1]) {
    const install = new PackageProject(scratchDirectory());
    await install.write({ 'package.json': JSON.stringify({ private: true, dependencies }) });
    await install.run('npm', ['install', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund']);
    installs.set(dependencies, install.path);
  }
}, INSTALL_TIMEOUT_MS);

/** A shell in an application's project, whose `DATABASE_URL` has the application's role. */
async function application(
  database: SharedDatabase,
  files: Record<string, string> = {},
  dependencies = TOOLS,
): Promise<Shell> {
  const project = new PackageProject(await mkdtemp(join(installs.get(dependencies) ?? '', 'project-')));
  await project.write({ 'package.json': '{ "type": "module" }', ...files });
  const own = { DATABASE_URL: database.appUrl, ADMIN_URL: database.logins.adminUrl, ...PRISMA_OFFLINE };
  return (script, variables) =>
    project.run('bash', ['-ec', `exec </dev/null\n${script}`], { ...own, ...variables }).then(
      ({ stdout, stderr }) => ({ failed: false, output: stdout + stderr }),
      (error: Error) => ({ failed: true, output: error.message }),
    );
}

const SUCCESS = { failed: false, output: expect.any(String) as string };
const refusal = (pattern: RegExp): Outcome => ({ failed: true, output: expect.stringMatching(pattern) as string });

describe('pg_dump', { ...OPTIONS, tags: ['psql'] }, () => {
  const ORDERS = `CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)`;

  it.each(ROLES)('leaves the store out with a %s role, and its restore leaves the store alone', async (roles) => {
    const database = await SharedDatabase.create(roles);
    const shell = await application(database);
    await queryOnce(database.appUrl, ORDERS);
    expect
      .soft(await shell('pg_dump --file=plain.sql "$DATABASE_URL"'))
      .toEqual(roles === 'shared' ? SUCCESS : refusal(/permission denied for schema latchkey/));
    expect(await shell(snippet('--exclude-schema'))).toEqual(SUCCESS);
    await queryOnce(database.appUrl, 'INSERT INTO orders VALUES (2)');
    expect(await shell(snippet('pg_restore --clean'))).toEqual(SUCCESS);
    expect(await queryOnce(database.appUrl, 'TABLE orders')).toEqual([{ id: 1 }]);
    await database.expectWholeStore();
  });

  it.each(ROLES)('includes the store with a %s role, and its restore starts a new history', async (roles) => {
    const database = await SharedDatabase.create(roles);
    const shell = await application(database);
    await queryOnce(database.appUrl, ORDERS);
    const [app, node] = [database.appUrl, database.logins.url].map((url) => new URL(url).username);
    const backup = Object.assign(new URL(database.appUrl), { username: `backup_${app}`, password: 'choose-one' });
    // Roles belong to the whole server, so the test's have other names.
    const names = snippet('CREATE ROLE')
      .replace('app, latchkey_node', [...new Set([app, node])].join())
      .replace('backup', backup.username);
    expect(await shell(names + snippet('--file=all.dump'), { BACKUP_URL: backup.href })).toEqual(SUCCESS);
    const last = await database.node.lock();

    const copy = await sibling(database.logins, 'empty');
    const name = new URL(copy.url).pathname.slice(1);
    await queryOnce(copy.adminUrl, `ALTER DATABASE ${name} OWNER TO ${app}`);
    expect(await shell(snippet('NEW_ADMIN_URL'), { NEW_ADMIN_URL: copy.adminUrl })).toEqual(SUCCESS);
    expect(await queryOnce(urlOfDatabase(database.appUrl, name), 'TABLE orders')).toEqual([{ id: 1 }]);
    expect(await storeObjects(copy)).toEqual(database.objects);
    const restored = await serve(copy.url);
    expect(await restored.call('GET', '/v1/config/app/limit')).toMatchObject({ value: 5 });
    await expectNewHistory(restored, database.hold, last);
  });

  it('needs more than USAGE, and a restore that keeps the owners', async () => {
    const database = await SharedDatabase.create('separate');
    const shell = await application(database);
    await queryOnce(database.logins.adminUrl, `GRANT USAGE ON SCHEMA latchkey TO ${new URL(database.appUrl).username}`);
    const dump = snippet('--file=all.dump');
    expect(await shell(dump, { BACKUP_URL: database.appUrl })).toEqual(refusal(/permission denied for table/));
    const copy = await sibling(database.logins, 'empty');
    const restore = snippet('NEW_ADMIN_URL').replace('pg_restore', 'pg_restore --no-owner');
    expect
      .soft(await shell(dump + restore, { BACKUP_URL: database.logins.adminUrl, NEW_ADMIN_URL: copy.adminUrl }))
      .toEqual(SUCCESS);
    await expect(serve(copy.url)).rejects.toThrow(/permission denied/);
  });
});

describe('drizzle-kit push', OPTIONS, () => {
  const config = snippet('drizzle-kit');
  const files = {
    'drizzle.config.ts': config,
    'unfiltered.config.ts': config.replace(/.*schemaFilter.*/, ''),
    'schema.ts': `import { integer, pgTable } from 'drizzle-orm/pg-core';
export const orders = pgTable('orders', { id: integer().primaryKey() });`,
  };

  it.each(ROLES)('of version 1 needs the filter with a %s role', async (roles) => {
    const database = await SharedDatabase.create(roles);
    const shell = await application(database, files, DRIZZLE_1);
    expect(await shell('drizzle-kit push')).toEqual(SUCCESS);
    expect(await database.appTables()).toEqual(['orders']);
    expect(await shell('drizzle-kit push --config unfiltered.config.ts')).toEqual(
      refusal(roles === 'shared' ? /Confirm data loss.*latchkey\.store/ : /permission denied for schema latchkey/),
    );
    await database.expectWholeStore();
  });

  it.each(ROLES)('of version 0.31 leaves the store alone with a %s role, also by default', async (roles) => {
    const database = await SharedDatabase.create(roles);
    const shell = await application(database, files);
    expect(await shell('drizzle-kit push')).toEqual(SUCCESS);
    expect(await database.appTables()).toEqual(['orders']);
    expect((await shell('drizzle-kit push --config unfiltered.config.ts')).output).toContain('No changes detected');
    await database.expectWholeStore();
  });
});

describe('Prisma', OPTIONS, () => {
  const schema = `${snippet('datasource').replace('provider =', 'url = env("DATABASE_URL")\n  provider =')}
generator client {
  provider = "prisma-client"
  output = "./generated"
  engineType = "client"
}
model orders {
  id Int @id
  @@schema("public")
}`;
  const files = {
    'schema.prisma': schema,
    'default.prisma': schema.replace(/.*(schemas|@@schema).*/g, ''),
    'listed.prisma': schema.replace('["public"]', '["public", "latchkey"]'),
    'prisma.config.ts': prismaWasmConfig('@prisma/adapter-pg'),
  };

  describe.each(ROLES)('with a %s role', (roles) => {
    it.each(['db push', 'migrate dev --name orders'])('leaves the store alone in %s', async (command) => {
      const database = await SharedDatabase.create(roles);
      const shell = await application(database, files);
      // For the shadow database of `migrate dev`.
      await queryOnce(database.logins.superuserUrl, `ALTER ROLE ${new URL(database.appUrl).username} CREATEDB`);
      expect(await shell(`prisma ${command} --skip-generate`)).toEqual(SUCCESS);
      expect(await database.appTables()).toContain('orders');
      await database.expectWholeStore();
    });

    it('resets only its own schema', async () => {
      const database = await SharedDatabase.create(roles);
      const shell = await application(database, files);
      for (const file of ['schema.prisma', 'default.prisma']) {
        await queryOnce(database.appUrl, 'CREATE TABLE old ()');
        expect(await shell(`prisma migrate reset --force --skip-generate --schema ${file}`)).toEqual(SUCCESS);
        expect(await database.appTables()).not.toContain('old');
      }
      await database.expectWholeStore();
    });

    it('tries to drop the store in a reset if the schema is listed', async () => {
      const database = await SharedDatabase.create(roles);
      const shell = await application(database, files);
      await shell('prisma migrate reset --force --skip-generate --schema listed.prisma');
      await (roles === 'shared' ? database.expectNoStore() : database.expectWholeStore());
    });
  });
});

describe('TypeORM', OPTIONS, () => {
  const source = snippet('DataSource');
  const files = {
    'data-source.js': source,
    'no-schema.js': source.replace(/.*schema:.*/, ''),
    'with-view.js': source.replaceAll('Order', 'Order, Lock'),
    'entities.js': `import { EntitySchema } from 'typeorm';
export const Order = new EntitySchema({ name: 'orders', columns: { id: { type: 'int', primary: true } } });
export const Lock = new EntitySchema({
  name: 'locks', schema: 'latchkey', type: 'view', synchronize: false, columns: { name: { type: 'text' } },
});`,
  };
  /** What the default `"$user", public` comes to for a role named latchkey. */
  const searchStoreFirst = ({ appUrl }: SharedDatabase): Promise<unknown> =>
    queryOnce(appUrl, 'ALTER ROLE CURRENT_USER SET search_path = latchkey, public');

  it.each(ROLES)('migrates, synchronizes and drops only its own tables with a %s role', async (roles) => {
    const database = await SharedDatabase.create(roles);
    const shell = await application(database, files);
    await searchStoreFirst(database);
    const generate = 'typeorm -d data-source.js migration:generate --outputJs --esm migrations/orders';
    expect(await shell(`${generate}\ntypeorm -d data-source.js migration:run`)).toEqual(SUCCESS);
    expect(new Set(await database.appTables())).toEqual(new Set(['migrations', 'orders']));
    expect(await shell('typeorm -d data-source.js schema:drop')).toEqual(SUCCESS);
    expect(await database.appTables()).toEqual([]);
    await queryOnce(database.appUrl, 'CREATE TABLE public.old ()');
    const start = `import source from './data-source.js';
await source.setOptions({ dropSchema: true, synchronize: true }).initialize();
await source.destroy();`;
    expect(await shell('node --input-type=module -e "$START"', { START: start })).toEqual(SUCCESS);
    expect(await database.appTables()).toEqual(['orders']);
    await database.expectWholeStore();
  });

  describe.each([
    ['an entity for one of its views', 'with-view.js'],
    ['a search_path that starts with it', 'no-schema.js'],
  ])('with %s', (_, file) => {
    it.each(ROLES)('drops the store only if it may, with a %s role', async (roles) => {
      const database = await SharedDatabase.create(roles);
      const shell = await application(database, files);
      await searchStoreFirst(database);
      const outcome = await shell(`typeorm -d ${file} schema:drop`);
      // Postgres skips a schema of the search_path that the role cannot use.
      const isRefused = roles === 'separate' && file === 'with-view.js';
      expect(outcome).toEqual(isRefused ? refusal(/permission denied for schema latchkey/) : SUCCESS);
      await (roles === 'shared' ? database.expectNoStore() : database.expectWholeStore());
    });
  });
});

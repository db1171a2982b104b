// @module-tag postgres
// Applies each schema of the guide with the library's own tool.
import { describe, expect, it } from 'vitest';
import { FENCE_TABLE_SQL, fenceSql } from '@latchkey/sdk';
import { codeBlocks } from '../../repo/docs/documents.js';
import { readSource } from '../../repo/rules/source-files.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { createDatabase, queryOnce } from '../../support/postgres.js';
import { PRISMA_OFFLINE, prismaWasmConfig } from './prisma-offline.js';
import { AGES, LIBRARY_VERSIONS, prismaSchema, type Age } from './query-library-versions.js';

const PAGE = 'docs/guide/fencing-schema.md';
const SCHEMAS = Object.fromEntries(
  readSource(PAGE)
    .split(/^## /m)
    .slice(1)
    .map((text) => [text.slice(0, text.indexOf('\n')), codeBlocks({ path: PAGE, text }, /.*/)[0]?.text ?? '']),
);
const TOKEN = Number.MAX_SAFE_INTEGER;
const PROGRAMS: Readonly<Record<string, string>> = {
  TypeORM: `import { DataSource } from 'typeorm';
await new DataSource({ type: 'postgres', url, entities: Object.values(schema), synchronize: true }).initialize();`,
  Sequelize: `import { Sequelize } from 'sequelize';
const db = new Sequelize(url);
schema.defineModels(db);
await db.sync({ alter: true });`,
  Knex: `import knex from 'knex';
await schema.up(knex({ client: 'pg', connection: url }));`,
  Kysely: `import { Kysely, PostgresDialect } from 'kysely';
import pg from 'pg';
await schema.up(new Kysely({ dialect: new PostgresDialect({ pool: new pg.Pool({ connectionString: url }) }) }));`,
};

async function apply(
  project: PackageProject,
  age: Age,
  [library, schema]: readonly [string, string],
  url: string,
): Promise<unknown> {
  const variables = { ...PRISMA_OFFLINE, DATABASE_URL: url };
  if (library === 'Prisma') {
    await project.write({
      'schema.prisma': prismaSchema(age, schema),
      'prisma.config.ts': prismaWasmConfig('adapter-pg-7'),
    });
    return project.run('prisma', ['db', 'push', '--skip-generate', '--accept-data-loss'], variables);
  }
  await project.write({ 'package.json': '{ "type": "module" }', 'schema.js': schema, 'schema.ts': schema });
  if (library === 'Drizzle')
    return project.run('drizzle-kit', [
      'push',
      '--dialect=postgresql',
      '--schema=schema.ts',
      `--url=${url}`,
      '--force',
    ]);
  await project.write({
    'main.js': `import * as schema from './schema.js';\nconst url = process.env.DATABASE_URL;\n${PROGRAMS[library]}\nprocess.exit();`,
  });
  return project.run('node', ['main.js'], variables);
}

describe.each(AGES)('with the %s versions', { timeout: INSTALL_TIMEOUT_MS }, (age) => {
  // Prisma 7 pushes with a native engine, which is not in the registry.
  const schemas = Object.entries(SCHEMAS).filter(([library]) => library !== 'Prisma' || age === 'older');
  const check = (token: number): string => `BEGIN; ${fenceSql({ resource: 'a', token })}; COMMIT`;
  const record = check(TOKEN);

  it.each(schemas)('the schema for %s creates the table, or keeps its tokens', async (library, schema) => {
    await using project = await PackageProject.create({ dependencies: LIBRARY_VERSIONS[age] });
    for (const hasTable of [false, true]) {
      const url = await createDatabase();
      if (hasTable) await queryOnce(url, `${FENCE_TABLE_SQL}; ${record}`);
      await apply(project, age, [library, schema], url);
      if (!hasTable) await queryOnce(url, record);
      await expect(queryOnce(url, check(TOKEN - 1))).rejects.toThrow('is older');
      await queryOnce(
        url,
        `INSERT INTO orders (id) VALUES (42); UPDATE orders SET fence = ${TOKEN} WHERE fence <= ${TOKEN}`,
      );
      expect(await queryOnce(url, 'SELECT fence FROM orders')).toEqual([{ fence: String(TOKEN) }]);
    }
  });

  it.each(schemas.filter(([library]) => !(library in PROGRAMS)))(
    '%s drops the table if the schema lacks it',
    async (library, schema) => {
      await using project = await PackageProject.create({ dependencies: LIBRARY_VERSIONS[age] });
      const url = await createDatabase();
      await queryOnce(url, `${FENCE_TABLE_SQL}; ${record}; CREATE TABLE orders (id int PRIMARY KEY)`);
      await apply(
        project,
        age,
        [library, schema.replace(/^(export const l|model L)atchkeyFence.*?^}(\);)?/ms, '')],
        url,
      );
      await expect(queryOnce(url, record)).rejects.toThrow('not on the search path');
    },
  );
});

it('has a schema that the newest Prisma accepts', { timeout: INSTALL_TIMEOUT_MS }, async () => {
  const files = { 'schema.prisma': prismaSchema('newest', SCHEMAS['Prisma'] ?? '') };
  await using project = await PackageProject.create({ files, dependencies: LIBRARY_VERSIONS.newest });
  expect((await project.run('prisma', ['validate'], PRISMA_OFFLINE)).stdout).toContain('is valid');
});

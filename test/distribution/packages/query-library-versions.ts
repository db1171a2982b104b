import { checkoutVersions, type Dependencies } from '../../support/package-install.js';

const NEST = ['@nestjs/common', '@nestjs/core', 'reflect-metadata', 'rxjs'];

/** The two ends of the range that docs/reference/fencing.md states. */
export const LIBRARY_VERSIONS: Readonly<Record<'older' | 'newest', Dependencies>> = {
  older: {
    ...checkoutVersions('fast-check', ...NEST),
    '@mikro-orm/postgresql': '6.6.17',
    '@mikro-orm/core': '6.6.17',
    '@prisma/adapter-pg': '6.19.3',
    // For `prisma db push`; see prisma-offline.ts.
    'adapter-pg-7': 'npm:@prisma/adapter-pg@7.10.1',
    '@prisma/client': '6.19.3',
    prisma: '6.19.3',
    'drizzle-kit': '0.28.1',
    'drizzle-orm': '0.36.4',
    knex: '2.5.1',
    kysely: '0.27.6',
    // Under another name, because TypeORM asks for its own version.
    'any-mongodb': 'npm:mongodb@6.22.0',
    pg: '8.16.3',
    'oldest-pg': 'npm:pg@8.11.5',
    postgres: '3.4.12',
    sequelize: '6.28.2',
    typeorm: '0.3.20',
  },
  newest: {
    ...checkoutVersions('fast-check', 'pg', ...NEST),
    '@mikro-orm/postgresql': '7.2.16',
    '@mikro-orm/core': '7.2.16',
    '@prisma/adapter-pg': '7.10.1',
    '@prisma/client': '7.10.1',
    prisma: '7.10.1',
    'drizzle-kit': '0.31.11',
    'drizzle-orm': '0.45.4',
    knex: '3.3.0',
    kysely: '0.29.10',
    'any-mongodb': 'npm:mongodb@8.0.0',
    postgres: '4.4.0',
    sequelize: '6.37.8',
    typeorm: '1.1.4',
  },
};

export type Age = keyof typeof LIBRARY_VERSIONS;
export const AGES: readonly Age[] = ['older', 'newest'];

export const prismaSchema = (age: Age, models: string): string => `generator client {
  provider = "prisma-client-js"
  output = "./generated"
  engineType = "client"
}
datasource db {
  provider = "postgresql"
  ${age === 'older' ? 'url = env("DATABASE_URL")' : ''}
}
${models}`;

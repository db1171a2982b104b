/** Without these, Prisma would check for updates, and download native engines that these commands do not run. */
export const PRISMA_OFFLINE = {
  CHECKPOINT_DISABLE: '1',
  PRISMA_CLIENT_ENGINE_TYPE: 'client',
  PRISMA_QUERY_ENGINE_LIBRARY: process.execPath,
  PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
};

/**
 * A prisma.config.ts for the WebAssembly engine of Prisma 6. `adapter` is the package of version 7's adapter.
 * The engine reads the catalog's types "char", "char"[] and name[], which the adapter takes only as text.
 */
export const prismaWasmConfig = (adapter: string): string => `import { PrismaPg } from '${adapter}';
import pg from 'pg';
const { addFields } = pg.Result.prototype;
const AS_TEXT = { 18: 1042, 1002: 1009, 1003: 1009 };
pg.Result.prototype.addFields = function (fields) {
  addFields.call(this, fields.map((field) => ({ ...field, dataTypeID: AS_TEXT[field.dataTypeID] ?? field.dataTypeID })));
};
export default {
  experimental: { adapter: true },
  engine: 'js',
  adapter: async () => new PrismaPg({ connectionString: process.env.DATABASE_URL }),
};`;

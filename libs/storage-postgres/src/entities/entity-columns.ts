import type { EntitySchema, EntitySchemaColumnOptions } from 'typeorm';

/** The select list that gives an entity's properties. A read through TypeORM could not share its round trip. */
export function columnsOf<Row>({ options }: EntitySchema<Row>): string {
  const columns = Object.entries<EntitySchemaColumnOptions | undefined>(options.columns);
  return columns.map(([property, column]) => `${column?.name ?? property} AS "${property}"`).join(', ');
}
